import type { ChatMessage, Chats, Live, Timeline } from "@rookery/client/chats";
import { useEffect, useState, useSyncExternalStore } from "react";
import { api } from "./api";
import type { Order } from "./backend";

function useLive<T>(live: Live<T>): T {
  return useSyncExternalStore(live.subscribe, live.getSnapshot);
}

export function Inbox({ chats, isCourier }: { chats: Chats; isCourier: boolean }) {
  const list = useLive(chats.list);
  const [open, setOpen] = useState<string>();
  const [orders, setOrders] = useState<Order[]>([]);

  return (
    <>
      <nav>
        <h1>{list.loading ? "Loading" : `${list.length} open, ${list.unreadTotal} unread`}</h1>
        {list.map(({ id, group, unread, last }) => (
          <button key={id} onClick={() => setOpen(id)}>
            {group?.name} {unread > 0 && `(${unread})`} <small>{last?.text}</small>
          </button>
        ))}
        {!isCourier && <button onClick={() => api("order").catch(alert)}>Place an order</button>}
        <button onClick={() => api<Order[]>("orders").then(setOrders, alert)}>All orders</button>
        {orders.map(({ id, group }) => (
          <div key={id}>
            <button onClick={() => setOpen(group)}>Show {id}</button>
            {isCourier && <button onClick={() => api(`delivered/${id}`).catch(alert)}>Delivered</button>}
          </div>
        ))}
      </nav>
      {open && <Chat key={open} chats={chats} id={open} />}
    </>
  );
}

function onVisibility(changed: () => void): () => void {
  document.addEventListener("visibilitychange", changed);
  return () => document.removeEventListener("visibilitychange", changed);
}

function Chat({ chats, id }: { chats: Chats; id: string }) {
  const timeline = chats.timeline(id);
  const { messages, hasOlder } = useLive(timeline);
  const { group, cannotSend } = useLive(chats.summary(id)) ?? {};
  const isVisible = useSyncExternalStore(onVisibility, () => !document.hidden);
  useEffect(() => {
    if (isVisible) timeline.markRead().catch(console.error);
  }, [timeline, messages, isVisible]);

  return (
    <main>
      <h2>{group && `${group.name}: ${String(group.data?.status)}`}</h2>
      {hasOlder && <button onClick={() => timeline.loadOlder().catch(alert)}>Older</button>}
      {messages.filter(({ content }) => content.type !== "event").map((message) => (
        <Message key={message.id} message={message} timeline={timeline} />
      ))}
      <form action={(form) => void timeline.send(String(form.get("text"))).catch(alert)}>
        <input name="text" placeholder="Message" required disabled={Boolean(cannotSend)} />
        <small>{cannotSend?.message}</small>
      </form>
    </main>
  );
}

function Message({ message, timeline }: { message: ChatMessage; timeline: Timeline }) {
  const { id, from, text, content, edited, reactions, tick, canEdit, canDelete, canReact } = message;
  function edit() {
    const changed = prompt("New text", text);
    if (changed) timeline.edit(id, changed).catch(alert);
  }
  return (
    <p>
      <b>{from}:</b> {text || <i>{content.type === "raw" ? content.kind.toLowerCase() : content.type}</i>}
      {edited && <small>edited</small>}
      <small>{reactions.map(({ emoji, users }) => `${emoji} ${users.length}`).join(" ")}</small>
      <small>{tick}</small>
      {canReact && <button onClick={() => timeline.react(id, "👍").catch(alert)}>Like</button>}
      {canEdit && <button onClick={edit}>Edit</button>}
      {canDelete && <button onClick={() => timeline.delete(id).catch(alert)}>Delete</button>}
    </p>
  );
}
