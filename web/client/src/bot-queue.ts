// Tracks a bot's messages from their arrival until they are done, and decides which message is next.
// client/bot_queue.go has the same rules.
//
// A message normally remains on the server, unacked. Acks are sent in order, so a failing or slow message would block all others.
// Such a message moves to the store, together with the messages queued behind it.

import { decodeRow, encodeRow } from "./chats/storage/encoding.js";
import { isGroup } from "./ids.js";
import type { Log } from "./log.js";
import { keys, timerRecord, type Store } from "./store.js";
import type { Conversation, GroupTimer, Message } from "./types.js";

const capacity = 64 << 20;
/**
 * Each stored message counts as at least this many bytes, so the queue's capacity also limits the number of messages.
 */
const smallestSize = 4 << 10;
/** The maximum number of timer changes that are stored for each direct chat. */
const timersKept = 16;
const [shortestBackoff, longestBackoff] = [1000, 900_000];
/**
 * A poison message is one for which the handler always fails. The queue cannot tell a poison message from an outage
 * until the handler succeeds for another message. If no other message succeeds, a message counts as poison once it has
 * been failing for this many milliseconds.
 */
const longestHold = 3_600_000;
/**
 * A full queue may drop a message if the handler succeeded for another message at least this many milliseconds after
 * the message first failed.
 */
const poisonRetention = 86_400_000;

interface Saved {
  message: Message;
  /**
   * The ids of the replies already sent. The server may have forgotten these ids by the time of a retry, so the bot
   * stores them to avoid sending duplicates.
   */
  replies: string[];
  /** The time of the first failure. */
  since?: number;
  /** The number of seconds after which the message disappears, or 0. Absent until the timer is known. */
  timer?: number;
}

export interface Task extends Saved {
  /** The task's key in the store. Keys sort in the order of arrival. */
  key: string;
  /** The number of bytes of the queue's capacity that the task uses, or 0 if the task is not stored. */
  size: number;
  arrivedAt: number;
  /** The time of the latest failure since the bot started. */
  failedAt?: number;
  dueAt: number;
  /** The number of times that the handler has been called for this task since the bot started. */
  attempts: number;
  /** The task has left the queue. */
  isDone?: boolean;
  /** The author deleted the message, so it must not be stored. */
  isDeleted?: boolean;
  /** A later message of the conversation has succeeded, so this task no longer blocks others. */
  isPassed?: boolean;
  /** The message itself seems to have caused the last failure, rather than an outage. See `mayPass`. */
  isPoison?: boolean;
  /** A full queue may drop this task. See `poisonRetention`. */
  isExpendable?: boolean;
}

export function nameOf({ id, conversation }: Message): string {
  return `the message ${id} in ${conversation}`;
}

export function hasFailed({ since }: Task): boolean {
  return since !== undefined;
}

function identityOf({ conversation, from, id }: Message): string {
  return `${conversation} ${from.user} ${id}`;
}

/** Reports whether later messages may overtake a task, because the message itself seems to cause the failure, rather than an outage. */
function mayPass({ since = Infinity }: Task, succeededAt: number): boolean {
  return succeededAt > since || Date.now() - since >= longestHold;
}

export class Queue {
  readonly #store: Pick<Store, "list" | "write">;
  readonly #log: Log;
  /** Each conversation's tasks, oldest first. The least recently served conversation comes first. */
  readonly #tasks = new Map<Conversation, Task[]>();
  /** The tasks that are not stored, in the order of arrival. */
  readonly #unstored = new Set<Task>();
  /** The identities of the messages loaded from the store. The server redelivers these messages if they are unacked. */
  readonly #restored = new Set<string>();
  /** The size of each sender's stored messages. */
  readonly #sizes = new Map<string, number>();
  #count = 0;
  size = 0;
  /** When the latest successful attempt started. */
  succeededAt = 0;

  constructor(store: Pick<Store, "list" | "write">, log: Log) {
    this.#store = store;
    this.#log = log;
  }

  /** Makes all stored messages due, because the handler may have been fixed before this start. */
  async load(): Promise<void> {
    for (const [key, value] of await this.#store.list(keys.botTask)) {
      const saved = decodeRow(value) as Saved;
      this.#count = Number(key.slice(keys.botTask.length));
      this.#resize(this.#insert(saved), Math.max(value.length, smallestSize));
      this.#restored.add(identityOf(saved.message));
    }
  }

