// Carries the requests of client.encryption from any tab to the machine of the connected one.

import { onAbort } from "./abort.js";
import type { CipherPort } from "./encryption.js";
import { errorOf, problemOf, RookeryError, type Problem } from "./errors.js";
import { newId } from "./ids.js";
import type { Op, Request, Result } from "./machine.js";
import { tabVersion } from "./tab-lock.js";

const finishedKept = 256;

/**
 * A request to run an encryption operation in another tab. A call without the field `versioned` cancels the earlier
 * call with the same id.
 */
export interface CipherCall {
  type: "cipher";
  id: string;
  /** An unknown request would stop the encryption. So a tab of a lower version ignores the call, and the calling tab takes over. */
  versioned?: { version: number; request: Request };
}

export interface CipherReply {
  type: "reply";
  id: string;
  result?: unknown;
  error?: Problem;
}

/** The side of every tab. */
export class CipherCaller implements CipherPort {
  enabled: boolean;
  readonly #post: (call: CipherCall) => void;
  readonly #closing: AbortSignal;
  readonly #pending = new Map<string, { request: Request; resolve(reply: CipherReply): void }>();

  constructor(enabled: boolean, post: (call: CipherCall) => void, closing: AbortSignal) {
    this.enabled = enabled;
    this.#post = post;
    this.#closing = closing;
    closing.addEventListener("abort", () => [...this.#pending.keys()].forEach((id) => this.#cancel(id)));
  }

  async run<O extends Op>(request: Request<O>, signal?: AbortSignal): Promise<Result<O>> {
    if (!this.enabled) throw new RookeryError("failed_precondition", "encryption is off; open the client with encrypt: true", { reason: "encryption_off" });
    const check = (): void => [signal, this.#closing].forEach((s) => s?.throwIfAborted());
    check();
    const id = newId();
    const stopListening = onAbort(signal, () => this.#cancel(id));
    const { result, error } = await new Promise<CipherReply>((resolve) => {
      this.#pending.set(id, { request, resolve });
      this.#ask(id, request);
    });
    stopListening();
    check();
    if (error) throw errorOf(error);
    return result as Result<O>;
  }

  replied(reply: CipherReply): void {
    this.#pending.get(reply.id)?.resolve(reply);
    this.#pending.delete(reply.id);
  }

  /** A machine has started, which may not have heard of the pending calls. */
  started(): void {
    this.enabled = true;
    for (const [id, { request }] of this.#pending) this.#ask(id, request);
  }

  #ask(id: string, request: Request): void {
    this.#post({ type: "cipher", id, versioned: { version: tabVersion, request } });
  }

  #cancel(id: string): void {
    this.#post({ type: "cipher", id });
    this.replied({ type: "reply", id });
  }
}

/** The side of the connected tab. It runs a call once, although the caller may post it twice. */
export class CipherCallee {
  readonly #reply: (reply: CipherReply) => void;
  readonly #running = new Map<string, AbortController>();
  #finished: string[] = [];

  constructor(reply: (reply: CipherReply) => void) {
    this.#reply = reply;
  }

  async serve(run: (request: Request, signal: AbortSignal) => Promise<unknown>, { id, versioned }: CipherCall): Promise<void> {
    if (!versioned) return this.#running.get(id)?.abort();
    if (versioned.version > tabVersion) return;
    if (this.#running.has(id) || this.#finished.includes(id)) return;
    const controller = new AbortController();
    this.#running.set(id, controller);
    try {
      this.#reply({ type: "reply", id, result: await run(versioned.request, controller.signal) });
    } catch (e) {
      const error = problemOf(e);
      if (error.code !== "closed") this.#reply({ type: "reply", id, error }); // otherwise the next tab answers
    }
    this.#running.delete(id);
    this.#finished = [...this.#finished.slice(1 - finishedKept), id];
  }
}
