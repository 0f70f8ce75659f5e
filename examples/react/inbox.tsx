import type { ChatMessage, Chats, Timeline } from "@rookery/client/chats";
import { useEffect, useState, useSyncExternalStore } from "react";

export function Inbox({ chats }: { chats: Chats }) {
  const list = useSyncExternalStore(chats.list.subscribe, chats.list.getSnapshot);
  const [open, setOpen] = useState("");
  const request = list.find((chat) => chat.id === open)?.request;
  return (
    <>
      <nav>
        <form action={(form) => setOpen(String(form.get("to")))}>
          <input name="to" placeholder="Write to" required />
        </form>
        {list.map(({ id, group, unread, last }) => (
          <button key={id} onClick={() => setOpen(id)}>
            {group?.name ?? id} {unread > 0 && `(${unread})`} <small>{last?.text}</small>
          </button>
        ))}
      </nav>
      {open && <Chat key={open} timeline={chats.timeline(open)} request={request} />}
    </>
  );
}

function Chat({ timeline, request }: { timeline: Timeline; request?: boolean }) {
  const { messages, hasOlder } = useSyncExternalStore(timeline.subscribe, timeline.getSnapshot);
  useEffect(() => void timeline.markRead(), [timeline, messages, request]);
  return (
    <main>
      {hasOlder && <button onClick={() => timeline.loadOlder().catch(alert)}>Older</button>}
      {messages.map((message) => (
        <Message key={message.id} message={message} timeline={timeline} />
      ))}
      {request && <button onClick={() => timeline.accept().catch(alert)}>Accept</button>}
      <form action={(form) => void timeline.send(String(form.get("text"))).catch(alert)}>
        <input name="text" placeholder="Message" required />
      </form>
    </main>
  );
}

function Message({ message, timeline }: { message: ChatMessage; timeline: Timeline }) {
  const { id, from, text, content, edited, reactions, tick, canEdit, canDelete } = message;
  function edit() {
    const changed = prompt("New text", text);
    if (changed) timeline.edit(id, changed).catch(alert);
  }
  return (
    <p>
      <b>{from}:</b> {text || <i>{content.type}</i>}
      {edited && <small>edited</small>}
      <small>{reactions.map(({ emoji, users }) => `${emoji} ${users.length}`).join(" ")}</small>
      <small>{tick}</small>
      {text && <button onClick={() => timeline.react(id, "👍").catch(alert)}>Like</button>}
      {canEdit && <button onClick={edit}>Edit</button>}
      {canDelete && <button onClick={() => timeline.delete(id).catch(alert)}>Delete</button>}
    </p>
  );
}
