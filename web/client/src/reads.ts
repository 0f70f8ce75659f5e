import { wireConversation } from "./convert.js";
import { peerOf } from "./envelopes.js";
import type { Context } from "./inbox.js";
import { keys } from "./store.js";
import { Timer } from "./timer.js";
import type { Conversation } from "./types.js";

/** A server that loses a read mark closes the connection within this time. */
const keptMs = 30_000;

interface Mark {
  order: number;
  sent: boolean;
  timer: Timer;
  /** The ref of the ping whose pong confirms the mark. */
  pingRef?: number | undefined;
}

/**
 * Sends the read marks that the server may not have received. The server does not confirm a mark, so the client pings it `keptMs` later, and forgets
 * the mark when that ping is answered. A timer alone would forget a mark that was written to a dead connection.
 */
export class Reads {
  readonly #context: Context;
  readonly #marks = new Map<Conversation, Mark>();
  /** Before `drained`, this connection may not have delivered the marked messages. */
  #drained = false;

  constructor(context: Context) {
    this.#context = context;
  }

  add(conversation: Conversation, order: number): void {
    const { cipher } = this.#context;
    if (!cipher) return this.#add(conversation, order);
    // The mark is stored first, because the cipher may still be loading.
    if (order > (this.#marks.get(conversation)?.order ?? 0)) void this.#context.write({ [keys.read + conversation]: String(order) }, false);
    cipher.run({ op: "readLimit", conversation: peerOf(conversation), order }).then(
      (limit) => {
        if (limit < order) void this.#context.write({ [keys.read + conversation]: this.#marks.get(conversation)?.order.toString() }, false);
        this.#add(conversation, limit);
      },
      () => undefined,
    );
  }

  #add(conversation: Conversation, order: number): void {
    const mark = this.#marks.get(conversation) ?? { order: 0, sent: false, timer: new Timer() };
    if (order <= mark.order) return;
    this.#marks.set(conversation, Object.assign(mark, { order, sent: false }));
    void this.#context.write({ [keys.read + conversation]: String(order) }, false);
    this.#send(conversation, mark);
  }

  /** Drops a conversation's mark, because the server has given the marked orders to other messages. */
  drop(conversation: Conversation | undefined): void {
    const mark = conversation && this.#marks.get(conversation);
    if (conversation && mark) this.#forget(conversation, mark);
  }

  drained(): void {
    this.#drained = true;
    for (const [conversation, mark] of this.#marks) if (!mark.sent) this.#send(conversation, mark);
  }

  pong(ref: number): void {
    for (const [conversation, mark] of this.#marks) if (mark.pingRef === ref) this.#forget(conversation, mark);
  }

  disconnected(): void {
    this.#drained = false;
    for (const mark of this.#marks.values()) {
      mark.sent = false;
      mark.pingRef = undefined;
      mark.timer.clear();
    }
  }

  #send(conversation: Conversation, mark: Mark): void {
    const { session } = this.#context;
    if (!session || !this.#drained) return;
    const { order } = mark;
    mark.sent = true;
    mark.pingRef = undefined;
    mark.timer.set(keptMs, () => (mark.pingRef = session.send({ case: "ping", value: {} })));
    session.send({ case: "read", value: { conversation: wireConversation(conversation), order: BigInt(order) } }, (error) => {
      if (mark.order !== order) return;
      mark.pingRef = undefined;
      if (error.retryable) return mark.timer.set(Math.max(error.retryAfterMs, 500), () => this.#send(conversation, mark));
      this.#forget(conversation, mark);
      this.#context.publish({ type: "error", error });
    });
  }

  #forget(conversation: Conversation, mark: Mark): void {
    mark.timer.clear();
    this.#marks.delete(conversation);
    void this.#context.write({ [keys.read + conversation]: undefined }, false);
  }
}
