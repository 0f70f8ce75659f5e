import { useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { hasCode, isNotice, type AppSnapshot } from "../../../client/src/internal";
import { firstUnread, getMessage } from "../history/queries";
import { chatOf, parts, timelineOf } from "../state/chats";
import { searchHit, wantedMessage } from "../state/navigation";
import { reach } from "../state/past";
import { sendCount } from "../state/sending";
import { me, online } from "../state/session";
import { formatDay, startOfDay } from "../text/format";
import { plural, t } from "../text/language";
import { Icon } from "../ui/Icon";
import { moveFocus } from "../ui/Menu";
import { attempt, toast, toastError } from "../ui/toast";
import { addBubble, type BubbleRow, type Row } from "./albums";
import { Bubble } from "./Bubble";
import { MentionButton } from "./MentionButton";
import { ReadMarker } from "./readMarker";
import { Scroller, type Place } from "./scroller";
import { Streams } from "./Streams";

/** The next page is loaded when the user is this many pixels from the timeline's edge. */
const preloadDistance = 900;
/** Messages of one sender within this time are drawn as one run. */
const runMs = 5 * 60_000;
/** While the user scrolls, a read mark is sent at most this often. */
const readIntervalMs = 250;
const sealedText = t("Earlier messages are end-to-end encrypted, so the server cannot show them to a new login. They come from the device that approves this one, or with your recovery key.");

/** Where the user left each chat, and how many messages they had sent to it by then. */
const leftAt = new Map<string, { place?: Place; sends: number }>();

/** A message that was forwarded to the chat meanwhile brings the view to the end, as any other does. */
function placeToResume(chat: string): Place | undefined {
  const left = leftAt.get(chat);
  return left?.sends === sendCount(chat).peek() ? left.place : undefined;
}

export function Timeline({ chat }: { chat: string }) {
  const timeline = useMemo(() => timelineOf(chat), [chat]);
  /** Empty until the timeline is at the place where the chat opens. */
  const snapshot = useSignal<AppSnapshot | undefined>(undefined);
  const box = useRef<HTMLDivElement>(null);
  const scroller = useRef<Scroller | undefined>(undefined);
  const moving = useRef(false);
  /** True during a jump to a message. The messages that scroll past meanwhile must not be marked as read. */
  const jumping = useRef(false);
  const atEnd = useSignal(true);
  const [divider, setDivider] = useState<{ id: string; count: number }>();
  const [target, setTarget] = useState<{ id: string; flash: boolean; offset?: number }>();
  const shown = snapshot.value;
  const summary = chatOf(chat);

  const marker = useMemo(() => new ReadMarker(), []);
  const readTimer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const readIfSeen = () => {
    const view = scroller.current;
    const rows = snapshot.peek()?.messages.map(({ row }) => row);
    const isWatched = view?.visible && document.hasFocus();
    if (!rows || !isWatched || jumping.current) return;
    if (view.pinned) return attempt(timeline.markRead());

    const ids = view.idsInView;
    const upTo = marker.advance(rows.filter(({ id }) => ids.includes(id)), chatOf(chat)?.unread ?? [], me());
    if (upTo) attempt(timeline.markRead({ upTo }));
  };
  const readSoon = () => {
    readTimer.current ??= setTimeout(() => {
      readTimer.current = undefined;
      readIfSeen();
    }, readIntervalMs);
  };
  useEffect(readIfSeen, [summary?.stranger]);
  const followScroller = () => {
    atEnd.value = scroller.current?.pinned ?? true;
    parts().pin(chat, atEnd.peek());
  };
  const setPinned = (pinned: boolean) => {
    if (scroller.current) scroller.current.pinned = pinned;
  };
  const showMessage = async (id: string, flash: boolean, offset?: number) => {
    setPinned(false);
    moving.current = jumping.current = true;
    await timeline.jumpTo(id).finally(() => (moving.current = jumping.current = false));
    marker.noteJump();
    snapshot.value = timeline.getSnapshot();
    setTarget({ id, flash, offset });
  };
  const isWanted = ({ message, album = [message] }: BubbleRow) => target?.flash === true && album.some(({ id }) => id === target.id);
  const toEnd = async () => {
    setPinned(true);
    followScroller();
    await timeline.jumpToEnd();
    snapshot.value = timeline.getSnapshot();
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
      if (summary?.last?.fetched && summary.unread.length > 0) await reach(chat, "~", "before", summary.unread.length).catch(() => undefined);
      // Without a wait here, `toEnd` shares the timeline's first read.
      const first = summary && summary.unread.length > 0 && (await firstUnread(summary, me()));
      if (first) setDivider({ id: first.id, count: summary.unread.length });

      const place = wanted ? undefined : placeToResume(chat);
      const resumed = place && (await getMessage(chat, place.id));
      if (resumed) return showMessage(resumed.id, false, place.offset);
      if (!wanted) await (first ? showMessage(first.id, false) : toEnd());
    };
    attempt(open());

    addEventListener("focus", readIfSeen);
    const stops = [
      timeline.subscribe(() => snapshot.peek() && (snapshot.value = timeline.getSnapshot())),
      () => snapshot.peek() && leftAt.set(chat, { place: scroller.current?.place, sends: sendCount(chat).peek() }),
      () => resizes.disconnect(),
      () => clearTimeout(readTimer.current),
      () => removeEventListener("focus", readIfSeen),
    ];
    return () => stops.forEach((stop) => stop());
  }, []);

  useSignalEffect(() => {
    const id = wantedMessage.value;
    if (!id) return;
    wantedMessage.value = undefined;
    const stay = async (error: unknown) => {
      if (hasCode(error, "not_found")) toast(t("That message is not on this device."));
      else toastError(error);
      if (atEnd.peek()) await toEnd();
    };
    attempt(showMessage(id, true).catch(stay));
  });

  // The page still shows the previous render here.
  scroller.current?.remember();
  useLayoutEffect(() => scroller.current?.restore());
  useLayoutEffect(() => {
    if (!target) return;
    const element = scroller.current?.reveal(target.id, snapshot.peek()?.hasNewer ?? false, target.offset);
    if (box.current?.querySelector(".quote-button:focus-visible")) element?.querySelector<HTMLElement>(".message-menu")?.focus({ preventScroll: true });
    const hit = searchHit.peek();
    if (element && target.flash && hit?.id === target.id) scroller.current?.revealWord(element, hit.word);
    if (target.flash) element?.animate({ backgroundColor: ["#2fb59c66", "#2fb59c66", "transparent"] }, 1800);
    followScroller();
  }, [target]);
  useEffect(readIfSeen, [summary?.received, summary?.seen, atEnd.value, shown === undefined, target]);

  // The user's new message brings the view to the end.
  const sends = sendCount(chat).value;
  useEffect(() => {
    if (!shown) return;
    setDivider(undefined);
    attempt(toEnd());
  }, [sends]);

  const onScroll = () => {
    const { current } = scroller;
    if (!current || !shown) return;
    current.scrolled(shown.hasNewer);
    readSoon();
    if (moving.current) return;
    followScroller();

    // A page from the server is not asked for twice at once, and scrolling does not repeat one that has failed.
    const mayAskServer = shown.hasOlder && !shown.loading && !shown.failed;
    const up = (shown.hasOlderHere || mayAskServer) && current.toTop < preloadDistance;
    const down = shown.hasNewer && current.toEnd < preloadDistance;
    if (current.pinned || !(up || down)) return;
    moving.current = true;
    attempt((up ? timeline.loadOlder() : timeline.loadNewer()).finally(() => (moving.current = false)));
  };

  const messages = useMemo(() => shown?.messages.map(({ row }) => row), [shown?.messages]);
  const rows: Row[] = [];
  // Tab leads to this one, and the arrow keys to the others.
  const lastBubble = messages?.findLast(({ body }) => !isNotice(body));
  // One notice stands for all that the server has encrypted.
  let sealed = summary?.sealed?.at(-1)?.clock;
  shown?.messages.forEach(({ row: message, tick }, i) => {
    const previous = messages?.[i - 1];
    if (sealed && sealed < message.position) {
      if (previous ?? !shown.hasOlderHere) rows.push(<Label key="sealed" text={sealedText} />);
      sealed = undefined;
    }
    const newDay = !previous || startOfDay(previous.time) !== startOfDay(message.time);
    if (newDay) rows.push(<Label key={`day ${message.id}`} text={formatDay(message.time)} />);
    if (message.id === divider?.id) rows.push(<Label key="unread" text={plural(divider.count, "{count} unread message", "{count} unread messages")} class="divider" />);
    const first = newDay || previous.from !== message.from || isNotice(previous.body) || message.time - previous.time > runMs;
    addBubble(rows, { message, first, tick });
  });
  if (sealed && shown && !shown.hasNewer) rows.push(<Label key="sealed" text={sealedText} />);
  const unread = summary?.unread.length ?? 0;

  return (
    <div class="timeline">
      <div ref={box} class="scroller" role="log" aria-label={t("Messages")} aria-live="off" tabIndex={0} onScroll={onScroll} onKeyDown={stepThroughMessages}>
        <div class="messages">
          {shown && !shown.hasOlderHere && (shown.hasOlder ? <Earlier shown={shown} load={() => attempt(timeline.loadOlder())} /> : rows.length === 0 && <Label text={t("No messages here yet.")} />)}
          {rows.map((row) => ("message" in row ? <Bubble key={row.message.id} {...row} last={(row.album?.at(-1) ?? row.message) === lastBubble} wanted={isWanted(row)} /> : row))}
          {messages && !shown?.hasNewer && <Streams chat={chat} shown={messages} />}
        </div>
      </div>
      <MentionButton chat={chat} box={box} shown={messages} />
      {!atEnd.value && (
        <button type="button" class="icon-button to-end" aria-label={t("Go to the newest message") + (unread > 0 ? `: ${plural(unread, "{count} unread message", "{count} unread messages")}` : "")} onClick={() => attempt(toEnd())}>
          <Icon name="down" />
          {unread > 0 && <span class="badge">{unread}</span>}
        </button>
      )}
    </div>
  );
}

function Earlier({ shown, load }: { shown: AppSnapshot; load: () => void }) {
  if (!online.value) return <Label text={t("Earlier messages need a connection.")} />;
  if (shown.loading) return <Label text={t("Loading earlier messages…")} />;
  return (
    <div class="notice">
      <span>
        {shown.failed && `${t("The server did not send the history.")} `}
        <button type="button" class="link-button" onClick={load}>{t("Load earlier messages")}</button>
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
