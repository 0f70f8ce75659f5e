// What the views ask of the stored messages.
import { canBeUnread, chatEnd, isMentioned, isWorthKeeping, readMessage, resultOf, type Chat, type Message, type StoredMessage } from "../../../client/src/internal";
import { request, storage } from "./database";

export const storedChats = () => storage.read((tables) => tables.chats());
export const getMessage = (chat: string, id: string) => storage.read((tables) => tables.message(chat, id));
export const getFile = (chat: string, id: string) => storage.read((tables) => tables.file(chat, id));

export async function findMessages(query: (messages: IDBObjectStore) => IDBRequest): Promise<Message[]> {
  return (await request<StoredMessage[]>("messages", query)).map(readMessage);
}

/** Up to `count` messages from a position on, oldest first. */
export function messagesFrom(chat: string, position: string, count?: number): Promise<Message[]> {
  return storage.read((tables) => tables.since(chat, position, count));
}

/** The position that lies `count` messages before another, or before the end. It is empty if fewer precede. */
export function positionBefore(chat: string, position: string | undefined, count: number): Promise<string> {
  return storage.read((tables) => tables.positionBefore(chat, position ?? chatEnd, count));
}

/** The oldest unread message of a conversation. */
export async function firstUnread({ id, unread }: Chat, me: string): Promise<Message | undefined> {
  const [order] = unread;
  if (order === undefined) return undefined;
  // The other unread messages follow it, so that many need not be read.
  return storage.read((tables) => tables.findLast(id, (message) => canBeUnread(message, me) && message.order <= order, unread.length - 1));
}

/** The newest unread message that passes the test, among a conversation's last 1,000. */
export function lastUnread(chat: string, me: string, test: (message: Message) => boolean): Promise<Message | undefined> {
  return storage.read(async (tables) => {
    const unread = new Set((await tables.chat(chat))?.unread);
    let found: Message | undefined;
    let left = 1000;
    await tables.findLast(chat, (message) => {
      if (canBeUnread(message, me) && unread.delete(message.order) && test(message)) found = message;
      return found !== undefined || unread.size === 0 || --left === 0;
    });
    return found;
  });
}

/** The ids of the unread messages that mention the user, oldest first. */
export async function unreadMentions(chat: Chat, me: string): Promise<string[]> {
  const first = await firstUnread(chat, me);
  if (!first) return [];
  const unread = new Set(chat.unread);
  const messages = await messagesFrom(chat.id, first.position);
  return messages.filter(({ from, order, mentions }) => from !== me && unread.has(order) && isMentioned(me, mentions)).map(({ id }) => id);
}

export function hasMessagesWorthKeeping(): Promise<boolean> {
  return storage.read(async (tables) => {
    for (const { id } of await tables.chats()) if (await tables.findLast(id, isWorthKeeping)) return true;
    return false;
  });
}

/** Keeps the files of unsent messages. It only deletes, because a full browser refuses any other write. */
export function removeSavedFiles(): Promise<void> {
  return storage.transact(["messages", "files"], async (tx) => {
    const unsent = new Set((await resultOf(tx.objectStore("messages").index("state").getAllKeys())).map(String));
    const files = tx.objectStore("files");
    for (const key of (await resultOf(files.getAllKeys())) as string[][]) if (!unsent.has(String(key))) files.delete(key);
  });
}
