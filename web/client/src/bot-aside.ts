// The messages that a bot has set aside, because its handler keeps failing. They wait in the store, so that other messages can go on.

import { decodeRow, encodeRow } from "./chats/storage/encoding.js";
import { isGroup } from "./ids.js";
import type { Log } from "./log.js";
import { keys, timerRecord, type Store } from "./store.js";
import type { Conversation, Message } from "./types.js";

const capacity = 64 << 20;
/** What a message counts as at least, which also limits their number. */
const smallestSize = 4 << 10;
/** How many changes of a direct chat's timer stay noted. */
const timersKept = 16;
const [shortestPause, shortestPauseBehind, longestPause] = [1000, 10_000, 900_000];

/** A message with what its attempts so far have left behind. */
export interface Task {
  message: Message;
  /** The ids of the replies that are sent. The server forgets an id sooner than the attempts end. */
  replies: string[];
}

interface Saved extends Task {
  since: number;
  /** The seconds after which the message disappears, or 0. Absent until they are known. */
  timer?: number;
}

export interface Entry extends Saved {
  key: string;
  size: number;
  dueAt: number;
  /** Since the start of the bot. */
  failures: number;
  /** Set once a later message of the conversation has succeeded. No message waits for the failing message any more. */
  passed?: boolean;
}

export function nameOf({ id, conversation }: Message): string {
  return `the message ${id} in ${conversation}`;
}

function identityOf({ conversation, from, id }: Message): string {
  return `${conversation} ${from.user} ${id}`;
}

function isEncryptedDirect({ conversation, protection }: Message): boolean {
  return protection !== undefined && !isGroup(conversation);
}

function sizeOf(entries: Entry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}

export class Aside {
  readonly #store: Store;
  readonly #log: Log;
  /** Each conversation's entries, oldest first. The conversation whose last turn is longest ago comes first. */
  readonly #entries = new Map<Conversation, Entry[]>();
  /** The messages that were in the store at the start. The server delivers the unacked ones again. */
  readonly #restored = new Set<string>();
  #size = 0;
  #count = 0;

  constructor(store: Store, log: Log) {
    this.#store = store;
    this.#log = log;
  }

  /** All messages are due at a start, which may bring a repaired handler. */
  async load(): Promise<void> {
    for (const [key, value] of await this.#store.list(keys.aside)) {
      const saved = decodeRow(value) as Saved;
      this.#insert({ ...saved, key, size: Math.max(value.length, smallestSize), dueAt: 0, failures: 0 });
      this.#restored.add(identityOf(saved.message));
      this.#count = Number(key.slice(keys.aside.length));
    }
  }

  get size(): number {
    return this.#size;
  }

  wasRestored(message: Message): boolean {
    return this.#restored.has(identityOf(message));
  }

  has(message: Message): boolean {
    return this.#of(message.conversation).some((entry) => entry.message.id === message.id && entry.message.from.user === message.from.user);
  }

  /** The entry for which the conversation's later messages wait. */
  headOf(conversation: Conversation): Entry | undefined {
    return this.#of(conversation).find(({ passed }) => !passed);
  }

