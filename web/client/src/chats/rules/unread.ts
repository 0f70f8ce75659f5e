// Which messages are unread.
import type { ConversationSummary } from "../../types.js";
import { isChannel, isNotice } from "./kinds.js";
import type { Listing, Message, Reading } from "./rows.js";

/** The server's count is taken up to this many, because a chat's row has the order of each. */
const mostAdopted = 1000;

type Count = Pick<ConversationSummary, "order" | "unread" | "readUpTo">;

export function canBeUnread({ from, body }: Message, me: string): boolean {
  return from !== me && !isNotice(body) && body.type !== "deleted";
}

export function addUnread(chat: Reading, order: number): void {
  const before = chat.unread.findLastIndex((other) => other <= order);
  if (order > chat.seen && chat.unread[before] !== order) chat.unread.splice(before + 1, 0, order);
}

export function markSeen(chat: Reading, order: number): void {
  chat.seen = Math.max(chat.seen, order);
  chat.unread = chat.unread.filter((unread) => unread > chat.seen);
}

/** Seeing a placeholder is not reading its message. Only another device can have read that. */
export function markUnseen(chat: Reading, order: number): void {
  if (order > (chat.seenElsewhere ?? 0)) chat.seen = Math.min(chat.seen, order - 1);
}

/** Takes a message from the unread ones without a receipt. The server keeps no count for a channel. */
export function markGone(chat: Reading & Listing, order: number): void {
  if (!chat.unread.includes(order)) return;
  chat.unread = chat.unread.filter((unread) => unread !== order);
  if (!isChannel(chat)) chat.gone = [...(chat.gone ?? []), order];
}

/** The orders of the stored messages that the server's count covers, oldest first. */
function countedOrders({ order, unread }: Count, stored: Message[], me: string): number[] {
  const orders = stored.filter((message) => canBeUnread(message, me) && message.order <= order).map((m) => m.order);
  return unread > 0 ? orders.sort((a, b) => a - b).slice(-unread) : [];
}

/** Takes the server's count before its messages are here, as if they had the last orders. */
export function estimateUnread(chat: Reading, count: Count): void {
  const length = Math.min(count.unread, mostAdopted, count.order);
  const orders = Array.from({ length }, (_, i) => count.order - length + 1 + i);
  takeOrders(chat, count, orders);
}

/** Reports whether the count covers an unread order that none of the stored messages has. */
export function hasEstimates(chat: Reading, count: Count, stored: Message[], me: string): boolean {
  const known = new Set(stored.filter((message) => canBeUnread(message, me)).map(({ order }) => order));
  return chat.unread.some((order) => order <= count.order && !known.has(order));
}

/** Takes the server's count. `stored` are the newest messages; the orders of those before them are estimated. */
export function adoptUnread(chat: Reading, count: Count, stored: Message[], me: string): void {
  if (count.unread === 0) return;
  const orders = countedOrders(count, stored, me);
  const wanted = Math.min(count.unread, mostAdopted);
  for (let next = (orders[0] ?? 0) - 1; next > 0 && orders.length < wanted; next--) orders.unshift(next);
  takeOrders(chat, count, orders);
}

function takeOrders(chat: Reading, count: Count, orders: number[]): void {
  chat.unread = chat.unread.filter((order) => order > count.order);
  for (const order of orders) addUnread(chat, order);
  chat.received = Math.max(chat.received, count.order);
}

/**
 * Takes the server's count for an imported history, which does not say what the user has read.
 * The count alone could reach too far back, because a history lacks the messages that disappear.
 */
export function restoreUnread(chat: Reading, count: Count, stored: Message[], me: string): void {
  const read = Math.max(chat.seen, count.readUpTo ?? 0);
  const orders = countedOrders(count, stored, me).filter((order) => order > read);
  for (const order of orders) addUnread(chat, order);
  chat.received = Math.max(chat.received, orders.at(-1) ?? 0);
}
