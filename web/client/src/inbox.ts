import type { Cipher } from "./cipher.js";
import { eventOf } from "./envelopes.js";
import { problemOf } from "./errors.js";
import type { Lease } from "./lease.js";
import type { PlaintextGuard } from "./plaintext.js";
import type { Incoming } from "./machine.js";
import { Marks, type Place } from "./marks.js";
import type { Session } from "./socket.js";
import { keys, type Changes } from "./store.js";
import { backoff, sleep, Timer } from "./timer.js";
import type { ClientEvent, StoredEvent } from "./types.js";

const seenKept = 256;
const ackDelay = 20;
const longestHold = 90_000;
const decryptedAtOnce = 256;
const closeTimeout = 2000;
/** Beyond these the inbox leaves entries on the server, and fetches them once it is empty. */
const mostItems = 32_768;
const mostBytes = 32 << 20;

/** What the parts of the connected tab share. */
export interface Context {
  /** Undefined while the client is not online. */
  readonly session: Session | undefined;
  /** Undefined while encryption is off. */
  readonly cipher: Cipher | undefined;
  /** Applies while encryption is off. Undefined with `allowPlaintext`. */
  readonly guard: PlaintextGuard | undefined;
  readonly lease: Lease;
  /** True while the handler's sends have taken the outbox over its limit. */
  readonly overdrawn: () => boolean;
  /** Tells the listeners of all tabs. */
  publish(event: ClientEvent): void;
  /** A failure stops the client. The promise then resolves to false. */
  write(changes: Changes, durable: boolean): Promise<boolean>;
}

export interface Handler {
  handle(events: StoredEvent[]): unknown;
  /** The most events in one call. */
  batch: number;
  /** Set for a bot, which works on several events at once. It starts those that it can, and returns the oldest that is not finished. */
  offer?(events: StoredEvent[]): StoredEvent | undefined;
  /** Whether a bot is at work. */
  readonly busy?: boolean;
  /** Waits a moment for the events that a bot has started. */
  finish?(): Promise<void>;
  /** Returns true if a bot is at work. Its run then ends, and closes the client. */
  closeLater?(): boolean;
}

export interface Item {
  /** Absent for a duplicate or a marker, which the handler does not see. */
  event?: StoredEvent;
  size?: number;
  /** Set for what the cipher takes in place of the handler. */
  incoming?: () => Incoming;
  /** Set for an entry of a channel, which bypasses the cipher. */
  channel?: string;
  /** Runs once the handler has taken the item. It may add to what the store is told. */
  taken?: (changes: Changes) => void;
}

/** Passes events to the handler once and in order, and acks the mailbox entries that it has taken. */
export class Inbox {
  handler: Handler | undefined;
  /** The last seq that the handler has taken. */
  cursor = 0;
  readonly #context: Context;
  readonly #refetch: () => void;
  readonly #stopping = new AbortController();
  readonly #ackTimer = new Timer();

  #items: Item[] = [];
  #bytes = 0;
  #running: Promise<void> | undefined;
  /** Whether `run` was called during the current round. */
  #woken = false;
  /** The cipher's first events, which a bot has been offered. */
  readonly #offered: StoredEvent[] = [];
  #abandoned = false;
  /** The highest seq that has entered the items. */
  #received = 0;
  /** Counts the rewinds. An entry from before one does not move the cursor. */
  #era = 0;
  /** The keys of the latest entries, oldest first. */
  readonly #seen = new Set<string>();
  #seenCount = 0;
  readonly #marks = new Marks();

  // Of the current connection.
  #delivered = 0;
  #acked = 0;
  #overflowed = false;

  /** `refetch` must start a new connection. */
  constructor(context: Context, refetch: () => void) {
    this.#context = context;
    this.#refetch = refetch;
  }

  load(records: [string, string][]): void {
    this.cursor = this.#received = Number(records.find(([key]) => key === keys.cursor)?.[1] ?? 0);
    this.#marks.load(records);
    const seen = records.filter(([key]) => key.startsWith(keys.seen)).map(([, value]) => JSON.parse(value) as [number, string]);
    for (const [count, key] of seen.sort((a, b) => a[0] - b[0])) {
      this.#seen.add(key);
      this.#seenCount = count;
    }
  }

