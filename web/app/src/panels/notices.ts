// A chat's notification shows its newest unread message, as that is now.
import { isGroup, isMentioned, isSuspect, type Message } from "../../../client/src/internal";
import type { Notice } from "../../../worker/src/messages";
import { onChange } from "../history/database";
import { lastUnread } from "../history/queries";
import { chatTitle, isChannel, isMuted, summaryOf } from "../state/chats";
import { coalesce } from "../state/keyed";
import { loadNames, nameOf } from "../state/people";
import { me } from "../state/session";
import { describeWarning } from "../text/describe";
import { attempt } from "../ui/toast";
import { notifiedChats, notify, tellWorker, wanted } from "./notifications";

function notifies({ chat, mentions }: Message): boolean {
  return !isChannel(chat) && (!isMuted(chat) || (isGroup(chat) && isMentioned(me(), mentions)));
}

function noticeOf(message: Message): Notice {
  const { chat, from, protection } = message;
  const warning = isSuspect(protection) ? `(${describeWarning(protection)}) ` : "";
  return { type: "message", chat, title: chatTitle(chat), body: warning + (isGroup(chat) ? `${nameOf(from)}: ` : "") + summaryOf(message) };
}

const changed = new Set<string>();
/** The changed chats that have a new message. */
const arrived = new Set<string>();

// One loop reads and posts, so that an older text cannot overtake a newer one.
const update = coalesce(async () => {
  for (const chat of changed) {
    changed.delete(chat);
    const isNew = arrived.delete(chat);
    const message = await lastUnread(chat, me(), notifies);
    if (isNew) await loadNames(message?.mentions);
    if (!message) tellWorker({ dismiss: chat });
    else if (isNew) notify(noticeOf(message));
    else tellWorker({ revise: noticeOf(message) });
  }
});

function revise(chats: string[]): void {
  if (!wanted()) return;
  for (const chat of chats) changed.add(chat);
  attempt(update());
}

export function notifyOf(message: Message): void {
  if (!wanted() || !notifies(message)) return;
  arrived.add(message.chat);
  revise([message.chat]);
}

export function followNotices(): void {
  onChange(revise);
  if (wanted()) attempt(notifiedChats().then(revise));
}
