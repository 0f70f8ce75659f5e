// A bot's messages from their arrival until they are done, and the choice of the next one. client/bot_queue.go has the same rules.
//
// A message normally waits on the server, unacked. The acks go in order, so one that fails or is slow would hold up all others.
// Such a message moves to the store, with those that wait behind it.

import { decodeRow, encodeRow } from "./chats/storage/encoding.js";
import { isGroup } from "./ids.js";
import type { Log } from "./log.js";
import { keys, timerRecord, type Store } from "./store.js";
import type { Conversation, GroupTimer, Message } from "./types.js";

const capacity = 64 << 20;
/** What a stored message counts as at least, which also limits their number. */
const smallestSize = 4 << 10;
/** How many changes of a direct chat's timer stay noted. */
const timersKept = 16;
const [shortestBackoff, longestBackoff] = [1000, 900_000];
/** An outage and a poison message look alike until the handler succeeds for another message. A bot without other traffic takes a message for poison once it has failed for this long. */
const longestHold = 3_600_000;
/** A message that still fails while others succeed this much later may be dropped from a full queue. */
const poisonRetention = 86_400_000;

interface Saved {
  message: Message;
  /** The ids of the replies that are sent. The server forgets an id sooner than the attempts end. */
  replies: string[];
  /** The time of the first failure. */
  since?: number;
  /** The seconds after which the message disappears, or 0. Absent until they are known. */
  timer?: number;
}

export interface Task extends Saved {
  /** In the order of arrival. */
  key: string;
  /** 0 unless it is stored. */
  size: number;
  arrivedAt: number;
  /** The latest failure since the start of the bot. */
  failedAt?: number;
  dueAt: number;
  /** Since the start of the bot. */
  attempts: number;
  /** It has left the queue. */
  isDone?: boolean;
  /** By its author, so it must not be stored. */
  isDeleted?: boolean;
  /** A later message of the conversation has succeeded, so none waits for this one any more. */
  isPassed?: boolean;
  /** `mayPass` held before its last failure. */
  isPoison?: boolean;
  /** See `poisonRetention`. */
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

/** Reports whether a task seems to fail by itself, and not because of an outage. */
function mayPass({ since = Infinity }: Task, succeededAt: number): boolean {
  return succeededAt > since || Date.now() - since >= longestHold;
}

export class Queue {
  readonly #store: Pick<Store, "list" | "write">;
  readonly #log: Log;
  /** Each conversation's tasks, oldest first. The conversation whose last turn is longest ago comes first. */
  readonly #tasks = new Map<Conversation, Task[]>();
  /** The tasks that are not stored, in the order of arrival. */
  readonly #unstored = new Set<Task>();
  /** The identities of what the store had at the start. The server delivers the unacked ones again. */
  readonly #restored = new Set<string>();
  /** The room that each sender fills. */
  readonly #sizes = new Map<string, number>();
  #count = 0;
  size = 0;
  /** The latest start of an attempt that has succeeded. */
  succeededAt = 0;

  constructor(store: Pick<Store, "list" | "write">, log: Log) {
    this.#store = store;
    this.#log = log;
  }

  /** All messages are due at a start, which may bring a repaired handler. */
  async load(): Promise<void> {
    for (const [key, value] of await this.#store.list(keys.botTask)) {
      const saved = decodeRow(value) as Saved;
      this.#count = Number(key.slice(keys.botTask.length));
      this.#resize(this.#insert(saved), Math.max(value.length, smallestSize));
      this.#restored.add(identityOf(saved.message));
    }
  }

  /** Returns the message's task, or nothing if the store had the message and it is done. */
  add(message: Message): Task | undefined {
    const identity = identityOf(message);
    if (this.#restored.has(identity)) return this.#of(message.conversation).find((task) => identityOf(task.message) === identity);
    const head = this.#headOf(message.conversation);
    if (head?.failedAt !== undefined) head.dueAt = head.failedAt + shortestBackoff; // the outage may have ended
    this.#count++;
    const task = this.#insert({ message, replies: [] });
    this.#unstored.add(task);
    return task;
  }

  /** Returns a task that is due, after the failing one behind which it waits, if there is one. The conversations take turns. */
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

  /** An outage may have ended, so the conversation's waiting messages are due. */
  succeed(task: Task, began: number): Promise<void> {
    this.succeededAt = Math.max(this.succeededAt, began);
    for (const other of this.#of(task.message.conversation)) {
      if (other.isPassed || !hasFailed(other)) continue;
      Object.assign(other, other.key < task.key ? { isPassed: true } : { dueAt: 0, isPoison: false, isExpendable: false });
    }
    return this.#remove(task);
  }

  /** Lets a task wait for half as long as it has been failing. `succeededAt` is from before the attempt. */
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

  /** Stores the messages that would hold up others, which include those that have arrived before `slowBefore`. Calls must not overlap. */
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
      if (task.isDone || task.isDeleted) await this.#remove(task, true); // that may have happened during the write
    }
  }

  /** Obeys a deletion, and notes a direct chat's timer. */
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

  /** Learns the timers of a conversation's stored messages. It calls `ask` if only the server knows one. */
  async learnTimers(due: Task[], ask: () => Promise<GroupTimer[] | undefined>): Promise<void> {
    // The answer to the bot's own change of the timer can arrive after a later message.
    for (const task of due) if (task.size > 0) await this.#setTimer(task, await this.#notedTimer(task.message));
    const unknown = due[0] ? this.#of(due[0].message.conversation).filter(({ size, timer }) => size > 0 && timer === undefined) : [];
    const timers = unknown.length > 0 && (await ask());
    if (timers) for (const task of unknown) await this.#setTimer(task, timers.findLast(({ clock }) => clock < task.message.clock)?.seconds ?? 0);
  }

  /** Removes the stored messages that have disappeared by this time of the server, or whose ttl has ended. */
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

  /** Returns the task for which the conversation's later messages wait. */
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

  /** Returns the room that the task takes. */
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

  /** A sender who has a poison message and fills a tenth of the queue loses their newest message, so that a flood pushes out nobody else's. Otherwise the oldest expendable task goes. */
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