  /** Returns the message's task, or undefined if the message was loaded from the store and is already done. */
  add(message: Message): Task | undefined {
    const identity = identityOf(message);
    if (this.#restored.has(identity)) return this.#of(message.conversation).find((task) => identityOf(task.message) === identity);
    const head = this.#headOf(message.conversation);
    // Retry soon, because the outage may have ended.
    if (head?.failedAt !== undefined) head.dueAt = head.failedAt + shortestBackoff;
    this.#count++;
    const task = this.#insert({ message, replies: [] });
    this.#unstored.add(task);
    return task;
  }

  /**
   * Returns the next tasks to run: a task that is due and, before it, the failing task that is queued ahead of it, if
   * any. The conversations are served in round-robin order.
   */
  next(mayStart: (first: Task) => boolean): Task[] | undefined {
    for (const [conversation, tasks] of this.#tasks) {
      const head = this.#headOf(conversation);
      const candidates = head && !mayPass(head, this.succeededAt) ? tasks.slice(0, tasks.indexOf(head) + 1) : tasks;
      const now = Date.now();
      const due = candidates.find(({ dueAt }) => dueAt <= now);
      const first = head && due && head.key < due.key ? head : due;
      if (!due || !first || !mayStart(first)) continue;
      this.#tasks.delete(conversation);
      this.#tasks.set(conversation, tasks);
      return [...new Set([first, due])];
    }
    return undefined;
  }

  /** Completes a task. An outage may have ended, so the conversation's queued messages become due. */
  succeed(task: Task, began: number): Promise<void> {
    this.succeededAt = Math.max(this.succeededAt, began);
    for (const other of this.#of(task.message.conversation)) {
      if (other.isPassed || !hasFailed(other)) continue;
      Object.assign(other, other.key < task.key ? { isPassed: true } : { dueAt: 0, isPoison: false, isExpendable: false });
    }
    return this.#remove(task);
  }

  /**
   * Schedules a retry. The delay is half of the time since the task's first failure. `succeededAt` is the value of
   * `this.succeededAt` from before the attempt, so that an outage that ends during the attempt does not make the task
   * count as poison.
   */
  async fail(task: Task, replies: string[], succeededAt: number, timeToLive: number): Promise<void> {
    const isNews = !hasFailed(task) || replies.length > 0;
    const since = (task.since ??= Date.now());
    task.replies = [...task.replies, ...replies];
    task.failedAt = Date.now();
    task.dueAt = task.failedAt + Math.min(Math.max((Date.now() - since) / 2, shortestBackoff), longestBackoff);
    task.isPoison = mayPass(task, succeededAt);
    task.isExpendable = succeededAt - since >= poisonRetention;
    if (task.isDone) return;
    if (Date.now() - since >= timeToLive) await this.#drop(task, "it has been failing for the server's time-to-live");
    else if (isNews && task.size > 0) await this.#write(task);
  }

  /** Stores the messages that would block others, including messages that arrived before `slowBefore`. Calls must not overlap. */
  async save(slowBefore: number): Promise<void> {
    for (const task of this.#unstored) {
      const mustStore = hasFailed(task) || Boolean(this.#headOf(task.message.conversation)?.size) || task.arrivedAt <= slowBefore;
      if (!mustStore) continue;
      if (!(await this.#makeRoom())) return this.#log.error("the retry queue is full, so further messages wait on the server");
      task.timer = await this.#notedTimer(task.message);
      if (task.isDeleted) await this.#remove(task);
      if (task.isDone) continue;
      const size = await this.#write(task);
      this.#unstored.delete(task);
      if (!task.isDone) this.#resize(task, size);
      // isDone or isDeleted may have been set during the write.
      if (task.isDone || task.isDeleted) await this.#remove(task, true);
    }
  }

  /** Handles a message that deletes another message or sets a direct chat's disappearing timer. */
  async apply({ conversation, clock, from, content, replyTo, protection, removedBy }: Message): Promise<void> {
    const isTrusted = protection === undefined || protection === "encrypted";
    if (content.type === "timer" && isTrusted && !isGroup(conversation)) {
      const oldest = (await this.#store.list(`${keys.botTimer}${conversation}/`)).slice(0, 1 - timersKept);
      await this.#store.write({ ...Object.fromEntries(oldest.map(([key]) => [key, undefined])), ...timerRecord(conversation, clock, content.seconds) }, true);
    }
    if (content.type !== "delete") return;

    const isTarget = (target: Message): boolean => (target.content.type === "edit" ? target.replyTo : target.id) === replyTo;
    const isByAuthor = (target: Message): boolean => target.from.user === from.user && (isTrusted || target.protection === protection);
    const isByAdmin = protection === "encrypted" && Boolean(removedBy);
    for (const task of this.#of(conversation).filter(({ message }) => isTarget(message) && (isByAuthor(message) || isByAdmin))) {
      task.isDeleted = true;
      if (task.size > 0) await this.#remove(task);
    }
  }

  /** Looks up the timers of a conversation's stored messages. It calls `ask` if a timer must be fetched from the server. */
  async learnTimers(due: Task[], ask: () => Promise<GroupTimer[] | undefined>): Promise<void> {
    // Look up the timers again. If the bot itself changed the timer, the server's confirmation can arrive after a
    // message to which the new timer applies.
    for (const task of due) if (task.size > 0) await this.#setTimer(task, await this.#notedTimer(task.message));
    const unknown = due[0] ? this.#of(due[0].message.conversation).filter(({ size, timer }) => size > 0 && timer === undefined) : [];
    const timers = unknown.length > 0 && (await ask());
    if (timers) for (const task of unknown) await this.#setTimer(task, timers.findLast(({ clock }) => clock < task.message.clock)?.seconds ?? 0);
  }

  /** Removes the stored messages that have disappeared or whose ttl has expired. `now` is the server's time. */
  async expire(now: number, tasks = [...this.#tasks.values()].flat()): Promise<void> {
    for (const task of tasks) {
      const { message, timer, size } = task;
      const ends = [timer, message.lifetime?.seconds].map((seconds) => (seconds ? message.time + seconds * 1000 : Infinity));
      if (size > 0 && Math.min(message.expires ?? Infinity, ...ends) <= now) await this.#drop(task, "its ttl or timer has ended");
    }
  }

  #of(conversation: Conversation): Task[] {
    return this.#tasks.get(conversation) ?? [];
  }

  /** Returns the task that blocks the conversation's later messages. */
  #headOf(conversation: Conversation): Task | undefined {
    return this.#of(conversation).find(({ isPassed }) => !isPassed);
  }

  #insert(saved: Saved): Task {
    const task = { ...saved, key: keys.botTask + String(this.#count).padStart(16, "0"), size: 0, arrivedAt: Date.now(), dueAt: 0, attempts: 0 };
    const tasks = this.#of(saved.message.conversation);
    tasks.push(task);
    this.#tasks.set(saved.message.conversation, tasks);
    return task;
  }

  /** Writes a task to the store, and returns how many bytes of the queue's capacity the task uses. */
  async #write({ key, message, replies, since, timer }: Task): Promise<number> {
    const value = encodeRow({ message, replies, since, timer });
    await this.#store.write({ [key]: value }, true);
    return Math.max(value.length, smallestSize);
  }

  #drop(task: Task, reason: string): Promise<void> {
    this.#log.error(`${nameOf(task.message)} is dropped, because ${reason}`);
    return this.#remove(task);
  }

  async #remove(task: Task, isStored = task.size > 0): Promise<void> {
    const { conversation } = task.message;
    const tasks = this.#of(conversation);
    if (!task.isDone) tasks.splice(tasks.indexOf(task), 1);
    if (tasks.length === 0) this.#tasks.delete(conversation);
    task.isDone = true;
    this.#unstored.delete(task);
    this.#resize(task, 0);
    if (isStored) await this.#store.write({ [task.key]: undefined }, true);
  }

  #resize(task: Task, size: number): void {
    const { user } = task.message.from;
    const share = (this.#sizes.get(user) ?? 0) + size - task.size;
    if (share > 0) this.#sizes.set(user, share);
    else this.#sizes.delete(user);
    this.size += size - task.size;
    task.size = size;
  }

  /**
   * Drops stored messages until the queue has room, and reports whether it succeeded. If the sender who uses the most
   * space fills at least 10% of the queue and has a poison message, that sender's newest message is dropped, so that a
   * flood evicts no other sender's messages. Otherwise the oldest task with `isExpendable` set is dropped.
   */
  async #makeRoom(): Promise<boolean> {
    while (this.size >= capacity) {
      const largest = Math.max(...this.#sizes.values());
      const stored = [...this.#tasks.values()].flat().filter(({ size }) => size > 0);
      const flood = largest >= capacity / 10 ? stored.filter(({ message }) => this.#sizes.get(message.from.user) === largest) : [];
      const victim = flood.some(({ isPoison }) => isPoison)
        ? flood.reduce((newest, task) => (task.key > newest.key ? task : newest))
        : stored.filter(({ isExpendable }) => isExpendable).sort((a, b) => (a.key < b.key ? -1 : 1))[0];
      if (!victim) return false;
      await this.#drop(victim, "the retry queue is full");
    }
    return true;
  }

  /** Returns the seconds after which a message disappears, if the bot knows them without the server. */
  async #notedTimer({ conversation, clock, content, protection }: Message): Promise<number | undefined> {
    if (["delete", "timer"].includes(content.type)) return 0;
    if (protection === undefined || isGroup(conversation)) return undefined;
    const prefix = `${keys.botTimer}${conversation}/`;
    return Number((await this.#store.list(prefix)).findLast(([key]) => key < prefix + clock)?.[1] ?? 0);
  }

  async #setTimer(task: Task, seconds: number | undefined): Promise<void> {
    if (seconds === undefined) return;
    const isNews = seconds !== (task.timer ?? 0);
    task.timer = seconds;
    if (isNews && !task.isDone) await this.#write(task);
  }
}