  /** Returns false if there is no room. A conversation that fills a tenth of the room loses its oldest message instead, so that one user cannot stop the bot. */
  async add(task: Task, pause: number): Promise<boolean> {
    while (this.#size >= capacity) {
      const largest = [...this.#entries.values()].reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a));
      const [oldest] = largest;
      if (!oldest || sizeOf(largest) < capacity / 10) return false;
      this.#log.error(`${nameOf(oldest.message)} is dropped, because too many messages of its conversation are set aside`);
      await this.remove([oldest]);
    }

    const timer = (await this.notedTimer(task.message)) ?? (isEncryptedDirect(task.message) ? 0 : undefined);
    const key = keys.aside + String(++this.#count).padStart(16, "0");
    const saved = { ...task, since: Date.now(), timer };
    const value = encodeRow(saved);
    await this.#store.write({ [key]: value }, true);
    this.#insert({ ...saved, key, size: Math.max(value.length, smallestSize), dueAt: Date.now() + pause, failures: 0 });
    return true;
  }

  /** Stores the replies and the timer of an entry, unless the entry is gone. */
  async save({ key, message, replies, since, timer }: Entry): Promise<void> {
    if (this.has(message)) await this.#store.write({ [key]: encodeRow({ message, replies, since, timer }) }, true);
  }

  /** Returns the seconds after which a message disappears, if the bot knows them without the server. */
  async notedTimer(message: Message): Promise<number | undefined> {
    if (["delete", "timer"].includes(message.content.type)) return 0;
    if (!isEncryptedDirect(message)) return undefined;
    const prefix = `${keys.botTimer}${message.conversation}/`;
    const change = (await this.#store.list(prefix)).findLast(([key]) => key < prefix + message.clock);
    return change && Number(change[1]);
  }

  /** Obeys a deletion, and notes a direct chat's timer. */
  async apply({ conversation, clock, from, content, replyTo, protection, removedBy }: Message): Promise<void> {
    const isTrusted = protection === undefined || protection === "encrypted";
    if (content.type === "timer" && isTrusted && !isGroup(conversation)) {
      const oldest = (await this.#store.list(`${keys.botTimer}${conversation}/`)).slice(0, 1 - timersKept);
      await this.#store.write({ ...Object.fromEntries(oldest.map(([key]) => [key, undefined])), ...timerRecord(conversation, clock, content.seconds) }, true);
    }
    if (content.type !== "delete") return;

    const mayDelete = (target: Message): boolean => (target.from.user === from.user && (isTrusted || target.protection === protection)) || (protection === "encrypted" && Boolean(removedBy));
    await this.remove(this.#of(conversation).filter(({ message }) => (message.content.type === "edit" ? message.replyTo : message.id) === replyTo && mayDelete(message)));
  }

  /** Removes the messages that have disappeared by this time of the server. */
  expire(now: number): Promise<void> {
    return this.remove([...this.#entries.values()].flat().filter(({ message, timer }) => timer && message.time + timer * 1000 <= now));
  }

  /** Returns the next entry that is due. The conversations take turns. */
  next(isBusy: (conversation: Conversation) => boolean): Entry | undefined {
    const now = Date.now();
    for (const [conversation, entries] of this.#entries) {
      const due = isBusy(conversation) ? undefined : entries.find(({ dueAt }) => dueAt <= now);
      if (!due) continue;
      this.#entries.delete(conversation);
      this.#entries.set(conversation, entries);
      return due;
    }
    return undefined;
  }

  /** The pause is half the time that the message has waited so far. */
  postpone(entry: Entry): void {
    const shortest = entry === this.headOf(entry.message.conversation) ? shortestPause : shortestPauseBehind;
    entry.dueAt = Date.now() + Math.min(Math.max((Date.now() - entry.since) / 2, shortest), longestPause);
    entry.failures++;
  }

  /** An outage may have ended, so the conversation's waiting messages are due. */
  succeeded(entry: Entry): Promise<void> {
    for (const other of this.#of(entry.message.conversation)) {
      if (!other.passed) Object.assign(other, { dueAt: 0, passed: other.key < entry.key });
    }
    return this.remove([entry]);
  }

  async remove(entries: Entry[]): Promise<void> {
    for (const entry of entries) {
      const { conversation } = entry.message;
      const others = this.#of(conversation);
      if (others.includes(entry)) this.#size -= sizeOf(others.splice(others.indexOf(entry), 1));
      if (others.length === 0) this.#entries.delete(conversation);
    }
    if (entries.length > 0) await this.#store.write(Object.fromEntries(entries.map(({ key }) => [key, undefined])), true);
  }

  #of(conversation: Conversation): Entry[] {
    return this.#entries.get(conversation) ?? [];
  }

  #insert(entry: Entry): void {
    const entries = this.#of(entry.message.conversation);
    entries.push(entry);
    this.#entries.set(entry.message.conversation, entries);
    this.#size += entry.size;
  }
}
