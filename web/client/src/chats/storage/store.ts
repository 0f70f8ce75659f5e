// The chats in a client's store. Each row is one record, and a transaction is one durable write of those that it changes.
// A tab reads the list at its start, and a message when it is first needed.
import { newId } from "../../ids.js";
import { clear, get, keys, type Changes, type Store, type Tabs } from "../../store.js";
import { copyOf } from "../copy.js";
import { isFile } from "../rules/kinds.js";
import { chatEnd, chatStart } from "../rules/positions.js";
import type { Chat, Message } from "../rules/rows.js";
import { decodeFile, decodeRow, encodeFile, encodeRow } from "./encoding.js";
import { takingTurns } from "./memory.js";
import { earliestExpiry, entryOf, idIn, isSameEntry, keyAfter, Order, positionIn, type Entry } from "./order.js";
import { keyOf, RecordCache } from "./records.js";
import type { Storage, Tables } from "./storage.js";

/** Changes with each write to a store that has tabs, so that the others see that their copy is outdated. */
const revisionKey = `${keys.chats}revision`;

/**
 * Ends the record of a chat whose order is stored. Release 0.6 keeps no order, and drops this white space when it
 * writes the record, where it would keep a field. So the order is also rebuilt after a rollback.
 */
const hasOrder = "\n";

