// The chats in a client's store. Each row is one record, and a transaction is one durable write of those that it changes.
// The queries run on a copy in memory, which gets a chat's messages when they are first needed.
import { newId } from "../../ids.js";
import { clear, get, keys, type Changes, type Store, type Tabs } from "../../store.js";
import { isFile } from "../rules/kinds.js";
import { byPosition, chatStart } from "../rules/positions.js";
import type { Chat, Message } from "../rules/rows.js";
import { decodeFile, decodeRow, encodeFile, encodeRow } from "./encoding.js";
import { memoryTables, takingTurns } from "./memory.js";
import type { Storage, Tables } from "./storage.js";

const prefixes = {
  chat: `${keys.chats}chat/`,
  message: `${keys.chats}message/`,
  file: `${keys.chats}file/`,
  /** Names a chat that may have held or disappearing messages, which a start must load. */
  due: `${keys.chats}due/`,
};
/** Changes with each write to a store that has tabs, so that the others see that their copy is outdated. */
const revisionKey = `${keys.chats}revision`;

/** Ids are quoted, so that no key begins with another. */
function keyOf(kind: keyof typeof prefixes, ...ids: string[]): string {
  return prefixes[kind] + ids.map((id) => JSON.stringify(id)).join("");
}

const isDue = ({ state, expiresAt }: Message) => state === "held" || Boolean(expiresAt);

export function storeStorage(store: Store): Storage {
  const { tabs } = store;
  const inTurn = takingTurns();
  let copy: Copy | undefined;

  /** A copy that has failed may differ from the store, so the next transaction loads another. */
  async function transact<T>(work: (tables: Tables) => Promise<T>): Promise<T> {
    try {
      const revision = tabs && (await get(store, revisionKey));
      if (!copy || copy.revision !== revision) copy = await Copy.load(store, revision);
      const result = await work(copy.tables);
      await copy.commit();
      return result;
    } catch (error) {
      copy = undefined;
      throw error;
    }
  }

  const alone = <T>(work: () => Promise<T>) => inTurn(() => locked(tabs, "rows", work));
  return {
    read: (work) => alone(() => transact(work)),
    write: (work) => alone(() => transact(work)),
    lock: (name, work) => locked(tabs, name, work),
    join(listener) {
      // The clients talk on the same channel.
      const channel = tabs?.join((message) => {
        const { chats } = message as { chats?: string[] };
        if (chats) listener(chats);
      });
      return { post: (chats) => channel?.post({ chats }), leave: () => channel?.leave() };
    },
    erase: () =>
      alone(async () => {
        copy = undefined;
        await clear(store, keys.chats);
      }),
  };
}

export async function locked<T>(tabs: Tabs | undefined, name: string, work: () => Promise<T>): Promise<T> {
  const release = await tabs?.lock(`chats.${name}`);
  try {
    return await work();
  } finally {
    release?.();
  }
}

/** What this tab has read of the store, with the changes of the current transaction. */
class Copy {
  readonly #store: Store;
  readonly #rows = memoryTables();
  /** The chats whose messages are in `#rows`. */
  readonly #loaded = new Set<string>();
  /** The chats that have a record `due`. */
  readonly #due = new Set<string>();
  /** The tables do not make a caller wait for a change, so all calls run in order here. */
  #steps: Promise<unknown> = Promise.resolve();
  #changes: Changes = {};

  private constructor(
    store: Store,
    public revision: string | undefined,
  ) {
    this.#store = store;
  }

  static async load(store: Store, revision: string | undefined): Promise<Copy> {
    const copy = new Copy(store, revision);
    for (const [, row] of await store.list(prefixes.chat)) copy.#rows.putChat(decodeRow(row) as Chat);
    for (const [, chat] of await store.list(prefixes.due)) {
      copy.#due.add(chat);
      await copy.#loadMessages(chat);
    }
    return copy;
  }

