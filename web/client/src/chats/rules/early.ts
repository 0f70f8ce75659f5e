// Keeps the changes whose target this device lacks. Another device's history may be on its way with the target,
// as it was before the change.
import { isChannel } from "./kinds.js";
import type { Chat, EarlyChange } from "./rows.js";
import { timerAt } from "./timers.js";

/** The most characters of JSON for each chat, because every write of a chat's row repeats them. */
const maxLength = 128 << 10;
/** The server keeps a history file for as long, by default. */
const lifeSeconds = 30 * 86_400;

export function keepEarlyChange(chat: Chat, change: EarlyChange): void {
  if (isChannel(chat)) return; // no history has a channel's messages
  const { id, conversation, from, order, time, clock, replyTo, protection, removedBy, content } = change;
  takeEarlyChanges(chat, (other) => (other.id === id && other.from.user === from.user) || erases(change, other));

  const kept = chat.earlyChanges ?? [];
  kept.push({ id, conversation, from, order, time, clock, replyTo, protection, removedBy, content });
  let length = 0;
  const newestDropped = kept.findLastIndex((other) => (length += JSON.stringify(other).length) > maxLength);
  chat.earlyChanges = kept.slice(newestDropped + 1);
}

/** An edit has a message's text, which must go when the author or an admin deletes the message. */
function erases({ content, replyTo, from, removedBy, protection }: EarlyChange, edit: EarlyChange): boolean {
  if (content.type !== "delete" || edit.content.type !== "edit" || edit.replyTo !== replyTo) return false;
  const asProtected = edit.protection !== "encrypted" || protection === "encrypted";
  return asProtected && (from.user === edit.from.user || removedBy === from.user);
}

export function takeEarlyChanges(chat: Chat, matches: (change: EarlyChange) => boolean): EarlyChange[] {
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
