import { fromJson, toJson } from "@bufbuild/protobuf";
import type { Cipher } from "./cipher.js";
import { present } from "./content.js";
import { conversationOf, stampOf } from "./convert.js";
import { peerOf, plaintextOf, sealedSend } from "./envelopes.js";
import { isQuarantined, problem, problemOf, type Problem } from "./errors.js";
import { Kind, SendSchema, type Send, type Sent } from "./gen/rookery/client/v1/client_pb.js";
import { isGroup } from "./ids.js";
import type { Context, Inbox } from "./inbox.js";
import { outgoingOf, type OutboxRecord } from "./outbox-record.js";
import { isSealed } from "./plaintext.js";
import type { Session } from "./socket.js";
import { timerRecord, type Changes } from "./store.js";
import { backoff, Timer } from "./timer.js";
import type { Conversation, Device, StoredEvent } from "./types.js";

/** A number of refusals in a row, which take about half a minute. */
const stalledAfter = 6;

/**
 * The most messages of one conversation that are sent while the store lacks their result.
 * The server remembers 64 ids, so it would accept an older one twice.
 */
const window = 64;

/**
 * The most messages in flight behind one with a payload for each device. All conversations share the session with
 * another device of this user, their copies can overtake each other, and Olm keeps 40 skipped keys.
 */
const pipelined = 32;

/** These refusals are about somebody's devices or keys. An app may send the message again once the devices or keys have changed. */
const ofConversation = new Set(["no_readable_device", "device_not_approved", "safety_number_changed"]);
const refusalsKept = 4096;

export type Result = Extract<StoredEvent, { type: "sent" | "failed" }>;

interface Entry {
  key: string;
  record: OutboxRecord;
  send: Send;
  state: "waiting" | "sent" | "answered";
  /** Set if it may have been encrypted or transmitted. */
  tried?: boolean;
  /** Whether it was last transmitted encrypted. */
  encrypted?: boolean;
  /** While it has no answer, later messages wait if the whole outbox has this many in flight. */
  ahead?: number;
  /** Set while this connection's server may take no other message of the conversation first. */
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
  /** Set if the last answer on this connection was `sent`. */
  accepted?: boolean;
  /**
   * The error that stalls the conversation. It is set if the last failure was a quarantine, or if the conversation has
   * been unavailable for more than `stalledAfter` failures. In a bot, it is also set if the recipient's mailbox is
   * full.
   */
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
  /** The last refusals that concern a conversation, by id, for `after`. The oldest is forgotten first. */
  readonly #refusals = new Map<string, Problem>();
  readonly #timer = new Timer();
  /** They run when the last message of the cipher has its result. */
  readonly #ownFinished = new Set<() => void>();
  readonly #reconnect: () => void;
  #inFlight = 0;
  #sealing = 0;
  // A token bucket keeps the client below the server's rate.
  #tokens = Infinity;
  #filledAt = 0;

  constructor(context: Context, inbox: Inbox, self: Device, answered: (result: Result) => void, reconnect: () => void) {
    this.#reconnect = reconnect;
    this.#context = context;
    this.#inbox = inbox;
    this.#self = self;
    this.#answered = answered;
  }

  /** Adds a record of the store, unless the outbox has it. `restored` means that an earlier engine had it. */
  add(key: string, value: string, restored = false): void {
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
    this.#noteRefusal(entry);
    if (record.sent ?? record.error) return this.#report(entry);
    const { entries, heldUntil, stalled } = this.#lane(entry);
    entry.tried = restored && entries.length < pipelined;
    if (stalled && heldUntil) this.#reportDelay(entry, heldUntil - performance.now(), stalled);
    // Keys must not wait behind a long queue, so they pass the messages that the server cannot have seen.
    const passed = record.own && entry.send.to?.peer.case === "user" ? entries.findIndex((other, i) => i > 0 && !other.tried && !other.record.own && other.state === "waiting") : -1;
    entries.splice(passed < 0 ? entries.length : passed, 0, entry);
    const refusal = this.#refusals.get(record.after ?? "");
    if (refusal) this.#refuse(entry, refusal);
    this.pump();
  }

