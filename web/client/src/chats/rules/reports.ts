// What a conversation remembers of the user's messages and changes that a recipient could not read, or never got.
import { timeOfId } from "../../ids.js";
import type { Chat, Message, Records, SentChange } from "./rows.js";

/** The user in the report of something that has expired. A receipt does not name the recipients. */
export const nobody = "";

// These limits keep the chat's row small. What does not fit there is found in the rows of the messages.
const maxSentChanges = 256;
/** A bot in an encrypted group reads nothing, and must not displace the reports about people. */
const maxReportsOfUser = 32;
const maxOpenReports = 512;
/** The most members that a group can have. */
const maxDisplacedUsers = 4096;

/** Notes who cannot read the message or change `id`. */
export function openReports(chat: Chat, id: string, target: string, users: string[]): void {
  for (const user of users.slice(0, maxDisplacedUsers)) {
    const known = chat.openReports ?? [];
    const theirs = known.filter((report) => report.user === user);
    if (theirs.some((report) => report.id === id)) continue;
    const displaced = theirs.at(-maxReportsOfUser) ?? known.at(-maxOpenReports);
    chat.openReports = [...known.filter((report) => report !== displaced), { user, id, target }];
    if (displaced && !chat.displacedReports?.includes(displaced.user)) {
      chat.displacedReports = [...(chat.displacedReports ?? []), displaced.user].slice(-maxDisplacedUsers);
    }
  }
}

/** Returns the users who have displaced reports and no open report. Returns nobody if `openReports` is full. */
export function onlyDisplaced({ displacedReports = [], openReports = [] }: Chat): string[] {
  if (openReports.length >= maxOpenReports) return [];
  return displacedReports.filter((user) => !openReports.some((report) => report.user === user));
}

/** Ends the reports of the message or change `id`: those of some users, or all. */
export function closeReports(chat: Chat, id: string, users?: string[]): void {
  chat.openReports &&= chat.openReports.filter((report) => report.id !== id || users?.includes(report.user) === false);
}

/** Forgets the reports and changes of a message that is gone. */
export function forgetTarget(chat: Chat, target: string): void {
  chat.openReports &&= chat.openReports.filter((report) => report.target !== target);
  chat.sentChanges &&= chat.sentChanges.filter((change) => change.target !== target);
}

/** Remembers a change in place of the last of its type, whose reports no longer matter. */
export async function noteSentChange(records: Records, chat: Chat, change: SentChange, message: Message) {
  const recent = chat.sentChanges ?? [];
  const last = sentChange(chat, message, change.type);
  if (last && (last.id === change.id || (last.order > change.order && recent.includes(last)))) return;
  if (last) closeReports(chat, last.id);
  chat.sentChanges = [...recent.filter((other) => other !== last), change];
  openReports(chat, change.id, change.target, lackOnlyChange(change.unreadableFor, message));

  for (const oldest of chat.sentChanges.splice(0, chat.sentChanges.length - maxSentChanges)) {
    await storeInTarget(records, chat, oldest);
  }
}

/** Stores a change that `findChange` has found, in the place where it was. */
export async function updateChange(records: Records, chat: Chat, change: SentChange): Promise<void> {
  const recent = chat.sentChanges?.find(({ id }) => id === change.id);
  if (recent) Object.assign(recent, change);
  else await storeInTarget(records, chat, change);
}

async function storeInTarget(records: Records, chat: Chat, change: SentChange): Promise<void> {
  const target = await records.get(chat.id, change.target);
  if (!target) return;
  const others = target.earlierChanges?.filter(({ type }) => type !== change.type) ?? [];
  await records.put({ ...target, earlierChanges: [...others, change] });
  chat.changesMovedUpTo = Math.max(chat.changesMovedUpTo ?? 0, timeOfId(change.id) ?? 0);
}

/** Finds the user's change with this id, and its target. The messages are searched only for an old change. */
export async function findChange(records: Records, chat: Chat, id: string): Promise<[SentChange?, Message?]> {
  const recent = chat.sentChanges?.find((change) => change.id === id);
  if (recent) return [recent, await records.get(chat.id, recent.target)];
  if ((timeOfId(id) ?? 0) > (chat.changesMovedUpTo ?? -1)) return [];

  const changeIn = (message: Message) => changesOf(chat, message).find((change) => change.id === id);
  const target = await records.findLast(chat.id, (message) => changeIn(message) !== undefined);
  return target ? [changeIn(target), target] : [];
}

/** The user's latest change of each type. */
function changesOf(chat: Chat | undefined, { id, earlierChanges = [] }: Message): SentChange[] {
  const recent = chat?.sentChanges?.filter(({ target }) => target === id) ?? [];
  return [...earlierChanges.filter((earlier) => !recent.some(({ type }) => type === earlier.type)), ...recent];
}

export function sentChange(chat: Chat | undefined, target: Message, type: SentChange["type"]): SentChange | undefined {
  return changesOf(chat, target).find((change) => change.type === type);
}

/** Those of the users who have the message that was changed. For the others, the message has a report of its own. */
export function lackOnlyChange(users: string[] = [], message: Message | undefined): string[] {
  return users.filter((user) => !message?.unreadableFor?.includes(user));
}

/** The user's changes of a message that someone lacks. One without `unreadableFor` was not delivered. */
export function lostChanges(chat: Chat | undefined, message: Message, me: string): SentChange[] {
  const isUndelivered = (order: number) => chat?.undelivered.some(({ first, last }) => first <= order && order <= last);
  return changesOf(chat, message).flatMap((change) => {
    const users = lackOnlyChange(change.unreadableFor, message);
    if (users.length > 0) return [{ ...change, unreadableFor: users }];
    // An empty list means that the change has become readable, which the server's receipts do not know.
    const lacksMessage = message.from === me && isUndelivered(message.order);
    return !change.unreadableFor && isUndelivered(change.order) && !lacksMessage ? [change] : [];
  });
}
