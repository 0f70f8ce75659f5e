// A server that has returned to a snapshot gives orders again. What a chat knows of those orders is about
// messages that the server has undone, and must not apply to the new ones.
import { isGroup } from "../../ids.js";
import { isGivenAgain, rangesBefore, type Place } from "../../marks.js";
import { chatStart } from "./positions.js";
import type { Chat, Records } from "./rows.js";

/** Notes the order of a live message or event from a user, before any other rule uses it. */
export async function noteOrder(records: Records, chat: Chat, from: string, { order, clock }: Place): Promise<void> {
  const hasOneCounter = isGroup(chat.id) || chat.id === records.me;
  const side = hasOneCounter || from === records.me ? "newest" : "newestOfPeer";
  const newest = chat[side];
  if (order === 0 || clock <= (newest?.clock ?? "")) return;
  chat[side] = { order, clock };
  if (!isGivenAgain(newest, { order, clock })) return;

  if (side === "newest") forgetTicks(chat, order);
  if (side === "newestOfPeer" || hasOneCounter) forgetReading(chat, order);
  await lowerChanges(records, chat, order - 1, (user) => hasOneCounter || user === from);
}

function forgetTicks(chat: Chat, order: number): void {
  chat.delivered = Math.min(chat.delivered, order - 1);
  chat.read = Math.min(chat.read, order - 1);
  chat.undelivered = rangesBefore(chat.undelivered, order);
  chat.sentChanges &&= chat.sentChanges.filter((change) => change.order < order);
}

function forgetReading(chat: Chat, order: number): void {
  for (const mark of ["received", "seen", "seenElsewhere", "mentioned"] as const) {
    if ((chat[mark] ?? 0) >= order) chat[mark] = order - 1;
  }
  chat.unread = chat.unread.filter((unread) => unread < order);
  chat.gone &&= chat.gone.filter((gone) => gone < order);
}

/** Lets new edits and reactions replace the undone ones. */
async function lowerChanges(records: Records, chat: Chat, last: number, counts: (user: string) => boolean) {
  const isUndone = (user: string, order = 0) => counts(user) && order > last;
  for (const message of await records.since(chat.id, chatStart)) {
    const edited = isUndone(message.from, message.editOrder);
    if (!edited && !message.reactions?.some(({ user, order }) => isUndone(user, order))) continue;
    const reactions = message.reactions?.map((r) => (isUndone(r.user, r.order) ? { ...r, order: last } : r));
    await records.put({ ...message, reactions, editOrder: edited ? last : message.editOrder });
  }
}
