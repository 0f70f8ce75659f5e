// Calls a bot's handler: different conversations run at once, and each conversation's messages run in order.

import { endOf, nameOf, type Aside, type Entry, type Task } from "./bot-aside.js";
import { encryptedProblem, hasCode } from "./errors.js";
import { isGroup } from "./ids.js";
import type { Handler } from "./inbox.js";
import type { Log } from "./log.js";
import { withReply, type BotMessage, type Sender } from "./reply.js";
import { sleep, unref } from "./timer.js";
import type { ConnectionState, Conversation, GroupTimer, IncomingEvent, Message, StoredEvent } from "./types.js";

const conversationsAtOnce = 16;
/** How many of these conversations may work on messages that are set aside. */
const retriesAtOnce = 8;
/** The most events that are taken, from the oldest unfinished one on. */
const eventsAhead = 256;
/** The pauses between a handler's first attempts, which are one more. Slow attempts end after `patience`, because they hold up the acks. */
const pauses = [250, 500];
const patience = 5000;
const tick = 1000;
/** For a server whose welcome has none. */
const defaultTimeToLive = 30 * 86_400_000;
const fewestAttempts = 3;
/** Of a message's later failures, only the 16th, the 32nd and so on are logged. */
const failuresLogged = 8;
/** Unacked messages must not fill the inbox, which would then take no others. */
const mostUnackedBytes = 8 << 20;
const slowHandler = 60_000;
export const finishTimeout = 2000;

export interface Served extends Sender {
  readonly state: ConnectionState;
  readonly serverAhead: number | undefined;
  readonly encryption: { readonly enabled: boolean };
  readonly conversations: { timers(conversation: Conversation): Promise<{ timers: GroupTimer[] }> };
  request(method: string, path: string): Promise<unknown>;
}

/** Reports whether a handler has failed with the refusal of a reply that no later attempt could send. */
async function isFinal(failure: unknown, replies: Promise<Message>[]): Promise<boolean> {
  const isBarred = (e: unknown): boolean => hasCode(e, encryptedProblem.code) && e.reason === encryptedProblem.reason;
  return isBarred(failure) && (await Promise.allSettled(replies)).some((reply) => reply.status === "rejected" && isBarred(reply.reason));
}

export class Bot implements Handler {
  readonly batch = eventsAhead;
  readonly #client: Served;
  readonly #aside: Aside;
  readonly #handler: (message: BotMessage) => unknown;
  readonly #wake: () => void;
  readonly #log: Log;
  readonly #stop: AbortController;
  /** The conversations that work on a new message. In `#retrying` they work on a message that is set aside. */
  readonly #running = new Map<Conversation, Promise<void>>();
  readonly #retrying = new Map<Conversation, Promise<void>>();
  /** The conversations whose message the store has not taken. They go on at the next tick. */
  readonly #stalled = new Set<Conversation>();
  readonly #finished = new WeakSet<StoredEvent>();
  readonly #setAside = new WeakSet<StoredEvent>();
  /** The tasks that wait for room. */
  readonly #tasks = new WeakMap<StoredEvent, Task>();
  /** Each has its own signal, because Node warns of more than ten listeners on one. */
  readonly #pauses = new Set<AbortController>();
  #finishing: Promise<void> | undefined;
  #ended = false;
  /** The number of events in the last offer that had a message. */
  #offered = 0;

  constructor(client: Served, aside: Aside, handler: (message: BotMessage) => unknown, wake: () => void, log: Log, stop: AbortController) {
    this.#client = client;
    this.#aside = aside;
    this.#handler = handler;
    this.#wake = wake;
    this.#log = log;
    this.#stop = stop;
    stop.signal.addEventListener("abort", () => this.#pauses.forEach((pause) => pause.abort()));
  }

  get #mayStart(): boolean {
    return !this.#stop.signal.aborted && this.#running.size + this.#retrying.size < conversationsAtOnce;
  }

  get busy(): boolean {
    return this.#running.size + this.#retrying.size > 0;
  }

  get crowded(): boolean {
    return this.#running.size + this.#retrying.size >= conversationsAtOnce / 2 || (this.busy && this.#offered >= eventsAhead / 2);
  }

  handle(): void {
    // `offer` has done the work.
  }

