import { fromJson, toJson } from "@bufbuild/protobuf";
import type { Cipher } from "./cipher.js";
import { present } from "./content.js";
import { conversationOf, stampOf } from "./convert.js";
import { peerOf, plaintextOf, sealedSend } from "./envelopes.js";
import { isQuarantined, problem, problemOf, type Problem } from "./errors.js";
import { SendSchema, type Send, type Sent } from "./gen/rookery/client/v1/client_pb.js";
import type { Context, Inbox } from "./inbox.js";
import { outgoingOf, type OutboxRecord } from "./outbox-record.js";
import type { Session } from "./socket.js";
import type { Changes } from "./store.js";
import { backoff, Timer } from "./timer.js";
import type { Conversation, Device, StoredEvent } from "./types.js";

/** A number of refusals in a row, which take about half a minute. */
const stalledAfter = 6;

/**
 * The most messages of one conversation that are sent while the store lacks their result.
 * The server remembers 64 ids, so it would accept an older one twice.
 */
const window = 64;

export type Result = Extract<StoredEvent, { type: "sent" | "failed" }>;

/** A rejection fails the message. It may return a group's epoch, and then runs again if the group has changed since. It must end when the signal does. */
export type PlaintextCheck = (to: Conversation, signal: AbortSignal) => Promise<string | undefined>;

interface Entry {
  key: string;
  record: OutboxRecord;
  send: Send;
  state: "waiting" | "sent" | "answered";
  /** How it was last transmitted. */
  form?: "plain" | "encrypted" | "perDevice";
  /** Set while this connection's server takes no other message of the conversation first. */
  blocks?: boolean;
  /** Its result, while that waits for the handler. */
  reported?: Result;
}

/** The messages of one conversation whose result is not stored yet, in order. */
interface Lane {
  entries: Entry[];
  /** Set after a temporary refusal. The lane waits for this time and for all answers, and then starts over. */
  heldUntil?: number;
  failures: number;
  /** Set if it was last held for a quarantine, or has long been unavailable. */
  stalled?: Problem;
  /** Set while the cipher works on the first waiting message. It ends the cipher's wait for the server. */
  sealing?: AbortController;
}

/** Checks a message against the server's limits. Sent anyway, a very large one would end every connection. */
function tooLarge({ limits }: Session, { payload, payloads }: Send): Problem | undefined {
  const [what, size, limit = 0] =
    payloads.length > 0
      ? ["the copies of the message for all devices have", payloads.reduce((sum, p) => sum + p.payload.length, 0), limits?.devicePayloads]
      : ["the message has", payload.length, limits?.payload];
  return limit > 0 && size > limit ? problem("payload_too_large", `${what} ${size} bytes, and the server's limit is ${limit}`) : undefined;
}

/** Sends the stored messages, in order per conversation, until each has a result. */
export class Outbox {
  readonly #context: Context;
  readonly #inbox: Inbox;
  readonly #self: Device;
  readonly #answered: (result: Result) => void;
  readonly #byId = new Map<string, Entry>();
  readonly #lanes = new Map<Conversation, Lane>();
  readonly #timer = new Timer();
  /** They run when the last message of the cipher has its result. */
  readonly #ownFinished = new Set<() => void>();
  readonly #reconnect: () => void;
  readonly #check: PlaintextCheck | undefined;
  #inFlight = 0;
  #sealing = 0;
  // A token bucket keeps the client below the server's rate.
  #tokens = Infinity;
  #filledAt = 0;

  constructor(context: Context, inbox: Inbox, self: Device, answered: (result: Result) => void, reconnect: () => void, check?: PlaintextCheck) {
    this.#reconnect = reconnect;
    this.#check = check;
    this.#context = context;
    this.#inbox = inbox;
    this.#self = self;
    this.#answered = answered;
  }

  /** Adds a record of the store, unless the outbox has it. */
  add(key: string, value: string): void {
    const record = JSON.parse(value) as OutboxRecord;
    const entry: Entry = { key, record, send: fromJson(SendSchema, record.send), state: "waiting" };
    const known = this.#byId.get(entry.send.id);
    if (known) {
      if (known.key !== key) void this.#context.write({ [key]: undefined }, false); // two tabs queued one id
      // The caller may be a repeated handler, behind which the result's event waits.
      if (known.reported) this.#answered(known.reported);
      return;
    }
    this.#byId.set(entry.send.id, entry);
    if (record.sent ?? record.error) return this.#report(entry);
    const { entries, heldUntil, stalled } = this.#lane(entry);
    if (stalled && heldUntil) this.#reportDelay(entry, heldUntil - performance.now(), stalled);
    // Keys must not wait behind a long queue, so they pass the messages that the server cannot have seen.
    const passed = record.own && entry.send.to?.peer.case === "user" ? entries.findIndex((other, i) => i > 0 && !other.form && !other.record.own && other.state === "waiting") : -1;
    entries.splice(passed < 0 ? entries.length : passed, 0, entry);
    this.pump();
  }

