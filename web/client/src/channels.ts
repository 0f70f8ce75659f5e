import { problem, type Problem } from "./errors.js";
import type { Context, Inbox } from "./inbox.js";
import { keys } from "./store.js";
import { Timer } from "./timer.js";
import type { StoredEvent } from "./types.js";

interface Subscription {
  /** The last order that has entered the inbox, or that the server has skipped. */
  received: number;
  /** Of this connection's subscribe frame; 0 while one is owed. */
  ref: number;
  /** Whether that frame is answered. Earlier entries belong to an earlier frame. */
  live: boolean;
}

/** Keeps every connection subscribed to the stored channels, from the last post taken. */
export class Channels {
  readonly #context: Context;
  readonly #inbox: Inbox;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #retry = new Timer();

  constructor(context: Context, inbox: Inbox) {
    this.#context = context;
    this.#inbox = inbox;
  }

  has(group: string): boolean {
    return this.#subscriptions.has(group);
  }

  /** Always asks the server again, because the user may have been removed and added since. */
  subscribe(group: string, after: number): void {
    const s = this.#subscriptions.get(group) ?? { received: 0, ref: 0, live: false };
    this.#subscriptions.set(group, Object.assign(s, { received: Math.max(s.received, after), ref: 0, live: false }));
    this.pump();
  }

  unsubscribe(group: string): void {
    this.#forget(group);
    this.#context.session?.send({ case: "unsubscribe", value: { group } });
  }

  #forget(group: string): void {
    this.#subscriptions.delete(group);
    void this.#context.write({ [keys.subscription + group]: undefined, [keys.position + group]: undefined }, false);
  }

  disconnected(): void {
    this.#retry.clear();
    for (const s of this.#subscriptions.values()) Object.assign(s, { ref: 0, live: false });
  }

  /** Sends the subscribe frames that are owed. */
  pump(): void {
    const { session } = this.#context;
    for (const [group, s] of this.#subscriptions) {
      if (!session || s.ref !== 0) continue;
      const ref = (s.ref = session.send({ case: "subscribe", value: { group, after: BigInt(s.received) } }, (error) => {
        if (this.#subscriptions.get(group)?.ref !== ref) return;
        if (!error.retryable) return this.#end(group, error);
        Object.assign(s, { ref: 0, live: false });
        this.#retry.set(Math.max(error.retryAfterMs, 500), () => this.pump());
      }));
    }
  }

  subscribed(ref: number, group: string, after: number): void {
    const s = this.#subscriptions.get(group);
    if (!s || !(s.live || (ref !== 0 && ref === s.ref))) return;
    s.live = true;
    if (this.#inbox.hasRoom()) s.received = Math.max(s.received, after); // otherwise posts before it were dropped
  }

  unsubscribed(group: string, reason: string): void {
    if (!reason || !this.#subscriptions.get(group)?.live) return;
    const deleted = reason === "deleted";
    this.#end(group, problem(deleted ? "not_found" : "permission_denied", deleted ? "the channel was deleted" : "you are no longer a member of the channel", { reason }));
  }

  #end(group: string, error: Problem): void {
    this.#forget(group);
    this.#inbox.add({ event: { type: "unsubscribed", group, error } });
  }

  /** Adds a post or an event of a channel's log. */
  entry(group: string, order: number, event: StoredEvent, size = 0): void {
    const s = this.#subscriptions.get(group);
    if (!s?.live || order <= s.received || !this.#inbox.hasRoom()) return;
    s.received = order;
    this.#inbox.add({
      event,
      size,
      channel: group,
      taken: (changes) => {
        if (this.#subscriptions.get(group) === s) changes[keys.position + group] = String(order);
      },
    });
  }
}
