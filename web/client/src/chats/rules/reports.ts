// What a conversation remembers of the user's messages and changes that a recipient could not read, or never got.
import type { Chat, Message, SentChange } from "./rows.js";

/** The user in the report of something that has expired. A receipt does not name the recipients. */
export const nobody = "";

const maxSentChanges = 256;
/** A bot in an encrypted group reads nothing, and must not displace the reports about people. */
const maxReportsOfUser = 32;
const maxOpenReports = 512;

/** Notes who cannot read the message or change `id`. */
export function openReports(chat: Chat, id: string, target: string, users: string[]): void {
  for (const user of users.slice(0, maxOpenReports)) {
    const known = chat.openReports ?? [];
    const theirs = known.filter((report) => report.user === user);
    if (theirs.some((report) => report.id === id)) continue;
    const displaced = theirs.at(-maxReportsOfUser);
    chat.openReports = [...known.filter((report) => report !== displaced), { user, id, target }].slice(-maxOpenReports);
  }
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
export function noteSentChange(chat: Chat, change: SentChange, message: Message): void {
  const last = sentChange(chat, change.target, change.type);
  if (last && (last.id === change.id || last.order > change.order)) return;
  if (last) closeReports(chat, last.id);
  chat.sentChanges = [...(chat.sentChanges ?? []).filter((other) => other !== last), change].slice(-maxSentChanges);
  openReports(chat, change.id, change.target, lackOnlyChange(change.unreadableFor, message));
}

export function sentChange(chat: Chat | undefined, target: string, type: SentChange["type"]): SentChange | undefined {
  return chat?.sentChanges?.find((change) => change.target === target && change.type === type);
}

/** Those of the users who have the message that was changed. For the others, the message has a report of its own. */
export function lackOnlyChange(users: string[] = [], message: Message | undefined): string[] {
  return users.filter((user) => !message?.unreadableFor?.includes(user));
}

/** The user's changes of a message that someone lacks. One without `unreadableFor` was not delivered. */
export function lostChanges(chat: Chat | undefined, message: Message, me: string): SentChange[] {
  const isUndelivered = (order: number) => chat?.undelivered.some(({ first, last }) => first <= order && order <= last);
  return (chat?.sentChanges ?? []).flatMap((change) => {
    if (change.target !== message.id) return [];
    const users = lackOnlyChange(change.unreadableFor, message);
    if (users.length > 0) return [{ ...change, unreadableFor: users }];
    // An empty list means that the change has become readable, which the server's receipts do not know.
    const lacksMessage = message.from === me && isUndelivered(message.order);
    return !change.unreadableFor && isUndelivered(change.order) && !lacksMessage ? [change] : [];
  });
}
