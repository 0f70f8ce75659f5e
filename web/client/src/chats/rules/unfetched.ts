// The files that a device has yet to fetch. Each is noted in the transaction that stores its message, so no crash loses one.
import { isFile } from "./kinds.js";
import type { Chat, Message, Unfetched } from "./rows.js";

/** A larger file is fetched only on a click. By default, the server allows no larger photo, video or recording. */
export const mostFetchedBytes = 16 << 20;
const smallBytes = 1 << 20;
/** The list is part of the conversation's row, which each message rewrites. */
const mostUnfetched = 1000;

/** Notes a message's file, if it has one that should be fetched without a click. A full list drops its oldest. */
export function noteUnfetched(chat: Chat, { id, time, body }: Message): void {
  if (!isFile(body) || body.media.size > mostFetchedBytes) return;
  forgetUnfetched(chat, id);
  chat.unfetched = [...(chat.unfetched ?? []), { id, time, size: body.media.size }]
    .sort((a, b) => a.time - b.time)
    .slice(-mostUnfetched);
}

export function forgetUnfetched(chat: Chat, id: string): void {
  chat.unfetched &&= chat.unfetched.filter((file) => file.id !== id);
}

/** The files to fetch: the small ones before the others, and each of the two newest first. A busy channel must not take the space of the chats. */
export function dueFiles(chats: Chat[]): (Unfetched & { chat: string })[] {
  const wanted = chats.filter(({ stranger, group }) => !stranger && group?.type !== "CHANNEL");
  const files = wanted.flatMap(({ id, unfetched = [] }) => unfetched.map((file) => ({ ...file, chat: id })));
  return files.sort((a, b) => Number(a.size > smallBytes) - Number(b.size > smallBytes) || b.time - a.time);
}
