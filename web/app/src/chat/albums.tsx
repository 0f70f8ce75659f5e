// Shows photos that were sent together as one grid. Each stays a message, with its own menu and reactions.
import type { VNode } from "preact";
import { isSuspect, textOf, type Message } from "../../../client/src/internal";
import "./albums.css";

/** Each photo is sent once it is uploaded, so those of one album have different times. */
const longestGapMs = 60_000;

/** A row of the timeline, or the bubbles of an album. */
export type Row = VNode | VNode[];

/** A tile has no space for a warning. */
function fitsTile({ body, problem, protection }: Message): boolean {
  return body.type === "image" && !problem && !isSuspect(protection);
}

/** Only an album's first photo has a caption or a quote. */
function continuesAlbum(previous: Message, message: Message): boolean {
  const sameOrigin = previous.from === message.from && "forwarded" in previous.body === "forwarded" in message.body;
  const bare = !textOf(message.body) && !message.replyTo;
  return sameOrigin && bare && message.time - previous.time <= longestGapMs;
}

/** A single photo gets an album too, so that its bubble is not built again when a second one arrives. */
export function addBubble(rows: Row[], bubble: VNode, message: Message, previous: Message | undefined): void {
  const last = rows.at(-1);
  if (!fitsTile(message)) rows.push(bubble);
  else if (Array.isArray(last) && previous && continuesAlbum(previous, message)) last.push(bubble);
  else rows.push([bubble]);
}

export function renderRow(row: Row): VNode {
  if (!Array.isArray(row)) return row;
  return <div key={`album ${String(row[0]?.key)}`} class={row.length > 1 ? "album" : undefined}>{row}</div>;
}
