// Keeps the changes whose target this device lacks. Another device's history may be on its way with the target,
// as it was before the change.
//
// Edits and reactions share a bounded list in the chat's row. Nothing may push a deletion out, so the deletions of each
// target have a row among the messages. That row is as small as a short message, is never listed, and expires.
import { isChannel } from "./kinds.js";
import { chatEnd } from "./positions.js";
import type { Chat, EarlyChange, Records } from "./rows.js";
import { timerAt } from "./timers.js";

/** The most characters of JSON for each chat, because every write of a chat's row repeats them. */
const maxLength = 128 << 10;
/** The server keeps a history file for as long, by default. */
const lifeSeconds = 30 * 86_400;

const deletionsId = (target = "") => `deletions/${target}`;

export async function keepEarlyChange(records: Records, chat: Chat, change: EarlyChange): Promise<void> {
  if (isChannel(chat)) return; // no history has a channel's messages
  const { id, conversation, from, order, time, clock, replyTo, protection, removedBy, content } = change;
  takeEarlyChanges(chat, (other) => (other.id === id && other.from.user === from.user) || erases(change, other));

  const early = { id, conversation, from, order, time, clock, replyTo, protection, removedBy, content };
  if (content.type === "delete") return keepDeletion(records, early);

  const kept = [...(chat.earlyChanges ?? []), early];
  let length = 0;
  const newestDropped = kept.findLastIndex((other) => (length += JSON.stringify(other).length) > maxLength);
  chat.earlyChanges = kept.slice(newestDropped + 1);
}

/** The target decides whose deletion counts, so the row has the last of each sender, for each protection and right. */
async function keepDeletion(records: Records, deletion: EarlyChange): Promise<void> {
  const { conversation: chat, from, time, clock, replyTo, protection, removedBy } = deletion;
  const id = deletionsId(replyTo);
  const { earlyDeletions = [], expiresAt = 0 } = (await records.get(chat, id)) ?? {};
  const others = earlyDeletions.filter(
    (other) => other.from.user !== from.user || other.protection !== protection || other.removedBy !== removedBy,
  );
  const place = { chat, id, from: from.user, order: 0, time, position: chatEnd + clock, revision: 0 };
  await records.put({
    ...place,
    body: { type: "deleted" },
    // The chat's timer does not count, because the target may be older than the timer.
    expiresAt: Math.max(expiresAt, time + lifeSeconds * 1000),
    earlyDeletions: [...others, deletion],
  });
}

/** Removes and returns the changes that have waited for a message. */
export async function takeChangesOf(records: Records, chat: Chat, target: string): Promise<EarlyChange[]> {
  const row = await records.get(chat.id, deletionsId(target));
  if (row) await records.remove(row);
  return [...takeEarlyChanges(chat, ({ replyTo }) => replyTo === target), ...(row?.earlyDeletions ?? [])];
}

/** An edit has a message's text, which must go when the author or an admin deletes the message. */
function erases({ content, replyTo, from, removedBy, protection }: EarlyChange, edit: EarlyChange): boolean {
  if (content.type !== "delete" || edit.content.type !== "edit" || edit.replyTo !== replyTo) return false;
  const asProtected = edit.protection !== "encrypted" || protection === "encrypted";
  return asProtected && (from.user === edit.from.user || removedBy === from.user);
}

function takeEarlyChanges(chat: Chat, matches: (change: EarlyChange) => boolean): EarlyChange[] {
  const { earlyChanges = [] } = chat;
  const rest = earlyChanges.filter((change) => !matches(change));
  if (rest.length > 0) chat.earlyChanges = rest;
  else delete chat.earlyChanges;
  return earlyChanges.filter(matches);
}

/** When the target can no longer come, or would have disappeared. */
function expiryOfChange(chat: Chat, { time, clock }: EarlyChange): number {
  return time + Math.min(timerAt(chat, clock) || lifeSeconds, lifeSeconds) * 1000;
}

export function nextExpiryOfChanges(chat: Chat): number {
  return Math.min(...(chat.earlyChanges ?? []).map((change) => expiryOfChange(chat, change)));
}

export function dropExpiredChanges(chat: Chat, now: number): void {
  takeEarlyChanges(chat, (change) => expiryOfChange(chat, change) <= now);
}
