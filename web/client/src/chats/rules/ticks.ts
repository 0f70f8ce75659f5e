// How far the user's own messages have come.
import { isGroup } from "../../ids.js";
import type { ReceiptEvent } from "../../types.js";
import type { Tick } from "../api.js";
import { lostChanges } from "./reports.js";
import type { Chat, Message, Ticks } from "./rows.js";

/** A restore of the server skips to a multiple of `eraSpan`, from `firstRestored` on. */
const eraSpan = 2 ** 22;
const firstRestored = 2 ** 42;

/** The first receipt that covers a message decides. It returns the orders that this one adds as undelivered. */
export function advanceTicks(ticks: Ticks, receipt: ReceiptEvent): Ticks["undelivered"] {
  const added = receipt.undelivered
    .map(({ first, last }) => ({ first: Math.max(first, ticks.delivered + 1), last }))
    .filter(({ first, last }) => first <= last);
  ticks.undelivered.push(...added);
  ticks.delivered = Math.max(ticks.delivered, receipt.deliveredUpTo);
  ticks.read = Math.max(ticks.read, receipt.readUpTo);
  return added;
}

export function tickOf(message: Message, chat: Chat | undefined): Tick {
  if (message.state === "failed") return "failed";
  if (message.state || message.changeWaits) return "waiting";
  if (message.unreadableFor?.length) return message.body.type === "deleted" ? "sent" : "unreadable";
  if (!chat || showsLostChange(message, chat)) return "sent";
  if (wasRepaired(message)) return message.order <= chat.read ? "read" : "delivered";
  return tickByReceipts(message, chat);
}

/** If an edit or a deletion is lost, the receipts are for a text that is no longer shown. */
function showsLostChange(message: Message, chat: Chat): boolean {
  const changed = message.editOrder !== undefined || message.body.type === "deleted";
  return changed && lostChanges(chat, message, message.from).some(({ type }) => type !== "reaction");
}

/** The only recipient has taken back its report, and so has the message. The server's receipts do not know that. */
function wasRepaired({ chat, unreadableFor }: Message): boolean {
  return unreadableFor?.length === 0 && !isGroup(chat);
}

function tickByReceipts({ order, body }: Message, ticks: Ticks): Tick {
  const range = ticks.undelivered.find(({ first, last }) => first <= order && order <= last);
  // The server lists a message that it has removed as undelivered, and its history does not have the order of one.
  if (body.type === "deleted" && (range || order === 0)) return "sent";
  if (range) return wasSkippedByRestore(order, range.last) ? "unconfirmed" : "undelivered";
  // The read watermark can pass a message that still waits for a lost device.
  if (order > ticks.delivered) return "sent";
  return order <= ticks.read ? "read" : "delivered";
}

/** A restored server lists the orders that it skips as undelivered, but cannot know whether they arrived. */
function wasSkippedByRestore(order: number, lastOfRange: number): boolean {
  return lastOfRange >= firstRestored && order < lastOfRange - (lastOfRange % eraSpan);
}

/** Reports whether one of the user's own messages may not have reached a recipient in readable form. */
export function isMissed(message: Message, chat: Chat): boolean {
  return ["failed", "unreadable", "undelivered", "unconfirmed"].includes(tickOf(message, chat));
}
