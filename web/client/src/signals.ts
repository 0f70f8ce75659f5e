import { base64Encode } from "@bufbuild/protobuf/wire";
import { wireConversation } from "./convert.js";
import { bytesOf, protectionOf } from "./envelopes.js";
import { problemOf } from "./errors.js";
import type { Context } from "./inbox.js";
import type { Session } from "./socket.js";
import type { Device } from "./types.js";

/** Further signals are dropped while this many wait for the cipher or the guard. */
const mostWaiting = 256;

/** Sends and receives signals, in order, through the cipher if there is one. */
export class Signals {
  readonly #context: Context;
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  send(user: string, bytes: Uint8Array, wake: boolean): void {
    const { session, cipher, guard } = this.#context;
    if (!session) return;
    this.#inTurn(async () => {
      if (!cipher) await guard?.check(user);
      const sealed = await cipher?.run({ op: "encryptSignal", user, payload: base64Encode(bytes) });
      if (session === this.#context.session) this.#transmit(session, user, sealed?.encrypted ? bytesOf(sealed.payload) : bytes, wake);
    });
  }

  received(from: Device, bytes: Uint8Array): void {
    const { cipher } = this.#context;
    if (!cipher) return this.#context.publish({ type: "signal", from, bytes });
    this.#inTurn(async () => {
      const opened = await cipher.run({ op: "decryptSignal", ...from, payload: base64Encode(bytes) });
      if (opened.protection !== "unreadable") this.#context.publish({ type: "signal", from, bytes: bytesOf(opened.payload), ...protectionOf(opened) });
    });
  }

  #inTurn(run: () => Promise<void>): void {
    if (this.#waiting >= mostWaiting) return;
    this.#waiting++;
    this.#last = this.#last
      .then(run)
      .catch((e: unknown) => {
        if (!this.#context.cipher?.stopped) this.#context.publish({ type: "error", error: problemOf(e) });
      })
      .finally(() => this.#waiting--);
  }

  #transmit(session: Session, user: string, bytes: Uint8Array, wake: boolean): void {
    session.send({ case: "signalTo", value: { to: wireConversation(user), bytes, wake } }, (error) => {
      // A server without push refuses wake. The call can still reach the connected devices.
      if (wake && !error.retryable) this.#transmit(session, user, bytes, false);
      else this.#context.publish({ type: "error", error });
    });
  }
}