  /** Starts a connection, and returns the seq for its hello. */
  begin(): number {
    this.#overflowed = false;
    return (this.#delivered = this.#acked = this.cursor);
  }

  /** Starts over, because the server was restored and is behind the cursor. The keys still hide repeats. */
  rewind(): void {
    this.#era++;
    this.cursor = this.#received = 0;
    void this.#context.write({ ...this.#marks.clear(), [keys.cursor]: "0" }, true);
  }

  /** Reports whether an entry may be added. Once false, it stays so for this connection. */
  hasRoom(): boolean {
    this.#overflowed ||= this.#items.length >= mostItems || this.#bytes >= mostBytes;
    return !this.#overflowed;
  }

  /** Adds a mailbox entry. The key identifies it if it comes again under another seq. */
  entry(seq: number, { event, size, incoming }: Omit<Item, "taken">, key?: string): void {
    if (!this.hasRoom()) return;
    this.#delivered = Math.max(this.#delivered, seq);
    if (seq <= this.#received) return this.#ackSoon(); // an earlier connection delivered it
    this.#received = seq;
    const era = this.#era;
    const marks = this.#marks.reconcile(seq, event);
    const repeated = !marks || (key !== undefined && this.#seen.has(key));
    const record = key === undefined || repeated ? {} : this.#remember(key);
    this.add({
      ...(!repeated && { event, incoming }),
      size,
      taken: (changes) => {
        if (era === this.#era) Object.assign(changes, marks, { [keys.cursor]: String(seq) });
        Object.assign(changes, record);
      },
    });
  }

  /** See `Marks.noteOwn`. */
  noteOwn(conversation: string, place: Place): void {
    void this.#context.write(this.#marks.noteOwn(this.#received, conversation, place), false);
  }

  /** See `Marks.undoneBy`. */
  undoneBy(event: StoredEvent): string | undefined {
    return this.#marks.undoneBy(event);
  }

  #remember(key: string): Changes {
    this.#seen.add(key);
    for (const oldest of this.#seen) {
      if (this.#seen.size <= seenKept) break;
      this.#seen.delete(oldest);
    }
    const count = ++this.#seenCount;
    return { [keys.seen + String(count % seenKept)]: JSON.stringify([count, key]) };
  }

  add(item: Item): void {
    this.#items.push(item);
    this.#bytes += item.size ?? 0;
    this.run();
  }

  /** Works through the items, unless that is under way. */
  run(): void {
    this.#woken = true;
    this.#running ??= this.#drain();
  }

  async #drain(): Promise<void> {
    await Promise.resolve(); // the other frames of this WebSocket message join the batch
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted; ) {
      const { cipher } = this.#context;
      if (cipher?.stopped) break; // it may have failed to store entries, which the cursor must not pass
      try {
        this.#woken = false;
        if (!(await this.#round()) && !this.#woken) break;
        failures = 0;
      } catch (e) {
        if (cipher?.stopped) break;
        this.#context.publish({ type: "error", error: { ...problemOf(e), code: "handler" } });
        await sleep(backoff(failures++), signal);
      }
    }
    this.#running = undefined;
    if (this.#overflowed && this.#items.length === 0 && !signal.aborted) this.#refetch();
  }

  /** Takes the next step, and returns false if there is none. */
  async #round(): Promise<boolean> {
    const { handler } = this;
    const { cipher } = this.#context;
    if (handler && this.#context.overdrawn()) return this.#handleResults(handler);
    if (cipher?.ready && handler) {
      if (!handler.offer) return this.#handleDecrypted(cipher, handler);
      if (await this.#offerDecrypted(cipher, handler)) return true;
      if (this.#offered.length > handler.batch / 2) return false; // further entries stay on the server
    }

    const first = this.#items[0];
    if (!first || (first.event && !handler)) return false;
    return cipher && first.incoming ? this.#decrypt(cipher) : this.#handleItems(handler?.batch ?? 1);
  }

  /** Lets the results of sends pass the other events, which wait until the outbox has room again. */
  async #handleResults(handler: Handler): Promise<boolean> {
    const isResult = ({ event }: Item): boolean => event?.type === "sent" || event?.type === "failed";
    if (!this.#leading(1, isResult).length) this.#items = [...this.#items.filter(isResult), ...this.#items.filter((item) => !isResult(item))];
    const count = this.#leading(handler.batch, isResult).length;
    return count > 0 && this.#handleItems(count);
  }

  /** Returns up to `count` items, as far as they pass the test. */
  #leading(count: number, test: (item: Item) => unknown): Item[] {
    const items = this.#items.slice(0, count);
    const end = items.findIndex((item) => !test(item));
    return end < 0 ? items : items.slice(0, end);
  }

  /** Removes the first items, and returns what the store must be told. */
  #take(count: number): Changes {
    const changes: Changes = {};
    for (const item of this.#items.splice(0, count)) {
      this.#bytes -= item.size ?? 0;
      item.taken?.(changes);
    }
    return changes;
  }

  /** Passes entries to the cipher. They are acked only once it has stored them, in one write with the cursor. */
  async #decrypt(cipher: Cipher): Promise<true> {
    const entries = this.#leading(decryptedAtOnce, (item) => item.incoming).flatMap((item) => item.incoming?.() ?? []);
    const era = this.#era;
    let taken: Changes = {};
    await cipher.run({ op: "receive", entries }, { changes: (count) => (taken = this.#take(count)) });
    if (era === this.#era) this.cursor = Number(taken[keys.cursor] ?? this.cursor);
    this.#ackSoon();
    return true;
  }

  async #handleDecrypted(cipher: Cipher, handler: Handler): Promise<true> {
    const events = (await cipher.run({ op: "peek", count: handler.batch })).map(eventOf);
    if (events.length === 0 || (await this.#context.lease.isLost?.()) || this.#stopping.signal.aborted) return true;
    await handler.handle(events);
    await this.#takeDecrypted(cipher, events);
    return true;
  }

  /** Returns whether the bot had finished any. A peek copies every event, so the next one waits until half of them are gone. */
  async #offerDecrypted(cipher: Cipher, bot: Handler): Promise<boolean> {
    const offered = this.#offered;
    if (offered.length <= bot.batch / 2) offered.push(...(await cipher.run({ op: "peek", count: bot.batch })).slice(offered.length).map(eventOf));
    const unfinished = bot.offer?.(offered);
    const finished = offered.splice(0, unfinished ? offered.indexOf(unfinished) : offered.length);
    if (finished.length > 0) await this.#takeDecrypted(cipher, finished);
    return finished.length > 0;
  }

  async #takeDecrypted(cipher: Cipher, events: StoredEvent[]): Promise<void> {
    if (this.#abandoned) return;
    await cipher.run({ op: "take", count: events.length });
    for (const event of events) this.#context.publish(event);
  }

  /** A server that calls an encrypted group a channel could otherwise post a timer to it. Each item is checked once. */
  async #dropForgedPosts(cipher: Cipher, items: Item[]): Promise<void> {
    for (const group of new Set(items.flatMap((item) => item.channel ?? []))) {
      const forged = await cipher.run({ op: "isEncrypted", conversation: { group } });
      for (const item of items.filter(({ channel }) => channel === group)) {
        item.channel = undefined;
        if (forged) item.event = undefined;
      }
    }
  }

  /** Returns whether the handler has taken any. */
  async #handleItems(count: number): Promise<boolean> {
    const { handler } = this;
    const { cipher, lease } = this.#context;
    // A tab that wakes finds entries on its socket that another tab has handled since.
    if (lease.isLost && ((await lease.isLost()) || this.#stopping.signal.aborted)) return false;
    let batch = this.#leading(count, (item) => !(cipher && item.incoming));
    if (cipher) await this.#dropForgedPosts(cipher, batch);
    const unfinished = handler?.offer?.(batch.flatMap((item) => item.event ?? []));
    if (unfinished) batch = this.#leading(count, (item) => item.event !== unfinished);

    const events = batch.flatMap((item) => item.event ?? []);
    if (events.length > 0) await handler?.handle(events);
    if (this.#abandoned || batch.length === 0) return false;
    const changes = this.#take(batch.length);
    this.cursor = Number(changes[keys.cursor] ?? this.cursor);
    // The write starts first, so that a tab that opens too late for the events reads their result.
    const written = Object.keys(changes).length > 0 && this.#context.write(changes, false);
    for (const event of events) this.#context.publish(event);
    if (await written) this.#ackSoon();
    return true;
  }

  /** The hold ends by itself, because the tab that logs out may be closed meanwhile. */
  holdAcks(on: boolean): void {
    this.#ackTimer.set(on ? longestHold : ackDelay, () => this.#ack());
  }

  #ackSoon(): void {
    if (!this.#ackTimer.pending) this.#ackTimer.set(ackDelay, () => this.#ack());
  }

  #ack(): void {
    const seq = Math.min(this.cursor, this.#delivered); // the server refuses more than this connection has delivered
    if (seq > this.#acked && this.#context.session) {
      this.#acked = seq;
      this.#context.session.send({ case: "ack", value: { seq: BigInt(seq) } });
    }
  }

  /** Waits a moment for a running handler, which may itself be waiting for this call, and sends the last ack. */
  async stop(): Promise<void> {
    // A bot starts nothing new by now, and the rounds go on to take what it finishes.
    if (this.handler?.finish) await this.handler.finish();
    else this.#stopping.abort();
    const finished = new AbortController();
    await Promise.race([this.#running, sleep(closeTimeout, finished.signal)]);
    this.#stopping.abort();
    finished.abort();
    this.#abandoned = true;
    this.#ackTimer.clear();
    this.#ack();
  }
}