/** For more messages than this, one call that lists the whole chat replaces a call for each. */
const manyMessages = 1000;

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
  readonly #records: RecordCache;
  readonly #chats = new Map<string, Chat>();
  /** The chats that have a record `due`. */
  readonly #due = new Set<string>();
  /** The tables do not make a caller wait for a change, so all calls run in order here. */
  #steps: Promise<unknown> = Promise.resolve();
  /** The changes that do not go through `#records`. */
  #changes: Changes = {};

  private constructor(
    store: Store,
    public revision: string | undefined,
  ) {
    this.#store = store;
    this.#records = new RecordCache(store);
  }

  static async load(store: Store, revision: string | undefined): Promise<Copy> {
    const copy = new Copy(store, revision);
    for (const [, chat] of await store.list(keyOf("due"))) copy.#due.add(chat);
    for (const [, row] of await store.list(keyOf("chat"))) {
      const chat = decodeRow(row) as Chat;
      if (!row.endsWith(hasOrder)) await copy.#buildOrder(chat);
      copy.#chats.set(chat.id, chat);
    }
    return copy;
  }

  readonly tables: Tables = {
    chats: () => this.#step(() => copyOf([...this.#chats.values()])),
    chat: (id) => this.#step(() => copyOf(this.#chats.get(id))),
    message: (chat, id) => this.#step(() => this.#message(chat, id)),
    since: (chat, position, limit) =>
      this.#inChat(chat, async (order) => this.#messages(chat, await order.between(position, chatEnd, limit))),
    count: (chat, from, to) => this.#inChat(chat, async (order) => (await order.between(from, keyAfter(to))).length),
    positionBefore: (chat, position, count) =>
      this.#inChat(chat, async (order) => {
        const entry = (await order.before(keyAfter(position), count + 1))[count];
        return entry ? positionIn(entry) : chatStart;
      }),
    findLast: (chat, test, skip = 0) => this.#inChat(chat, (order) => this.#findLast(order, chat, test, skip)),
    held: () => this.#step(() => this.#dueMessages(({ held }) => held === true)),
    expired: (time) => this.#step(() => this.#dueMessages(({ expiresAt = Infinity }) => expiresAt <= time)),
    nextExpiry: () => this.#step(() => this.#nextExpiry()),
    file: (chat, id) => this.#step(() => this.#file(keyOf("file", chat, id))),

    putChat: (chat) => void this.#step(() => this.#putChat(chat)),
    putMessage: (message) => void this.#inChat(message.chat, (order) => this.#putMessage(order, message)),
    putFile: (chat, id, file) => void this.#step(() => this.#putFile(chat, id, file)),
    deleteMessage: (chat, id) => void this.#inChat(chat, (order) => this.#deleteMessage(order, chat, id)),
    deleteFile: (chat, id) => void this.#step(() => this.#deleteFile(chat, id)),
    clear: (chat) => void this.#inChat(chat, (order) => this.#clear(order, chat)),
  };

  async commit(): Promise<void> {
    await this.#steps;
    const changes = { ...this.#records.takeChanges(), ...this.#changes };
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

  #inChat<T>(chat: string, run: (order: Order) => Promise<T>): Promise<T> {
    return this.#step(() => Order.load(this.#records, chat).then(run));
  }

  /** Each chat is one write, so a start that is interrupted keeps what it has done. */
  async #buildOrder(chat: Chat): Promise<void> {
    const records = await this.#store.list(keyOf("message", chat.id));
    const order = await Order.load(this.#records, chat.id);
    order.replaceAll(records.map(([, row]) => entryOf(decodeRow(row) as Message)));
    await this.#putChat(chat);
    await this.commit();
  }

  #message(chat: string, id: string): Promise<Message | undefined> {
    return this.#records.get(keyOf("message", chat, id)) as Promise<Message | undefined>;
  }

  async #messages(chat: string, entries: Entry[]): Promise<Message[]> {
    const wanted = entries.map((entry) => keyOf("message", chat, idIn(entry)));
    const rows = await (wanted.length > manyMessages
      ? this.#records.getMany(keyOf("message", chat), wanted)
      : Promise.all(wanted.map((key) => this.#records.get(key))));

    // After a rollback, release 0.6 may have deleted a message without writing its chat's record.
    const gone = entries.filter((_, i) => !rows[i]);
    for (const entry of gone) await (await Order.load(this.#records, chat)).delete(entry);
    return rows.filter((row) => row !== undefined) as Message[];
  }

  /** Most searches end at the newest message, so this reads ever more at once. */
  async #findLast(
    order: Order,
    chat: string,
    test: (message: Message) => boolean,
    skip: number,
  ): Promise<Message | undefined> {
    let end = (await order.before(chatEnd, skip)).at(-1)?.key ?? chatEnd;
    for (let count = 1; end !== chatStart; count *= 8) {
      const entries = await order.before(end, count);
      const found = (await this.#messages(chat, entries)).find(test);
      if (found) return found;
      end = entries.at(-1)?.key ?? chatStart;
    }
    return undefined;
  }

  async #dueMessages(test: (entry: Entry) => boolean): Promise<Message[]> {
    const found: Message[][] = [];
    for (const chat of this.#due) {
      const order = await Order.load(this.#records, chat);
      found.push(await this.#messages(chat, await order.filter(test)));
    }
    return found.flat();
  }

  async #nextExpiry(): Promise<number | undefined> {
    const orders = await Promise.all([...this.#due].map((chat) => Order.load(this.#records, chat)));
    return earliestExpiry(orders.map(({ pages }) => ({ expiresAt: earliestExpiry(pages) })));
  }

  async #file(key: string): Promise<Blob | undefined> {
    const text = key in this.#changes ? this.#changes[key] : await get(this.#store, key);
    return text === undefined ? undefined : decodeFile(text);
  }

  /** A transaction saves each chat whose messages it has changed, and does so last. */
  async #putChat(chat: Chat): Promise<void> {
    const { id } = chat;
    const [row, old] = [encodeRow(chat), this.#chats.get(id)];
    if (!old || encodeRow(old) !== row) this.#changes[keyOf("chat", id)] = row + hasOrder;
    this.#chats.set(id, chat);

    const { pages } = await Order.load(this.#records, id);
    const isDue = pages.some(({ held, expiresAt }) => held ?? expiresAt);
    if (isDue !== this.#due.has(id)) this.#changes[keyOf("due", id)] = isDue ? id : undefined;
    if (isDue) this.#due.add(id);
    else this.#due.delete(id);
  }

  async #putMessage(order: Order, message: Message): Promise<void> {
    const old = await this.#message(message.chat, message.id);
    this.#records.set(keyOf("message", message.chat, message.id), message);

    if (old && isSameEntry(entryOf(old), entryOf(message))) return;
    if (old) await order.delete(entryOf(old));
    await order.add(entryOf(message));
  }

  async #deleteMessage(order: Order, chat: string, id: string): Promise<void> {
    const old = await this.#message(chat, id);
    if (old) await order.delete(entryOf(old));
    this.#records.set(keyOf("message", chat, id), undefined);
  }

  async #putFile(chat: string, id: string, file: Blob): Promise<void> {
    this.#changes[keyOf("file", chat, id)] = await encodeFile(file);
  }

  #deleteFile(chat: string, id: string): void {
    this.#changes[keyOf("file", chat, id)] = undefined;
  }

  async #clear(order: Order, chat: string): Promise<void> {
    for (const { id, body } of await this.#messages(chat, await order.filter(() => true))) {
      this.#records.set(keyOf("message", chat, id), undefined);
      if (isFile(body)) this.#deleteFile(chat, id);
    }
    order.replaceAll([]);
  }
}
