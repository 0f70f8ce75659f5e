// The chats in memory. Transactions take turns. No write can fail, so none is rolled back.
import { countLeading } from "../../sorted.js";
import { copyOf } from "../copy.js";
import { chatEnd, chatStart } from "../rules/positions.js";
import type { Chat, Message } from "../rules/rows.js";
import type { Storage, Tables } from "./storage.js";

export function memoryStorage(): Storage {
  let tables = memoryTables();
  const inTurn = takingTurns();
  const transact = <T>(work: (tables: Tables) => Promise<T>) => inTurn(() => work(tables));

  return {
    read: transact,
    write: transact,
    lock: (_name, work) => work(),
    join: () => ({ post: () => undefined, leave: () => undefined }),
    erase: () => inTurn(() => void (tables = memoryTables())),
  };
}

/** Returns a function that runs work after all that it was given before. */
export function takingTurns(): <T>(work: () => T | Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const result = last.then(work);
    last = result.catch(() => undefined);
    return result;
  };
}

function memoryTables(): Tables {
  const chats = new Map<string, Chat>();
  const contents = new Map<string, { sorted: Message[]; byId: Map<string, Message>; files: Map<string, Blob> }>();
  // These spare each change a pass over all messages.
  const held = new Set<Message>();
  const expiring: Message[] = []; // the first to disappear comes first

  function of(chat: string) {
    const found = contents.get(chat) ?? {
      sorted: [],
      byId: new Map<string, Message>(),
      files: new Map<string, Blob>(),
    };
    contents.set(chat, found);
    return found;
  }
  const countBefore = (chat: string, end: string) => countLeading(of(chat).sorted, (m) => m.position < end);
  const countUpTo = (chat: string, end: string) => countLeading(of(chat).sorted, (m) => m.position <= end);
  const countExpired = (time: number) => countLeading(expiring, ({ expiresAt = 0 }) => expiresAt <= time);

  function deleteMessage(chat: string, id: string): void {
    const { sorted, byId } = of(chat);
    const message = byId.get(id);
    if (!message) return;
    sorted.splice(sorted.indexOf(message, countBefore(chat, message.position)), 1);
    byId.delete(id);
    held.delete(message);
    if (message.expiresAt) expiring.splice(expiring.lastIndexOf(message, countExpired(message.expiresAt)), 1);
  }

  function putMessage(message: Message): void {
    const { chat, id, position, state, expiresAt } = message;
    deleteMessage(chat, id);
    of(chat).sorted.splice(countUpTo(chat, position), 0, message);
    of(chat).byId.set(id, message);
    if (state === "held") held.add(message);
    if (expiresAt) expiring.splice(countExpired(expiresAt), 0, message);
  }

  const answer = <T>(value: T) => Promise.resolve(value);
  return {
    chats: () => answer(copyOf([...chats.values()])),
    chat: (id) => answer(copyOf(chats.get(id))),
    message: (chat, id) => answer(of(chat).byId.get(id)),
    since: (chat, position, limit) =>
      answer(of(chat).sorted.slice(countBefore(chat, position), countUpTo(chat, chatEnd)).slice(0, limit)),
    count: (chat, from, to) => answer(countUpTo(chat, to) - countBefore(chat, from)),
    positionBefore: (chat, position, count) =>
      answer(of(chat).sorted[countUpTo(chat, position) - 1 - count]?.position ?? chatStart),
    findLast(chat, test, skip = 0) {
      const end = countUpTo(chat, chatEnd) - skip;
      return answer(of(chat).sorted.findLast((m, i) => i < end && test(m)));
    },
    held: () => answer([...held]),
    expired: (time) => answer(expiring.slice(0, countExpired(time))),
    nextExpiry: () => answer(expiring[0]?.expiresAt),
    file: (chat, id) => answer(of(chat).files.get(id)),

    putChat: (chat) => chats.set(chat.id, chat),
    putMessage,
    putFile: (chat, id, file) => of(chat).files.set(id, file),
    deleteMessage,
    deleteFile: (chat, id) => of(chat).files.delete(id),
    clear(chat) {
      for (const { id } of [...of(chat).sorted].reverse()) deleteMessage(chat, id);
      contents.delete(chat);
    },
  };
}
