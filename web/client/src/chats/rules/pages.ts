// Merges the server's history into this device's. It is only the server's word, so in an encrypted
// chat it carries a warning, and changes nothing that came another way.
import type { MessagePage } from "../../pages.js";
import type { Message as Accepted } from "../../types.js";
import { recordGroupEvent } from "./groups.js";
import { isAmendment } from "./kinds.js";
import { recordMessage } from "./messages.js";
import { chatEnd, chatStart, positionOf, shiftClock, timeOf } from "./positions.js";
import type { Chat, Message, Records, Span } from "./rows.js";
import { addSpan } from "./spans.js";
import { applyTimers, expiryOf, timerAt } from "./timers.js";

type Entries = MessagePage["events"];
type Viewer = Pick<Records, "me" | "serverTime">;
export type Side = "before" | "after";
/** The span whose cursor has led to a page. */
export type Beside = [Span, Side];

/** Stores a page, and notes what it covers. */
export async function recordPage(records: Records, chat: Chat, page: MessagePage, beside?: Beside): Promise<void> {
  const span = spanOf(page, beside);
  const { timers } = chat;
  await recordFetched(records, chat, page.events, clockAfter(page, span, beside));
  if (chat.timers !== timers) await applyEarlierTimers(records, chat);

  const hasNoPlace = page.after && !beside && span.from === chatEnd;
  if (!hasNoPlace) chat.spans = addSpan(chat.spans ?? [], extendedToEnds(chat, span));
}

/** An amendment has its target's place, and so no clock of its own. */
function clocksOf(events: Entries): string[] {
  return events.flatMap((event) => {
    if (event.type === "group") return event.clock;
    return isAmendment(event.message.content) ? [] : event.message.clock;
  });
}

/** What a page covers together with the span beside it. */
function spanOf({ events, before, after }: MessagePage, beside?: Beside): Span {
  const [old, side] = beside ?? [];
  const clocks = [...clocksOf(events), ...(old ? [old.from, old.to] : [])].sort();
  return {
    from: clocks[0] ?? chatEnd,
    to: clocks.at(-1) ?? chatEnd,
    before: side === "after" ? old?.before : before,
    after: side === "before" ? old?.after : after,
  };
}

/** A clock that all of a page's entries precede. */
function clockAfter(page: MessagePage, span: Span, beside?: Beside): string {
  if (beside?.[1] === "before") return beside[0].from;
  return page.after && span.to !== chatEnd ? shiftClock(span.to, 1) : chatEnd;
}

/** Nothing is left to fetch on a side without a cursor, nor before what the user has cleared. */
function extendedToEnds(chat: Chat, span: Span): Span {
  const to = span.after ? span.to : chatEnd;
  const reachesStart = !span.before || isCleared(chat, span.from);
  return reachesStart ? { ...span, to, from: chatStart, before: undefined } : { ...span, to };
}

/** Going backwards, a timer comes after the messages that it covers. It ends only the server's own copies. */
async function applyEarlierTimers(records: Records, chat: Chat): Promise<void> {
  const later = await records.since(chat.id, chat.timers[0]?.position ?? chatStart);
  const lasting = later.filter(({ fetched, expiresAt }) => fetched && !expiresAt);
  await applyTimers(records, chat, lasting);
}

/** Stores entries that precede the clock `end`. */
export async function recordFetched(records: Records, chat: Chat, events: Entries, end = chatEnd): Promise<void> {
  for (const [i, event] of events.entries()) {
    if (event.type === "group") {
      if (event.group === chat.id && !isCleared(chat, event.clock)) await recordGroupEvent(records, event, "page");
      continue;
    }

    const message = withWarning(chat, event.message);
    if (message.conversation !== chat.id) continue;
    if (!isAmendment(message.content) && isDropped(records, chat, message)) continue;

    if (message.protection === "unreadable") {
      await noteSealed(records, chat, message);
    } else if (await standsForTarget(records, message)) {
      await recordDeleted(records, chat, message, clocksOf(events.slice(i))[0] ?? end);
    } else {
      await recordMessage(records, { ...message, source: "page" });
    }
  }
}

function withWarning(chat: Chat, message: Accepted): Accepted {
  return chat.encrypted && !message.protection ? { ...message, protection: "downgraded" } : message;
}

function isCleared(chat: Chat, clock: string): boolean {
  return clock <= (chat.clearedAt ?? chatStart);
}

/** What the user has deleted or cleared, or what has disappeared, must not come back. */
function isDropped(viewer: Viewer, chat: Chat, { id, clock, time, content }: Accepted): boolean {
  if (isCleared(chat, clock) || chat.forgotten?.includes(id)) return true;
  const seconds = content.type === "timer" ? 0 : timerAt(chat, clock);
  return seconds > 0 && time + seconds * 1000 <= viewer.serverTime();
}

/** A key works once, so stored ciphertext gets no placeholders. The chat notes only where it begins and ends. */
async function noteSealed(records: Records, chat: Chat, { id, clock }: Accepted): Promise<void> {
  if (await records.get(chat.id, id)) return;
  const sealed = [...(chat.sealed ?? []), { id, clock }].sort((a, b) => (a.clock < b.clock ? -1 : 1));
  chat.sealed = [...sealed.slice(0, 1), ...sealed.slice(-1)];
  chat.hidden = false;
}

/** A page has a deletion in place of its target, which this device may never have had. */
async function standsForTarget(records: Records, message: Accepted): Promise<boolean> {
  if (message.content.type !== "delete" || message.protection) return false;
  return !(await records.get(message.conversation, message.replyTo ?? ""));
}

/** The target's own time is gone. It came before the entry with the clock `next`, and before its deletion. */
async function recordDeleted(records: Records, chat: Chat, deletion: Accepted, next: string): Promise<void> {
  const place = next < deletion.clock && { clock: next, time: timeOf(next) };
  const deleted = fetchedMessage(records, chat, { ...deletion, ...place, order: 0 });
  if (deleted) await records.put({ ...deleted, expiresAt: expiryOf(deleted, timerAt(chat, deleted.position)) });
}

/** A message of the server as a row, unless the user should not see it. A deletion stands for its target. */
export function fetchedMessage(viewer: Viewer, chat: Chat, accepted: Accepted): Message | undefined {
  const { from, order, time, content, replyTo, mentions, protection, removedBy } = withWarning(chat, accepted);
  if (content.type === "edit" || content.type === "reaction") return undefined;
  const id = content.type === "delete" ? replyTo : accepted.id;
  if (!id || isDropped(viewer, chat, { ...accepted, id })) return undefined;

  const place = { chat: chat.id, id, order, time, position: positionOf(accepted, viewer.me) };
  const body = content.type === "delete" ? ({ type: "deleted" } as const) : content;
  const removed = removedBy !== undefined && removedBy !== from.user;
  return { ...place, from: from.user, body, mentions, protection, removed, fetched: true, revision: 0 };
}
