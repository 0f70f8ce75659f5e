import { create, fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { BinaryReader, sizeDelimitedEncode } from "@bufbuild/protobuf/wire";
import { millisOf, refusalOf } from "./convert.js";
import type { Problem } from "./errors.js";
import { ClientFrameSchema, ServerFrameSchema, type Limits, type ServerFrame } from "./gen/rookery/client/v1/client_pb.js";
import { Timer } from "./timer.js";

const welcomeTimeout = 15_000;
const probeTimeout = 5000;
const closeTimeout = 1000;
/** Most frames are answered only if they are refused, so their callbacks are forgotten by age. */
const refusalsKept = 1024;

export type Body = NonNullable<MessageInitShape<typeof ClientFrameSchema>["body"]>;

/** What the outbox, the inbox and the others need of a connection that has had its welcome. */
export interface Session {
  readonly limits: Limits | undefined;
  /** Whether the server takes a send's `keepOrder`. */
  readonly keepsOrder: boolean;
  /** Whether the server accepts `knownDevice` in send and typing frames. */
  readonly checksKnownDevice: boolean;
  /** Returns the frame's ref. */
  send(body: Body, onRefused?: (error: Problem) => void): number;
}

export interface SocketListener {
  frame(frame: ServerFrame): void;
  /** Comes once, unless `close` was called. */
  ended(code: number, why: string): void;
}

/** One WebSocket connection: its framing and its heartbeat. */
export class Socket implements Session {
  limits: Limits | undefined;
  keepsOrder = false;
  checksKnownDevice = false;
  readonly #ws: WebSocket;
  readonly #refusals = new Map<number, (error: Problem) => void>();
  readonly #heartbeat = new Timer();
  readonly #deadline = new Timer();
  #listener: SocketListener | undefined;
  #ref = 0;

  constructor(WebSocketClass: typeof WebSocket, base: string, hello: () => void, listener: SocketListener) {
    this.#listener = listener;
    const ws = (this.#ws = new WebSocketClass(`${base.replace(/^http/, "ws")}/v1/ws`, ["rookery.v1.protobuf"]));
    ws.binaryType = "arraybuffer";
    ws.onopen = () => this.#listener && hello();
    ws.onmessage = (event) => this.#receive(event.data as ArrayBuffer);
    ws.onclose = (event) => this.#end(codeOf(event), event.reason || `the connection to ${base} ${this.limits ? "ended" : "failed"}`);
    ws.onerror = () => undefined; // close follows
    this.#deadline.set(welcomeTimeout, () => this.drop(`${base} did not answer`));
  }

  send(body: Body, onRefused?: (error: Problem) => void): number {
    const ref = (this.#ref = (this.#ref % 0xffffffff) + 1);
    this.#refusals.delete(ref - refusalsKept);
    if (onRefused) this.#refusals.set(ref, onRefused);
    this.#ws.send(sizeDelimitedEncode(ClientFrameSchema, create(ClientFrameSchema, { ref, body })) as Uint8Array<ArrayBuffer>);
    return ref;
  }

  /** Pings the server, and drops the connection if nothing arrives in time. */
  probe(timeout = probeTimeout): void {
    if (!this.limits) return;
    this.send({ case: "ping", value: {} });
    if (!this.#deadline.pending || timeout === probeTimeout) this.#deadline.set(timeout, () => this.drop("the server does not answer"));
  }

  /** Ends a connection that is of no use. */
  drop(why: string): void {
    this.#end(1006, why);
  }

  /** Resolves once the frames that were sent have left, or after a second. */
  close(): Promise<void> {
    this.#listener = undefined;
    this.#heartbeat.clear();
    this.#deadline.clear();
    const ws: WebSocket & { terminate?: () => void } = this.#ws;
    if (ws.readyState === ws.CLOSED) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#deadline.clear();
        ws.terminate?.(); // the package ws would otherwise keep the process alive for 30 s
        resolve();
      };
      ws.onclose = done;
      this.#deadline.set(closeTimeout, done);
      ws.close(1000);
    });
  }

  #end(code: number, why: string): void {
    const listener = this.#listener;
    if (!listener) return;
    void this.close();
    listener.ended(code, why);
  }

  /** The first ping comes before the server's, which then sends none. Its time is random, so that clients that connected together ping apart. */
  #beat(interval: number, wait = interval * (0.5 + Math.random() * 0.4)): void {
    this.#heartbeat.set(wait, () => {
      this.probe(Math.max(interval, 2 * probeTimeout));
      this.#beat(interval, interval);
    });
  }

  #receive(data: ArrayBuffer): void {
    const frames: ServerFrame[] = [];
    try {
      for (const reader = new BinaryReader(new Uint8Array(data)); reader.pos < reader.len; ) frames.push(fromBinary(ServerFrameSchema, reader.bytes()));
    } catch {
      return this.drop("the server sent a malformed frame");
    }
    for (const frame of frames) {
      if (!this.#listener) return;
      const { body } = frame;
      if (body.case === "welcome") {
        this.limits = body.value.limits;
        this.keepsOrder = body.value.keepsOrder;
        this.checksKnownDevice = body.value.checksKnownDevice;
        this.#beat(millisOf(body.value.heartbeat) || 30_000);
      }
      if (this.limits) this.#deadline.clear();
      const onRefused = this.#refusals.get(frame.ref);
      if (body.case === "error" && onRefused) onRefused(refusalOf(body.value));
      else this.#listener.frame(frame);
    }
  }
}

/** A late hello counts as a broken network. Its close has the code of a refused token, although the server has seen none. */
function codeOf(close: { code: number; reason?: string }): number {
  return close.reason?.startsWith("no hello in time") ? 1006 : close.code;
}
