import { useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { isNotice, tickOf, type Message } from "../history/model";
import { firstUnread, getMessage } from "../history/queries";
import { chatOf, markRead } from "../state/chats";
import { wantedMessage } from "../state/navigation";
import { fetchAround, hasMoreOnServer } from "../state/past";
import { sendCount } from "../state/sending";
import { me, online } from "../state/session";
import { formatDay, startOfDay } from "../text/format";
import { plural, t } from "../text/language";
import { Icon } from "../ui/Icon";
import { moveFocus } from "../ui/Menu";
import { attempt, toast, toastError } from "../ui/toast";
import { addBubble, renderRow, type Row } from "./albums";
import { Bubble } from "./Bubble";
import { MentionButton } from "./MentionButton";
import { Scroller, type Place } from "./scroller";
import { Streams } from "./Streams";
import { openWindow } from "./window";

/** The window moves when the user is this many pixels from its edge. */
const preloadDistance = 900;
/** Messages of one sender within this time are drawn as one run. */
const runMs = 5 * 60_000;
const sealedText = t("Earlier messages are end-to-end encrypted, so the server cannot show them to a new login. They come from the device that approves this one, or with your recovery key.");

/** Where the user left each chat, and how many messages they had sent to it by then. */
const leftAt = new Map<string, { place?: Place; sends: number }>();

/** A message that was forwarded to the chat meanwhile brings the view to the end, as any other does. */
function placeToResume(chat: string): Place | undefined {
  const left = leftAt.get(chat);
  return left?.sends === sendCount(chat).peek() ? left.place : undefined;
}

export function Timeline({ chat }: { chat: string }) {
  const view = useMemo(() => openWindow(chat), [chat]);
  const box = useRef<HTMLDivElement>(null);
  const scroller = useRef<Scroller | undefined>(undefined);
  const moving = useRef(false);
  const atEnd = useSignal(true);
  const [divider, setDivider] = useState<{ id: string; count: number }>();
  const [target, setTarget] = useState<{ id: string; flash: boolean; offset?: number }>();
  const slice = view.slice.value;
  const summary = chatOf(chat);
  const moreOnServer = hasMoreOnServer(summary, slice?.messages[0]?.position);

  const readIfSeen = () => {
    if (view.slice.peek() && scroller.current?.pinned && scroller.current.visible && document.hasFocus()) attempt(markRead(chat));
  };
  useEffect(readIfSeen, [summary?.stranger]);
  const followScroller = () => {
    atEnd.value = scroller.current?.pinned ?? true;
    if (atEnd.peek()) view.follow();
    else view.hold();
  };
  const showMessage = async (message: Message, flash: boolean, offset?: number) => {
    if (scroller.current) scroller.current.pinned = false;
    moving.current = true;
    if (message.fetched) for (const side of ["before", "after"] as const) await view.fetch(message.position, side);
    await view.moveTo(message.position).finally(() => (moving.current = false));
    setTarget({ id: message.id, flash, offset });
  };
  const toEnd = () => {
    if (scroller.current) scroller.current.pinned = true;
    followScroller();
    attempt(view.load());
  };

  useLayoutEffect(() => {
    const element = box.current;
    if (!element?.firstElementChild) return;
    scroller.current = new Scroller(element);
    const resizes = new ResizeObserver(() => {
      scroller.current?.restore();
      readIfSeen();
    });
    resizes.observe(element);
    resizes.observe(element.firstElementChild);

    const wanted = wantedMessage.peek();
    const open = async () => {
      // The unread messages may reach back beyond what has been fetched.
      if (summary?.last?.fetched && summary.unread.length > 0) await view.fetch("~", "before", summary.unread.length);
      const first = summary && (await firstUnread(summary, me()));
      if (first) setDivider({ id: first.id, count: summary.unread.length });

      const place = wanted ? undefined : placeToResume(chat);
      const resumed = place && (await getMessage(chat, place.id));
      if (resumed) return showMessage(resumed, false, place.offset);
      if (!wanted) await (first ? showMessage(first, false) : view.load());
      if (document.hasFocus()) await markRead(chat);
    };
    attempt(open());

    addEventListener("focus", readIfSeen);
    const stops = [
      view.watch(),
      () => view.slice.peek() && leftAt.set(chat, { place: scroller.current?.place, sends: sendCount(chat).peek() }),
      () => resizes.disconnect(),
      () => removeEventListener("focus", readIfSeen),
    ];
    return () => stops.forEach((stop) => stop());
  }, []);

  useEffect(() => void view.fetch(), [online.value, summary?.spans === undefined]);

  useSignalEffect(() => {
    const id = wantedMessage.value;
    if (!id) return;
    wantedMessage.value = undefined;
    const show = async () => {
      if (!(await getMessage(chat, id))) await fetchAround(chat, id).catch(toastError);
      const message = await getMessage(chat, id);
      if (message) return showMessage(message, true);
      toast(t("That message is not on this device."));
      await view.load();
    };
    attempt(show());
  });

  // The page still shows the previous render here.
  scroller.current?.remember();
  useLayoutEffect(() => scroller.current?.restore());
  useLayoutEffect(() => {
    if (!target) return;
    const element = scroller.current?.reveal(target.id, view.slice.peek()?.hasNewer ?? false, target.offset);
    if (box.current?.querySelector(".quote-button:focus-visible")) element?.querySelector<HTMLElement>(".message-menu")?.focus({ preventScroll: true });
    if (target.flash) element?.animate({ backgroundColor: ["#2fb59c66", "#2fb59c66", "transparent"] }, 1800);
    followScroller();
  }, [target]);
  useEffect(readIfSeen, [summary?.received, summary?.seen, atEnd.value, slice === undefined]);

  // The user's new message brings the view to the end.
  const sends = sendCount(chat).value;
  useEffect(() => {
    if (!slice) return;
    setDivider(undefined);
    toEnd();
  }, [sends]);

  const onScroll = () => {
    const { current } = scroller;
    if (!current || !slice) return;
    current.scrolled(slice.hasNewer);
    if (moving.current) return;
    followScroller();
    const up = (slice.hasOlder || (moreOnServer && view.fetching.peek() === "done")) && current.toTop < preloadDistance;
    if (current.pinned || !(up || (slice.hasNewer && current.toEnd < preloadDistance))) return;
    moving.current = true;
    attempt((up ? view.older() : view.newer()).finally(() => (moving.current = false)));
  };

  const rows: Row[] = [];
  // Tab leads to this one, and the arrow keys to the others.
  const lastBubble = slice?.messages.findLast(({ body }) => !isNotice(body));
  // One notice stands for all that the server has encrypted.
  let sealed = summary?.sealed?.at(-1)?.clock;
  slice?.messages.forEach((message, i) => {
    const previous = slice.messages[i - 1];
    if (sealed && sealed < message.position) {
      if (previous ?? !slice.hasOlder) rows.push(<Label key="sealed" text={sealedText} />);
      sealed = undefined;
    }
    const newDay = !previous || startOfDay(previous.time) !== startOfDay(message.time);
    if (newDay) rows.push(<Label key={`day ${message.id}`} text={formatDay(message.time)} />);
    if (message.id === divider?.id) rows.push(<Label key="unread" text={plural(divider.count, "{count} unread message", "{count} unread messages")} class="divider" />);
    const first = newDay || previous.from !== message.from || isNotice(previous.body) || message.time - previous.time > runMs;
    const tick = message.from === me() ? tickOf(message, summary) : undefined;
    addBubble(rows, <Bubble key={message.id} message={message} first={first} last={message === lastBubble} tick={tick} />, message, previous);
  });
  if (sealed && slice && !slice.hasNewer) rows.push(<Label key="sealed" text={sealedText} />);
  const unread = summary?.unread.length ?? 0;

  return (
    <div class="timeline">
      <div ref={box} class="scroller" role="log" aria-label={t("Messages")} aria-live="off" tabIndex={0} onScroll={onScroll} onKeyDown={stepThroughMessages}>
        <div class="messages">
          {slice && !slice.hasOlder && (moreOnServer ? <Earlier view={view} /> : rows.length === 0 && <Label text={t("No messages here yet.")} />)}
          {rows.map(renderRow)}
          {slice && !slice.hasNewer && <Streams chat={chat} shown={slice.messages} />}
        </div>
      </div>
      <MentionButton chat={chat} box={box} shown={slice?.messages} />
      {!atEnd.value && (
        <button type="button" class="icon-button to-end" aria-label={t("Go to the newest message")} onClick={toEnd}>
          <Icon name="down" />
          {unread > 0 && <span class="badge">{unread}</span>}
        </button>
      )}
    </div>
  );
}

function Earlier({ view }: { view: ReturnType<typeof openWindow> }) {
  if (!online.value) return <Label text={t("Earlier messages need a connection.")} />;
  if (view.fetching.value === "running") return <Label text={t("Loading earlier messages…")} />;
  return (
    <div class="notice">
      <span>
        {view.fetching.value === "failed" && `${t("The server did not send the history.")} `}
        <button type="button" class="link-button" onClick={() => attempt(view.older())}>{t("Load earlier messages")}</button>
      </span>
    </div>
  );
}

function stepThroughMessages(event: KeyboardEvent): void {
  if (event.key !== "ArrowUp" && event.key !== "ArrowDown") return;
  for (const control of [".message-menu", ".message-check"]) {
    if ((event.target as Element).matches(control)) moveFocus(event, control);
  }
}

function Label({ text, class: extra = "" }: { text: string; class?: string }) {
  return (
    <div class={`notice ${extra}`}>
      <span>{text}</span>
    </div>
  );
}
