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
/**
 * Tells a bad message from an outage. A message fails alone if it still fails after the handler has succeeded for another message,
 * at least this long after the first failure.
 */
const trial = 86_400_000;

/** A message with what its attempts so far have left behind. */
export interface Task {
  message: Message;
  /** The ids of the replies that are sent. The server forgets an id sooner than the attempts end. */
  replies: string[];
  /** How often the handler has failed since the bot started. The store does not have this number. */
  attempts?: number;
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
  /** See `trial`. */
  failsAlone?: boolean;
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

/** Returns when a message disappears or its sender's ttl ends. */
export function endOf({ message, timer }: Entry): number {
  return Math.min(message.expires ?? Infinity, timer ? message.time + timer * 1000 : Infinity);
}

export class Aside {
  readonly #store: Store;
  readonly #log: Log;
  /** Each conversation's entries, oldest first. The conversation whose last turn is longest ago comes first. */
  readonly #entries = new Map<Conversation, Entry[]>();
  /** The messages that were in the store at the start. The server delivers the unacked ones again. */
  readonly #restored = new Set<string>();
  /** The room that each sender fills. */
  readonly #sizes = new Map<string, number>();
  #size = 0;
  #count = 0;
  /** The handler's last success. */
  succeededAt = 0;

  constructor(store: Store, log: Log) {
    this.#store = store;
    this.#log = log;
  }

  /** All messages are due at a start, which may bring a repaired handler. */
  async load(): Promise<void> {
    for (const [key, value] of await this.#store.list(keys.aside)) {
      const saved = decodeRow(value) as Saved;
      this.#insert({ ...saved, key, size: Math.max(value.length, smallestSize), dueAt: 0 });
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

  /** Returns false if there is no room. */
  async add({ attempts, ...task }: Task, pause: number): Promise<boolean> {
    while (this.#size >= capacity) {
      const spare = this.#spare();
      if (!spare) return false;
      this.#log.error(`${nameOf(spare.message)} is dropped, because too many messages are set aside`);
      await this.remove([spare]);
    }

    const timer = (await this.notedTimer(task.message)) ?? (isEncryptedDirect(task.message) ? 0 : undefined);
    const key = keys.aside + String(++this.#count).padStart(16, "0");
    const saved = { ...task, since: Date.now(), timer };
    const value = encodeRow(saved);
    await this.#store.write({ [key]: value }, true);
    this.#insert({ ...saved, key, size: Math.max(value.length, smallestSize), dueAt: Date.now() + pause, attempts });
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

  /** Removes the messages that have disappeared by this time of the server, or whose ttl has ended. */
  expire(now: number): Promise<void> {
    const expired = [...this.#entries.values()].flat().filter((entry) => endOf(entry) <= now);
    for (const { message } of expired) this.#log.warn(`${nameOf(message)} is dropped, because its ttl or timer has ended`);
    return this.remove(expired);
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
    entry.failsAlone ||= this.succeededAt - entry.since >= trial;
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
      if (!others.includes(entry)) continue;
      others.splice(others.indexOf(entry), 1);
      this.#resize(entry, -entry.size);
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
    this.#resize(entry, entry.size);
  }

  #resize({ message: { from } }: Entry, by: number): void {
    const size = (this.#sizes.get(from.user) ?? 0) + by;
    this.#size += by;
    if (size > 0) this.#sizes.set(from.user, size);
    else this.#sizes.delete(from.user);
  }

  /**
   * Returns the entry that makes way for a new entry. If the largest sender fills a tenth of the room, that sender's oldest entry goes, so that
   * one user cannot stop the bot. Otherwise the oldest entry that fails alone goes, so that bad messages do not stop the bot as they add up.
   */
  #spare(): Entry | undefined {
    const largest = Math.max(...this.#sizes.values());
    const isSpare = ({ message, failsAlone }: Entry): unknown => (largest >= capacity / 10 ? this.#sizes.get(message.from.user) === largest : failsAlone);
    const spares = [...this.#entries.values()].flatMap((entries) => entries.find(isSpare) ?? []);
    return spares.reduce<Entry | undefined>((oldest, entry) => (oldest && oldest.key < entry.key ? oldest : entry), undefined);
  }
}