  #lane(entry: Entry): Lane {
    const conversation = conversationOf(entry.send.to);
    const lane = this.#lanes.get(conversation) ?? { entries: [], failures: 0 };
    this.#lanes.set(conversation, lane);
    return lane;
  }

  /** Waits until the cipher's messages have their results. */
  async finishOwn(signal: AbortSignal): Promise<void> {
    if (!this.#hasOwn() || signal.aborted) return;
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        this.#ownFinished.delete(finish);
        resolve();
      };
      this.#ownFinished.add(finish);
      signal.addEventListener("abort", finish, { once: true });
    });
  }

  #hasOwn(): boolean {
    return [...this.#byId.values()].some((entry) => entry.record.own);
  }

  /** Marks the unanswered messages for resending. */
  disconnected(): void {
    this.#timer.clear();
    this.#inFlight = 0;
    for (const lane of this.#lanes.values()) {
      lane.heldUntil = undefined;
      lane.sealing?.abort();
      for (const entry of lane.entries) {
        if (entry.state === "sent") entry.state = "waiting";
        entry.blocks = false;
      }
    }
  }

  /** Sends what may be sent, and sets the timer for what must wait. */
  pump(): void {
    const { session } = this.#context;
    if (!session?.limits) return;
    const { sends, inFlight, inFlightPerConversation } = session.limits;
    const now = performance.now();
    const perMs = (sends?.perSecond ?? 0) / 1000;
    this.#tokens = sends && perMs > 0 ? Math.min(sends.burst, this.#tokens + (now - this.#filledAt) * perMs) : Infinity;
    this.#filledAt = now;
    let wait = Infinity;
    for (const [conversation, lane] of this.#lanes) {
      const head = lane.entries.slice(0, Math.min(window, inFlightPerConversation || window));
      if (head.length === 0) this.#lanes.delete(conversation);
      if (lane.heldUntil !== undefined) {
        if (head.some((entry) => entry.state === "sent")) continue;
        if (lane.heldUntil > now) {
          wait = Math.min(wait, lane.heldUntil - now);
          continue;
        }
        lane.heldUntil = undefined;
      }
      for (const entry of head) {
        // The server lets later messages pass one that it refuses for naming the wrong devices.
        if (lane.sealing ?? (entry.state === "sent" && entry.form === "perDevice")) break;
        if (entry.state !== "waiting") continue;
        if (this.#tokens < 1) wait = Math.min(wait, (1 - this.#tokens) / perMs);
        if (this.#tokens < 1 || this.#inFlight + this.#sealing >= (inFlight || Infinity)) break;
        this.#tokens--;
        const { cipher } = this.#context;
        if ((cipher ?? this.#check) && !tooLarge(session, entry.send)) void this.#seal(cipher, session, lane, entry);
        else this.#transmit(session, entry, entry.send);
      }
    }
    if (wait < Infinity) this.#timer.set(Math.ceil(wait), () => this.pump());
  }

  /** Encrypts or checks a message anew, and transmits it unless its lane has started over meanwhile. */
  async #seal(cipher: Cipher | undefined, session: Session, lane: Lane, entry: Entry): Promise<void> {
    const { signal } = (lane.sealing = new AbortController());
    this.#sealing++;
    try {
      const sealed = cipher
        ? await cipher.run({ op: "encrypt", message: plaintextOf(entry.send) }, { signal })
        : { epoch: await this.#check?.(conversationOf(entry.send.to), signal) };
      if (!signal.aborted) this.#transmit(session, entry, sealedSend(entry.send, sealed), sealed.encrypted);
    } catch (e) {
      if (cipher?.stopped) return;
      const error = problemOf(e);
      if (!signal.aborted && isQuarantined(error)) this.#hold(lane, entry, error);
      else if (!signal.aborted) this.#settle(entry, { error });
    }
    lane.sealing = undefined;
    this.#sealing--;
    this.pump();
  }

  #transmit(session: Session, entry: Entry, send: Send, encrypted = false): void {
    const error = tooLarge(session, send);
    if (error) return this.#settle(entry, { error });
    entry.state = "sent";
    entry.blocks = false;
    entry.form = !encrypted ? "plain" : send.payloads.length > 0 ? "perDevice" : "encrypted";
    this.#inFlight++;
    session.send({ case: "send", value: send }, (error) => this.refused(entry.send.id, error));
  }

  sent({ id, order, time, payload }: Sent): void {
    const entry = this.#byId.get(id);
    if (entry?.state !== "sent") return;
    this.#inFlight--;
    this.#lane(entry).failures = 0;
    // The before-send hook has rewritten it. The server has no say in the content of an encrypted message.
    if (payload && entry.form === "plain") {
      entry.send = { ...entry.send, payload };
      entry.record.send = toJson(SendSchema, entry.send);
    }
    this.#settle(entry, { sent: { order: Number(order), ...stampOf(time), ...(entry.form !== "plain" && { protection: "encrypted" }) } });
  }

  refused(id: string, error: Problem): void {
    const entry = this.#byId.get(id);
    if (entry?.state !== "sent") return;
    this.#inFlight--;
    const mismatch = error.reason === "devices_mismatch" && entry.form !== "plain";
    if (!error.retryable && !mismatch) return this.#settle(entry, { error });
    entry.state = "waiting";
    const lane = this.#lane(entry);
    lane.sealing?.abort();
    if (mismatch) {
      this.#context.cipher?.tell({ op: "mismatch", id, conversation: peerOf(conversationOf(entry.send.to)) });
    } else if (error.reason === "members_changed") {
      this.#context.cipher?.tell({ op: "mismatch", id, conversation: peerOf(conversationOf(entry.send.to)) });
      entry.blocks = lane.heldUntil === undefined;
      lane.heldUntil ??= 0;
    } else if (lane.heldUntil === undefined) {
      entry.blocks = true;
      this.#hold(lane, entry, error);
    }
    this.pump();
  }

  #hold(lane: Lane, refused: Entry, error: Problem): void {
    const wait = error.code === "rate_limited" && error.retryAfterMs > 0 ? error.retryAfterMs : Math.max(error.retryAfterMs, backoff(lane.failures++));
    lane.heldUntil = performance.now() + wait;
    const staysUnavailable = error.code === "unavailable" && lane.failures > stalledAfter;
    lane.stalled = isQuarantined(error) || staysUnavailable ? error : undefined;

    // A bot stops waiting for each reply of a stalled lane.
    const delayed = lane.stalled ? lane.entries.filter((entry) => entry.state !== "answered") : [refused];
    for (const entry of delayed) this.#reportDelay(entry, wait, error);
  }

  #reportDelay(entry: Entry, wait: number, error: Problem): void {
    const { record, send } = entry;
    const stalled = this.#lane(entry).stalled && { stalled: true };
    if (!record.own) this.#context.publish({ type: "delayed", id: send.id, conversation: conversationOf(send.to), until: Date.now() + Math.round(wait), error, ...stalled });
  }

  #settle(entry: Entry, result: Pick<OutboxRecord, "sent" | "error">): void {
    entry.state = "answered";
    Object.assign(entry.record, result);
    if (entry.blocks) queueMicrotask(this.#reconnect); // this client has refused a message that the server waits for
    const { key, record, send } = entry;
    const changes = { [key]: record.own || !this.#isForHandler(record) ? undefined : JSON.stringify(record) };
    const leave = (): void => {
      const { entries } = this.#lane(entry);
      entries.splice(entries.indexOf(entry), 1);
      this.pump();
    };
    const { cipher } = this.#context;
    if (!cipher) {
      void this.#context.write(changes, true).then((written) => written && leave());
      return this.#report(entry);
    }
    // The report leads to the record's deletion, so it waits for the cipher's turn to write.
    const stored = (): void => {
      leave();
      if (record.own) this.#byId.delete(send.id);
      else this.#report(entry);
      if (this.#ownFinished.size > 0 && !this.#hasOwn()) this.#ownFinished.forEach((finish) => finish());
    };
    const forVault = record.sent && !record.own && { message: plaintextOf(send), sent: record.sent };
    cipher.run({ op: "settle", id: send.id, accepted: Boolean(record.sent), ...forVault }, { changes: () => changes }).then(stored, () => undefined);
  }

  /** Reports whether a result must be kept until a handler has taken it. A bot takes only messages. */
  #isForHandler({ awaited }: OutboxRecord): boolean {
    const { handler } = this.#inbox;
    return handler ? !handler.offer : !awaited;
  }

  /** Tells the waiting caller at once, because that may be the handler, and the handler in its turn. */
  #report(entry: Entry): void {
    const { key, record } = entry;
    const outgoing = outgoingOf(record);
    const { id, conversation, replyTo, mentions, content } = outgoing;
    const event: Result = record.sent
      ? { type: "sent", message: { id, conversation, from: this.#self, ...record.sent, ...present({ replyTo, mentions }), content } }
      : { type: "failed", message: outgoing, error: record.error ?? problem("internal", "the message has no result") };
    if (!this.#isForHandler(record)) {
      this.#byId.delete(id);
      void this.#context.write({ [key]: undefined }, false);
      this.#context.publish(event);
      this.#inbox.run();
    } else {
      const taken = (changes: Changes): void => {
        this.#byId.delete(id);
        changes[key] = undefined;
      };
      entry.reported = event;
      this.#inbox.add({ event, taken });
    }
    this.#answered(event);
  }
}