  #noteRefusal({ send, record: { error } }: Entry): void {
    this.#refusals.delete(send.id);
    if (error && ofConversation.has(error.reason)) this.#refusals.set(send.id, error);
    const [oldest = ""] = this.#refusals.keys();
    if (this.#refusals.size > refusalsKept) this.#refusals.delete(oldest);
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
      lane.accepted = false;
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
        if (lane.sealing ?? (entry.state === "sent" && this.#inFlight >= (entry.ahead ?? Infinity))) break;
        if (entry.state !== "waiting") continue;
        if (this.#tokens < 1) wait = Math.min(wait, (1 - this.#tokens) / perMs);
        if (this.#tokens < 1 || this.#inFlight + this.#sealing >= (inFlight || Infinity)) break;
        this.#tokens--;
        entry.tried = true;
        const { cipher, guard } = this.#context;
        const isGuarded = guard !== undefined && !entry.record.allowPlaintext && !isSealed(entry.send);
        if ((cipher ?? isGuarded) && !tooLarge(session, entry.send)) void this.#seal(cipher, session, lane, entry);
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
      const { queuedAt, safetyNumber, lifetime } = entry.record;
      const sealed = cipher
        ? await cipher.run({ op: "encrypt", message: { ...plaintextOf(entry.send, lifetime), queuedAt, safetyNumber } }, { signal })
        : { epoch: await this.#context.guard?.check(conversationOf(entry.send.to)) };
      if (!signal.aborted) this.#transmit(session, entry, sealedSend(entry.send, sealed), sealed.encrypted);
    } catch (e) {
      if (cipher?.stopped) return;
      const error = problemOf(e);
      if (!signal.aborted && (cipher ? isQuarantined(error) : error.retryable)) this.#hold(lane, entry, error);
      else if (!signal.aborted) this.#refuse(entry, error);
    }
    lane.sealing = undefined;
    this.#sealing--;
    this.pump();
  }

  #transmit(session: Session, entry: Entry, send: Send, encrypted = false): void {
    const error = tooLarge(session, send);
    if (error) return this.#refuse(entry, error);
    entry.state = "sent";
    entry.blocks = false;
    entry.encrypted = encrypted;
    // Without keepOrder, a later message would overtake after a devices_mismatch, so the entry goes alone.
    // `pace` in client/internal/core/cipher.go says why some messages never have keepOrder.
    const perDevice = send.payloads.length > 0;
    const keepOrder = perDevice && session.keepsOrder && Boolean(this.#lane(entry).accepted) && !entry.record.own;
    entry.ahead = keepOrder ? pipelined : perDevice ? 1 : undefined;
    this.#inFlight++;
    session.send({ case: "send", value: { ...send, keepOrder, knownDevice: session.checksKnownDevice ? send.knownDevice : 0 } }, (error) => this.refused(entry.send.id, error));
  }

  /** Settles a message that this client will not transmit. If the app may send the message again, the later messages fail too, to keep the order. */
  #refuse(first: Entry, error: Problem): void {
    const { entries } = this.#lane(first);
    const behind = !first.record.own && ofConversation.has(error.reason) ? entries.slice(entries.indexOf(first) + 1) : [];
    // The first write has all the results, so that no crash comes between them.
    const changes = this.#settle(first, { error });
    for (const entry of behind) if (entry.state === "waiting" && !entry.record.own) Object.assign(changes, this.#settle(entry, { error }));
  }

  sent({ id, order, time, payload }: Sent): void {
    const entry = this.#byId.get(id);
    if (entry?.state !== "sent") return;
    this.#inFlight--;
    this.#lane(entry).failures = 0;
    // The before-send hook has rewritten it. The server has no say in the content of an encrypted message.
    if (payload && !entry.encrypted) {
      entry.send = { ...entry.send, payload };
      entry.record.send = toJson(SendSchema, entry.send);
    }
    this.#settle(entry, { sent: { order: Number(order), ...stampOf(time), ...(entry.encrypted && { protection: "encrypted" }) } });
  }

  refused(id: string, error: Problem): void {
    const entry = this.#byId.get(id);
    if (entry?.state !== "sent") return;
    this.#inFlight--;
    const outdated = error.reason === "members_changed" || (error.reason === "devices_mismatch" && entry.encrypted);
    if (!error.retryable && !outdated) return void this.#settle(entry, { error });
    entry.state = "waiting";
    entry.blocks = error.retryable;
    const lane = this.#lane(entry);
    lane.accepted = false;
    lane.sealing?.abort();
    if (outdated) {
      this.#context.cipher?.tell({ op: "mismatch", id, conversation: peerOf(conversationOf(entry.send.to)) });
      this.#context.guard?.forget(conversationOf(entry.send.to));
      lane.heldUntil ??= 0;
    } else if (lane.heldUntil === undefined) {
      this.#hold(lane, entry, error);
    }
    this.pump();
  }

  #hold(lane: Lane, refused: Entry, error: Problem): void {
    const wait = error.code === "rate_limited" && error.retryAfterMs > 0 ? error.retryAfterMs : Math.max(error.retryAfterMs, backoff(lane.failures++));
    lane.heldUntil = performance.now() + wait;
    const staysUnavailable = error.code === "unavailable" && lane.failures > stalledAfter;
    const blocksBot = error.code === "mailbox_full" && this.#inbox.handler?.offer !== undefined;
    lane.stalled = isQuarantined(error) || blocksBot || staysUnavailable ? error : undefined;

    // A bot stops waiting for each reply of a stalled lane.
    const delayed = lane.stalled ? lane.entries.filter((entry) => entry.state !== "answered") : [refused];
    for (const entry of delayed) this.#reportDelay(entry, wait, error);
  }

  #reportDelay(entry: Entry, wait: number, error: Problem): void {
    const { record, send } = entry;
    const stalled = this.#lane(entry).stalled && { stalled: true };
    if (!record.own) this.#context.publish({ type: "delayed", id: send.id, conversation: conversationOf(send.to), until: Date.now() + Math.round(wait), error, ...stalled });
  }

  /** Returns the changes that store the result. With a cipher, their write has not begun. */
  #settle(entry: Entry, result: Pick<OutboxRecord, "sent" | "error">): Changes {
    entry.state = "answered";
    Object.assign(entry.record, result);
    this.#noteRefusal(entry);
    this.#lane(entry).accepted = Boolean(result.sent);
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
      this.#report(entry);
      return changes;
    }
    if (record.sent && !record.own && send.kind === Kind.CONTROL) {
      // A device does not receive its own timer message, but a bot needs the timer for the messages that it stores.
      const { conversation, content } = outgoingOf(record);
      if (content.type === "timer" && !isGroup(conversation)) Object.assign(changes, timerRecord(conversation, record.sent.clock, content.seconds));
    }
    // The report leads to the record's deletion, so it waits for the cipher's turn to write.
    const stored = (): void => {
      leave();
      if (record.own) this.#byId.delete(send.id);
      else this.#report(entry);
      if (this.#ownFinished.size > 0 && !this.#hasOwn()) this.#ownFinished.forEach((finish) => finish());
    };
    const forVault = record.sent && !record.own && { message: plaintextOf(send, record.lifetime), sent: record.sent };
    cipher.run({ op: "settle", id: send.id, accepted: Boolean(record.sent), ...forVault }, { changes: () => changes }).then(stored, () => undefined);
    return changes;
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
    const lifetime = record.sent?.protection && record.lifetime;
    const event: Result = record.sent
      ? { type: "sent", message: { id, conversation, from: this.#self, ...record.sent, ...present({ replyTo, mentions }), ...(lifetime && { lifetime }), content } }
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
