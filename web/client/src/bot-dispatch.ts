// Calls a bot's handler: different conversations run at once, and each conversation's messages run in order.

import { hasFailed, nameOf, type Queue, type Task } from "./bot-queue.js";
import { hasCode, problemOf } from "./errors.js";
import { isGroup } from "./ids.js";
import type { Handler } from "./inbox.js";
import { describe, type Log } from "./log.js";
import { Attempt, type BotMessage, type Sender } from "./reply.js";
import { sleep } from "./timer.js";
import type { ClientEvent, ConnectionState, Conversation, GroupTimer, IncomingEvent, StoredEvent } from "./types.js";

const conversationsAtOnce = 16;
/** The most events that are taken, from the oldest unfinished one on. */
const eventsAhead = 256;
/** If a message is still unfinished after this many milliseconds and blocks other messages, it moves to the store. */
const slowTask = 5000;
const tick = 1000;
/** For a server whose welcome has none. */
const defaultTimeToLive = 30 * 86_400_000;
/** Of a message's later failures, only the 16th, the 32nd and so on are logged. */
const failuresLogged = 8;
/** Unacked messages must not fill the inbox, which would then take no others. */
const mostUnackedBytes = 8 << 20;
export const finishTimeout = 2000;

export interface Served extends Sender {
  readonly state: ConnectionState;
  readonly serverAhead: number | undefined;
  readonly encryption: { readonly enabled: boolean };
  readonly conversations: { timers(conversation: Conversation): Promise<{ timers: GroupTimer[] }> };
  request(method: string, path: string): Promise<unknown>;
}

export interface BotParts {
  client: Served;
  queue: Queue;
  handler: (message: BotMessage) => unknown;
  timeout: number;
  /** Makes the inbox call `offer` again with its pending events. */
  wake: () => void;
  log: Log;
  stop: AbortController;
}

export class Bot implements Handler {
  readonly batch = eventsAhead;
  readonly #parts: BotParts;
  readonly #running = new Map<Conversation, { task: Task; ended: Promise<void> }>();
  readonly #attempts = new Set<Attempt>();
  /**
   * The messages that the inbox has passed to `offer`. If a message is a deletion or a timer change, it becomes `ready`
   * only after it has been applied to the store. `task` is absent if the message is not for the handler.
   */
  readonly #offered = new WeakMap<StoredEvent, { ready: boolean; task?: Task }>();
  /** The conversations that are blocked because the recipient's mailbox is full. */
  readonly #fullMailboxes = new Set<Conversation>();
  /** The tail of the chain of steps that use the store. The steps run one at a time. */
  #steps: Promise<unknown> = Promise.resolve();
  #isSaving = false;
  /** Whether a call of `offer` since the last tick found an unfinished message that blocks the inbox. */
  #isCrowded = false;
  #finishing: Promise<void> | undefined;
  #ended = false;
  /** The number of handler calls that have not returned, including calls that ignore their signal. */
  openCalls = 0;

