// Gives photos that were sent together one bubble, also once they are deleted. Each photo stays a message of its own.
import type { Tick } from "@rookery/client/chats";
import type { VNode } from "preact";
import { isSuspect, textOf, timeOfId, type Message } from "../../../client/src/internal";

/** The app makes the ids of an album at once, so this only allows for a busy device and a coarse clock. */
const longestGapMs = 250;

/** The ticks of a message that nothing has gone wrong with, in the order in which it gets them. */
const ordinaryTicks: Tick[] = ["waiting", "sent", "delivered", "read"];

export interface BubbleRow {
  message: Message;
  /** All photos of an album, or all that are deleted, beginning with `message`. */
  album?: Message[];
  /** Starts a run of messages from one sender. */
  first: boolean;
  /** Only for the user's own messages. An album has that of the photo which has come least far. */
  tick: Tick | undefined;
}

/** A row of the timeline is a label or a bubble. */
export type Row = VNode | BubbleRow;

/** The time at which the sender chose Send, read from the version 7 UUID. The server's timestamp is later, because of the upload. */
function sendTime({ id, time }: Message): number {
  return timeOfId(id) ?? time;
}

export function wereSentTogether(a: Message, b: Message): boolean {
  const sameOrigin = a.from === b.from && "forwarded" in a.body === "forwarded" in b.body;
  return sameOrigin && Math.abs(sendTime(a) - sendTime(b)) <= longestGapMs;
}

/** A tile has no space for a warning. */
function fitsAlbum({ body, problem, protection, changeRefused, removalRefused }: Message): boolean {
  const hasWarning = problem || changeRefused || removalRefused || isSuspect(protection);
  return (body.type === "image" || body.type === "deleted") && !hasWarning;
}

/** Only an album's first photo has a caption or a quote. */
export function mayFollowInAlbum(message: Message): boolean {
  return fitsAlbum(message) && !textOf(message.body) && !message.replyTo;
}

export function continuesAlbum(previous: Message, next: Message): boolean {
  const alike = previous.body.type === next.body.type && previous.removed === next.removed;
  return alike && fitsAlbum(previous) && mayFollowInAlbum(next) && wereSentTogether(previous, next);
}

const hasOrdinaryTick = ({ tick }: BubbleRow) => !tick || ordinaryTicks.includes(tick);

export function addBubble(rows: Row[], next: BubbleRow): void {
  const last = rows.at(-1);
  if (last && "message" in last && [last, next].every(hasOrdinaryTick) && continuesAlbum(last.album?.at(-1) ?? last.message, next.message)) {
    last.album = [...(last.album ?? [last.message]), next.message];
    last.tick = ordinaryTicks.find((tick) => tick === last.tick || tick === next.tick);
  } else {
    rows.push(next);
  }
}