  /**
   * A message that is set aside stays unacked until a later one is done, or the acks hold up the bot. So a bot whose handler
   * fails for all messages loses none if it is deployed again without its store. An encrypting client has already acked such a message.
   */
  offer(events: StoredEvent[]): StoredEvent | undefined {
    const mustAck = events.length >= eventsAhead / 2 || this.#aside.size > mostUnackedBytes || this.#client.encryption.enabled;
    let oldest: StoredEvent | undefined;
    let unacked: StoredEvent | undefined;
    for (const event of events) {
      if (event.type !== "message" || (event.message.from.user === this.#client.user && !["delete", "timer"].includes(event.message.content.type))) continue;
      if (this.#finished.has(event) || this.#setAside.has(event)) {
        if (!oldest) unacked = !mustAck && this.#setAside.has(event) && this.#aside.has(event.message) ? (unacked ?? event) : undefined;
        continue;
      }
      oldest ??= event;
      this.#offered = events.length;
      const { conversation } = event.message;
      if (!this.#mayStart) break;
      if (!this.#running.has(conversation) && !this.#stalled.has(conversation)) this.#start(this.#running, conversation, () => this.#work(event));
    }
    return unacked ?? oldest;
  }

  /** Runs until the bot stops. */
  async keepRetrying(): Promise<void> {
    for (const { signal } = this.#stop; !signal.aborted; await sleep(tick, signal)) {
      await this.#expire().catch((e: unknown) => this.#log.thrown("the bot's store has failed", e));
      this.#stalled.clear();
      this.#passTurn();
    }
  }

  /** The caller may be a handler, which cannot finish while it waits for the close. */
  closeLater(): boolean {
    if (this.#ended || !this.busy) return false;
    this.#stop.abort();
    return true;
  }

  finish(): Promise<void> {
    return (this.#finishing ??= this.#waitForHandlers());
  }

  async #waitForHandlers(): Promise<void> {
    const done = new AbortController();
    await Promise.race([Promise.all([...this.#running.values(), ...this.#retrying.values()]), sleep(finishTimeout, done.signal)]);
    done.abort();
    this.#ended = true;
    if (this.busy) this.#log.warn(`the bot ends while handlers run in ${[...this.#running.keys(), ...this.#retrying.keys()].join(", ")}; their messages will come again`);
  }

  #start(active: Map<Conversation, Promise<void>>, conversation: Conversation, work: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      await Promise.resolve(); // the handler must find its conversation among the active ones
      await work().catch((e: unknown) => {
        this.#log.thrown("the bot's store has failed", e);
        this.#stalled.add(conversation);
      });
      active.delete(conversation);
      this.#passTurn();
    };
    active.set(conversation, run());
  }

  /** Gives the free places to messages that are set aside, and then to new ones. */
  #passTurn(): void {
    while (this.#mayStart && this.#retrying.size < retriesAtOnce && this.#client.state.status === "online") {
      const entry = this.#aside.next((conversation) => this.#running.has(conversation) || this.#retrying.has(conversation));
      if (!entry) break;
      this.#start(this.#retrying, entry.message.conversation, () => this.#retryInOrder(entry));
    }
    this.#wake();
  }

  /** Leaves the event unfinished if the run ends, or if there is no room to set the message aside. */
  async #work(event: IncomingEvent): Promise<void> {
    const { message } = event;
    const { conversation } = message;
    if (this.#aside.wasRestored(message)) return void this.#setAside.add(event);
    if (message.protection === "unreadable") {
      this.#log.warn(`${nameOf(message)} cannot be decrypted; it comes again if its sender repairs it`);
      return void this.#finished.add(event);
    }
    await this.#aside.apply(message);

    const task = this.#tasks.get(event) ?? { message, replies: [] };
    const mustWait = this.#retrying.has(conversation) || this.#aside.headOf(conversation) !== undefined;
    if (message.from.user === this.#client.user || (!mustWait && (await this.#tryAtOnce(task)))) return void this.#finished.add(event);
    if (this.#stop.signal.aborted) return;

    if (await this.#aside.add(task, mustWait ? 0 : tick)) {
      this.#setAside.add(event);
      if (!mustWait) this.#log.error(`${nameOf(message)} is set aside, and is tried again until it expires`);
    } else {
      this.#tasks.set(event, task);
      this.#stalled.add(conversation);
      this.#log.error("the bot has no room to set aside more messages, so they wait on the server");
    }
  }

  async #tryAtOnce(task: Task): Promise<boolean> {
    const began = performance.now();
    for (let attempt = 0; !this.#stop.signal.aborted; attempt++) {
      if (await this.#attempt(task, [])) return true;
      const pause = pauses[attempt];
      if (!pause || performance.now() - began > patience) break;
      await this.#pause(pause);
    }
    return false;
  }

  /** Resolves after the time, or at the end of the run. */
  async #pause(ms: number): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const pause = new AbortController();
    this.#pauses.add(pause);
    await sleep(ms, pause.signal);
    this.#pauses.delete(pause);
  }

  /** A message passes an earlier one only if the earlier one has just failed again. So the order outlasts an outage. */
  async #retryInOrder(entry: Entry): Promise<void> {
    const head = this.#aside.headOf(entry.message.conversation);
    if (head && head.key < entry.key && (await this.#retry(head))) return;
    await this.#retry(entry);
  }

  /** Returns false if the handler has failed. */
  async #retry(entry: Entry): Promise<boolean> {
    const { message } = entry;
    const [timer, replies] = [entry.timer, [...entry.replies]];
    // The answer to the bot's own change of the timer can arrive after a later message.
    entry.timer = (await this.#aside.notedTimer(message)) ?? timer ?? (await this.#timerOf(message));
    if (endOf(entry) < Infinity) await this.#expire();
    if (this.#stop.signal.aborted || !this.#aside.has(message)) return true;

    const isHandled = await this.#attempt(entry, replies);
    if (this.#ended) return isHandled; // the store may be another client's by now
    if (isHandled) return this.#aside.succeeded(entry).then(() => true);

    this.#aside.postpone(entry);
    if (this.#isTooOld(entry) && !(await this.#isAway(message.conversation))) {
      this.#log.error(`${nameOf(message)} is dropped, because its handler has failed for the server's time-to-live`);
      await this.#aside.remove([entry]);
    } else if (entry.replies.length > replies.length || (entry.timer ?? 0) !== (timer ?? 0)) {
      await this.#aside.save(entry);
    }
    return false;
  }

  /** Reports whether a message has waited for as long as the server lets one wait. A bot that has just started first makes some attempts. */
  #isTooOld({ since, attempts = 0 }: Entry): boolean {
    const { status, timeToLiveMs = defaultTimeToLive } = this.#client.state;
    return status === "online" && attempts >= fewestAttempts && Date.now() - since >= timeToLiveMs;
  }

  #expire(): Promise<void> {
    return this.#aside.expire(Date.now() + (this.#client.serverAhead ?? 0));
  }

  /** Returns nothing if the server does not answer. */
  async #timerOf({ conversation, clock }: Message): Promise<number | undefined> {
    const answer = await this.#client.conversations.timers(conversation).catch(() => undefined);
    return answer && (answer.timers.findLast((timer) => timer.clock < clock)?.seconds ?? 0);
  }

  /** Asks the shards of the bot and of a conversation whether they are available. */
  async #isAway(conversation: Conversation): Promise<boolean> {
    for (const path of ["/v1/devices", `/v1/${isGroup(conversation) ? "groups" : "users"}/${encodeURIComponent(conversation)}`]) {
      if (await this.#client.request("GET", path).then(() => false, (e: unknown) => hasCode(e, "network", "unavailable"))) return true;
    }
    return this.#stop.signal.aborted;
  }

  /** Reports whether a handler has failed with a refusal, in a group that is closed, is gone or no longer has the bot. */
  async #isShutOut(conversation: Conversation, failure: unknown): Promise<boolean> {
    const isGone = (e: unknown): boolean => hasCode(e, "not_found", "permission_denied");
    const isClosed = hasCode(failure, "failed_precondition") && failure.reason === "group_closed";
    if (!isGroup(conversation) || !(isGone(failure) || isClosed)) return false;
    // A proxy without a server may answer every request with 404.
    if (await this.#client.request("GET", "/v1/devices").then(() => false, () => true)) return false;
    return this.#client.request("GET", `/v1/groups/${conversation}`).then((group) => (group as { closed?: boolean }).closed === true, isGone);
  }

  /** Calls the handler once, and logs a failure. It also waits for the replies that the handler has not awaited, so that none is lost behind the ack. */
  async #attempt(task: Task, leftOut: string[]): Promise<boolean> {
    const { message, replies: sentIds } = task;
    task.attempts = (task.attempts ?? 0) + 1;
    const isQuiet = task.attempts > failuresLogged && !Number.isInteger(Math.log2(task.attempts));
    const name = nameOf(message);
    const replies: Promise<Message>[] = [];
    const slow = setTimeout(() => this.#log.warn(`the handler of ${name} has run for a minute, and holds up later messages`), slowHandler);
    unref(slow);
    let isHandled = true;
    try {
      await this.#handler(withReply(this.#client, message, replies, leftOut));
      this.#aside.succeededAt = Date.now();
    } catch (e) {
      isHandled = await isFinal(e, replies);
      if (isHandled) this.#log.error(`${name} is dropped, because the chat is encrypted and the bot cannot encrypt its reply; turn on encryption, or allow plaintext`);
      else if (await this.#isShutOut(message.conversation, e)) {
        this.#log.warn(`${name} is dropped, because the group is closed or deleted, or the bot is no longer a member`);
        clearTimeout(slow);
        return true;
      } else if (!isQuiet && !this.#stop.signal.aborted) this.#log.thrown(`the handler has failed for ${name}`, e);
    }

    for (const reply of await Promise.allSettled(replies)) {
      if (reply.status === "rejected") {
        if (hasCode(reply.reason, "closed") || this.#client.state.status === "closed") isHandled = false;
        if (isHandled) this.#log.thrown(`a reply to ${name} has failed`, reply.reason);
      } else if (sentIds.includes(reply.value.id)) {
        if (!isQuiet) this.#log.warn(`a reply to ${name} is dropped as a duplicate, because an earlier attempt has sent one in its place`);
      } else {
        sentIds.push(reply.value.id);
      }
    }
    clearTimeout(slow);
    return isHandled;
  }
}