  constructor(parts: BotParts) {
    this.#parts = parts;
    parts.client.onAny((event) => this.#noteResult(event));
  }

  get busy(): boolean {
    return this.#running.size > 0;
  }

  handle(): void {
    // `offer` has done the work.
  }

  /**
   * A stored message remains unacked until a later message is done, or until so many messages are unacked that they
   * would block the bot. The delay protects a bot whose handler fails for all messages: if the bot is redeployed
   * without its store, the server delivers the messages again. A client that uses encryption lacks this protection,
   * because it has already acked the messages.
   */
  offer(events: StoredEvent[]): StoredEvent | undefined {
    const { client, queue } = this.#parts;
    const isCrowded = events.length >= eventsAhead / 2 || client.encryption.enabled;
    const messages = events.filter((event) => event.type === "message");
    const news = messages.filter((event) => !this.#offered.has(event));
    for (const event of news) this.#accept(event);
    if (news.length > 0) this.#passTurn();

    let unacked: StoredEvent | undefined;
    for (const event of messages) {
      const { ready, task } = this.#offered.get(event) ?? {};
      if (!ready || (task && !task.isDone && task.size === 0)) {
        this.#isCrowded ||= isCrowded;
        return unacked ?? event;
      }
      unacked = task && !task.isDone && !isCrowded && queue.size <= mostUnackedBytes ? (unacked ?? event) : undefined;
    }
    return unacked;
  }

  /** Runs until the bot stops. */
  async keepTime(): Promise<void> {
    const { queue, stop } = this.#parts;
    for (; !stop.signal.aborted; await sleep(tick, stop.signal)) {
      const isInTheWay = this.#isCrowded && this.#running.size < conversationsAtOnce;
      this.#isCrowded = false;
      await this.#inTurn(() => queue.expire(this.#serverTime).then(() => queue.save(isInTheWay ? Date.now() - slowTask : -Infinity)));
      this.#passTurn();
    }
  }

  /** The caller may be a handler, which cannot finish while it waits for the close. */
  closeLater(): boolean {
    if (this.#ended || !this.busy) return false;
    this.#parts.stop.abort();
    return true;
  }

  finish(): Promise<void> {
    return (this.#finishing ??= this.#waitForHandlers());
  }

  async #waitForHandlers(): Promise<void> {
    const done = new AbortController();
    await Promise.race([Promise.all([...this.#running.values()].map(({ ended }) => ended)).then(() => this.#steps), sleep(finishTimeout, done.signal)]);
    done.abort();
    this.#ended = true;
    for (const attempt of this.#attempts) attempt.cancel(new DOMException("the bot has ended", "AbortError"));
    if (this.busy) this.#parts.log.warn(`the bot ends while handlers run in ${[...this.#running.keys()].join(", ")}; their messages will come again`);
  }

  get #serverTime(): number {
    return Date.now() + (this.#parts.client.serverAhead ?? 0);
  }

  #noteResult(event: ClientEvent): void {
    if (event.type === "delayed" && event.error.code === "mailbox_full") this.#fullMailboxes.add(event.conversation);
    if (event.type === "sent" || event.type === "failed") this.#fullMailboxes.delete(event.message.conversation);
    if (event.type === "failed" && ![...this.#attempts].some((attempt) => attempt.awaits(event.message.id))) {
      this.#parts.log.warn(`a message to ${event.message.conversation} was refused: ${describe(event.error)}`);
    }
  }

  #accept(event: IncomingEvent): void {
    const { client, queue, log, wake } = this.#parts;
    const { message } = event;
    const isReadable = message.protection !== "unreadable";
    if (!isReadable) log.warn(`${nameOf(message)} cannot be decrypted; it comes again if its sender repairs it`);
    const offered = { ready: !["delete", "timer"].includes(message.content.type), task: isReadable && message.from.user !== client.user ? queue.add(message) : undefined };
    this.#offered.set(event, offered);
    if (!offered.ready) void this.#inTurn(() => queue.apply(message)).then(() => (offered.ready = true)).then(wake);
  }

  /** Runs a step after the earlier steps. Once the bot has stopped, steps are skipped, because another client may own the store. */
  #inTurn(step: () => Promise<unknown>): Promise<unknown> {
    return (this.#steps = this.#steps.then(() => this.#ended || step()).catch((e: unknown) => this.#parts.log.thrown("the bot's store has failed", e)));
  }

  /**
   * Starts the tasks that are due, stores the tasks that must wait, and wakes the inbox so that it can ack finished
   * messages.
   */
  #passTurn(): void {
    const { queue, stop, wake } = this.#parts;
    while (!stop.signal.aborted && this.#running.size < conversationsAtOnce) {
      const tasks = queue.next((first) => this.#mayStart(first));
      if (!tasks?.[0]) break;
      const { conversation } = tasks[0].message;
      const work = this.#work(conversation, tasks).catch((e: unknown) => this.#parts.log.thrown("the bot's store has failed", e));
      this.#running.set(conversation, { task: tasks[0], ended: work.then(() => this.#running.delete(conversation)).then(() => this.#passTurn()) });
    }
    wake();
    if (this.#isSaving) return;
    this.#isSaving = true;
    const save = (): Promise<void> => {
      this.#isSaving = false;
      return queue.save(-Infinity);
    };
    void this.#inTurn(save).then(wake);
  }

  /**
   * Two kinds of task together may use at most half of the handlers: retries, and messages from a sender who already
   * occupies a handler. The other half remains available for new messages from other senders.
   */
  #mayStart(task: Task): boolean {
    if (this.#running.has(task.message.conversation) || (hasFailed(task) && this.#parts.client.state.status !== "online")) return false;
    const senders = new Set([...this.#running.values()].flatMap(({ task }) => (hasFailed(task) ? [] : task.message.from.user)));
    return this.#running.size - senders.size < conversationsAtOnce / 2 || !(hasFailed(task) || senders.has(task.message.from.user));
  }

  /** Tries the tasks in order, until one succeeds. */
  async #work(conversation: Conversation, tasks: Task[]): Promise<void> {
    const { client, queue, stop } = this.#parts;
    const { succeededAt } = queue;
    await queue.learnTimers(tasks, () => client.conversations.timers(conversation).then(({ timers }) => timers, () => undefined));
    const isMailboxFull = this.#fullMailboxes.has(conversation);
    for (const task of tasks) {
      await queue.expire(this.#serverTime, [task]);
      if (stop.signal.aborted || task.isDone) return;
      const began = Date.now();
      // Skip the handler while the recipient's mailbox is full, because its replies would accumulate in the outbox.
      const replies = isMailboxFull ? [] : await this.#attempt(task);
      if (this.#ended) return;
      if (!replies) return queue.succeed(task, began);
      if (!stop.signal.aborted) await queue.fail(task, replies, succeededAt, client.state.timeToLiveMs ?? defaultTimeToLive);
    }
  }

  async #call(message: BotMessage): Promise<void> {
    this.openCalls++;
    try {
      await this.#parts.handler(message);
    } finally {
      this.openCalls--;
    }
  }

  /** Reports whether a handler has failed with a refusal, in a group that is closed, is gone or no longer has the bot. */
  async #hasLostGroup(conversation: Conversation, failure: unknown): Promise<boolean> {
    const { client } = this.#parts;
    const isGone = (e: unknown): boolean => hasCode(e, "not_found", "permission_denied");
    const isClosed = hasCode(failure, "failed_precondition") && failure.reason === "group_closed";
    if (!isGroup(conversation) || !(isGone(failure) || isClosed)) return false;
    // A proxy without a server may answer every request with 404.
    if (await client.request("GET", "/v1/devices").then(() => false, () => true)) return false;
    return client.request("GET", `/v1/groups/${conversation}`).then((group) => (group as { closed?: boolean }).closed === true, isGone);
  }

  /** Calls the handler once. If the handler fails, logs the failure and returns the ids of the call's new replies. */
  async #attempt(task: Task): Promise<string[] | undefined> {
    const { client, timeout, log, stop } = this.#parts;
    const isQuiet = ++task.attempts > failuresLogged && !Number.isInteger(Math.log2(task.attempts));
    const name = nameOf(task.message);
    const attempt = new Attempt(client, task.message, task.replies);
    this.#attempts.add(attempt);
    try {
      for (const failure of await attempt.run((message) => this.#call(message), timeout)) {
        if (hasCode(failure, "closed") || client.state.status === "closed") return attempt.queued;
        log.thrown(`a reply to ${name} has failed`, failure);
      }
      return undefined;
    } catch (e) {
      if (attempt.refusalIn(e) || (await this.#hasLostGroup(task.message.conversation, e))) {
        return void log.warn(`${name} is dropped, because its reply can never be sent: ${describe(problemOf(attempt.refusalIn(e) ?? e))}`);
      }
      if (!isQuiet && !stop.signal.aborted) log.thrown(`the handler has failed for ${name}, and will be retried (attempt ${task.attempts})`, e);
      return attempt.queued;
    } finally {
      this.#attempts.delete(attempt);
      if (attempt.hasRepeated && !isQuiet) log.warn(`a reply to ${name} is dropped as a duplicate, because an earlier attempt has sent one in its place`);
    }
  }
}
