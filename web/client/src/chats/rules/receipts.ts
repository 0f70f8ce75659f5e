// Records what recipients say of the user's messages: that they have them, never got them, or cannot decrypt them.
import { isGroup } from "../../ids.js";
import type { ReadabilityEvent, ReceiptEvent } from "../../types.js";
import { isContent } from "./kinds.js";
import { endRequest } from "./marks.js";
import {
  closeReports,
  findChange,
  lackOnlyChange,
  lostChanges,
  nobody,
  onlyDisplaced,
  openReports,
  updateChange,
} from "./reports.js";
import type { Chat, Message, Records, Ticks } from "./rows.js";
import { advanceTicks, tickOf } from "./ticks.js";
import { markSeen } from "./unread.js";

/** Reports on replaced changes and on removed messages never find their message, so the oldest are dropped. */
const maxEarlyReports = 2048;

/** In the user's chat with themselves, a receipt is of both kinds. */
export async function recordReceipt(records: Records, receipt: ReceiptEvent): Promise<void> {
  const chat = await records.chat(receipt.conversation);
  if (receipt.by === records.me) noteReadElsewhere(chat, receipt.readUpTo);
  if (receipt.by === chat.id) await reportExpired(records, chat, advanceTicks(chat, receipt));
}

/** A device reads a request only once the user has accepted it. */
function noteReadElsewhere(chat: Chat, order: number): void {
  markSeen(chat, order);
  chat.seenElsewhere = Math.max(chat.seenElsewhere ?? 0, order);
  if (order > 0) endRequest(chat);
}

/** Reports whether the user can still do something about a message that a recipient lacks. */
function needsAction({ body, copied }: Message): boolean {
  return isContent(body) && !copied;
}

/** Opens a report for each message or change with these orders. */
async function reportExpired(records: Records, chat: Chat, expired: Ticks["undelivered"]): Promise<void> {
  if (expired.length === 0) return;
  const hasExpired = ({ order }: { order: number }) =>
    expired.some(({ first, last }) => first <= order && order <= last);

  const sent = await records.sentSince(chat.id, Math.min(...expired.map(({ first }) => first)));
  for (const message of sent.filter(hasExpired).filter(needsAction)) {
    if (tickOf(message, chat) === "undelivered") openReports(chat, message.id, message.id, [nobody]);
  }

  for (const { id, target } of chat.sentChanges?.filter(hasExpired) ?? []) {
    const message = await records.get(chat.id, target);
    const lost = message && lostChanges(chat, message, records.me).find((change) => change.id === id);
    if (lost && !lost.unreadableFor) openReports(chat, id, target, [nobody]);
  }
}

export async function recordReadability(records: Records, event: ReadabilityEvent): Promise<void> {
  const { id, users } = event;
  const chat = await records.chat(event.conversation);
  const message = await records.get(chat.id, id);
  const [change, target] = message ? [] : await findChange(records, chat, id);
  // A group's message stays undelivered, because other members may lack it too.
  if (event.readable) closeReports(chat, id, message && isGroup(chat.id) ? users : [...users, nobody]);

  if (message?.from === records.me) {
    if (needsAction(message)) openReports(chat, id, id, newlyUnable(event, message.unreadableFor));
    await records.put({ ...message, unreadableFor: unableAfter(event, message.unreadableFor) });
  } else if (change) {
    openReports(chat, id, change.target, lackOnlyChange(newlyUnable(event, change.unreadableFor), target));
    await updateChange(records, chat, { ...change, unreadableFor: unableAfter(event, change.unreadableFor) });
  } else {
    keepEarlyReport(chat, id, unableAfter(event, takeEarlyReport(chat, id)));
  }
}

/** Reopens a displaced report that a message still shows, once the same user's open reports have ended. So the chat stays marked. */
export async function reopenDisplaced(records: Records, chat: Chat): Promise<void> {
  if (!chat.openReports) delete chat.displacedReports; // the user has dismissed all reports
  for (let users = onlyDisplaced(chat); users.length > 0; users = onlyDisplaced(chat)) {
    const reportsOn = (message: Message) =>
      shownReports(chat, message, records.me).filter(({ user }) => users.includes(user));
    const message = await records.findLast(chat.id, (message) => reportsOn(message).length > 0);
    if (message) for (const { id, user } of reportsOn(message)) openReports(chat, id, message.id, [user]);
    else chat.displacedReports = chat.displacedReports?.filter((user) => !users.includes(user));
  }
}

/** Returns the reports of users who could not read a message, or a change that `me` has made to the message. */
function shownReports(chat: Chat, message: Message, me: string): { id: string; user: string }[] {
  const lost = lostChanges(chat, message, me).map(({ id, unreadableFor = [nobody] }) => ({ id, users: unreadableFor }));
  if (message.from === me && needsAction(message)) {
    const hasExpired = tickOf(message, chat) === "undelivered";
    lost.push({ id: message.id, users: hasExpired ? [nobody] : (message.unreadableFor ?? []) });
  }
  return lost.flatMap(({ id, users }) => users.map((user) => ({ id, user })));
}

/** A report may be repeated after the user has acted on it, so only new users count. */
function newlyUnable({ users, readable }: ReadabilityEvent, known: string[] = []): string[] {
  return readable ? [] : users.filter((user) => !known.includes(user));
}

function unableAfter({ users, readable }: ReadabilityEvent, known: string[] = []): string[] {
  const others = known.filter((user) => !users.includes(user));
  return readable ? others : [...others, ...users];
}

function keepEarlyReport(chat: Chat, id: string, users: string[]): void {
  if (users.length > 0) chat.earlyReports = [...(chat.earlyReports ?? []), { id, users }].slice(-maxEarlyReports);
}

/** Returns who was reported as unable to read a message before it was stored, and forgets the report. */
export function takeEarlyReport(chat: Chat, id: string): string[] | undefined {
  const report = chat.earlyReports?.find((report) => report.id === id);
  if (report) chat.earlyReports = chat.earlyReports?.filter((other) => other !== report);
  return report?.users;
}