  readonly tables: Tables = {
    chats: () => this.#step(() => this.#rows.chats()),
    chat: (id) => this.#step(() => this.#rows.chat(id)),
    message: (chat, id) => this.#inChat(chat, () => this.#rows.message(chat, id)),
    since: (chat, position, limit) => this.#inChat(chat, () => this.#rows.since(chat, position, limit)),
    count: (chat, from, to) => this.#inChat(chat, () => this.#rows.count(chat, from, to)),
    positionBefore: (chat, from, count) => this.#inChat(chat, () => this.#rows.positionBefore(chat, from, count)),
    findLast: (chat, test, skip) => this.#inChat(chat, () => this.#rows.findLast(chat, test, skip)),
    held: () => this.#step(() => this.#rows.held()),
    expired: (time) => this.#step(() => this.#rows.expired(time)),
    nextExpiry: () => this.#step(() => this.#rows.nextExpiry()),
    file: (chat, id) => this.#step(() => this.#file(keyOf("file", chat, id))),

    putChat: (chat) => void this.#step(() => this.#putChat(chat)),
    putMessage: (message) => void this.#inChat(message.chat, () => this.#putMessage(message)),
    putFile: (chat, id, file) => void this.#step(() => this.#putFile(chat, id, file)),
    deleteMessage: (chat, id) => void this.#inChat(chat, () => this.#deleteMessage(chat, id)),
    deleteFile: (chat, id) => void this.#step(() => this.#deleteFile(chat, id)),
    clear: (chat) => void this.#inChat(chat, () => this.#clear(chat)),
  };

  async commit(): Promise<void> {
    await this.#steps;
    const changes = this.#changes;
    if (Object.keys(changes).length === 0) return;
    this.#changes = {};
    if (this.#store.tabs) changes[revisionKey] = this.revision = newId();
    await this.#store.write(changes, true);
  }

  /** After a step has failed, all later ones fail, and so does the commit. */
  #step<T>(run: () => T | Promise<T>): Promise<T> {
    const result = this.#steps.then(run);
    this.#steps = result;
    result.catch(() => undefined);
    return result;
  }

  #inChat<T>(chat: string, run: () => T | Promise<T>): Promise<T> {
    return this.#step(() => (this.#loaded.has(chat) ? run() : this.#loadMessages(chat).then(run)));
  }

  async #loadMessages(chat: string): Promise<void> {
    const records = await this.#store.list(keyOf("message", chat));
    const messages = records.map(([, row]) => decodeRow(row) as Message);
    messages.sort(byPosition); // so that each is appended
    for (const message of messages) this.#rows.putMessage(message);
    this.#loaded.add(chat);
  }

  async #file(key: string): Promise<Blob | undefined> {
    const text = key in this.#changes ? this.#changes[key] : await get(this.#store, key);
    return text === undefined ? undefined : decodeFile(text);
  }

  async #putChat(chat: Chat): Promise<void> {
    const [row, old] = [encodeRow(chat), await this.#rows.chat(chat.id)];
    if (!old || encodeRow(old) !== row) this.#changes[keyOf("chat", chat.id)] = row;
    this.#rows.putChat(chat);

    const isDone = this.#due.has(chat.id) && !(await this.#rows.findLast(chat.id, isDue));
    if (isDone && this.#due.delete(chat.id)) this.#changes[keyOf("due", chat.id)] = undefined;
  }

  #putMessage(message: Message): void {
    const { chat, id } = message;
    this.#rows.putMessage(message);
    this.#changes[keyOf("message", chat, id)] = encodeRow(message);

    if (!isDue(message) || this.#due.has(chat)) return;
    this.#due.add(chat);
    this.#changes[keyOf("due", chat)] = chat;
  }

  #deleteMessage(chat: string, id: string): void {
    this.#rows.deleteMessage(chat, id);
    this.#changes[keyOf("message", chat, id)] = undefined;
  }

  async #putFile(chat: string, id: string, file: Blob): Promise<void> {
    this.#changes[keyOf("file", chat, id)] = await encodeFile(file);
  }

  #deleteFile(chat: string, id: string): void {
    this.#changes[keyOf("file", chat, id)] = undefined;
  }

  async #clear(chat: string): Promise<void> {
    for (const { id, body } of (await this.#rows.since(chat, chatStart)).reverse()) {
      this.#deleteMessage(chat, id);
      if (isFile(body)) this.#deleteFile(chat, id);
    }
  }
}
