// A server that a test plays frame by frame, and a clock that the test moves.

import type { TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { fromBinary, fromJson, toJson, type JsonObject } from "@bufbuild/protobuf";
import { BinaryReader, sizeDelimitedEncode } from "@bufbuild/protobuf/wire";
import { ClientFrameSchema, ServerFrameSchema } from "../src/gen/rookery/client/v1/client_pb.js";
import { Client, memoryStore, newId, type Store, type StoredEvent } from "../src/index.js";

type Frame = Record<string, JsonObject>;

export class FakeSocket {
  static all: FakeSocket[] = [];
  frames: Frame[] = [];
  onopen?: () => void;
  onmessage?: (event: { data: ArrayBuffer }) => void;
  onclose?: (event: { code: number; reason: string }) => void;
  CLOSED = 3;
  readyState = 1;

  constructor(readonly url: string) {
    FakeSocket.all.push(this);
    queueMicrotask(() => this.onopen?.());
  }

  send(bytes: Uint8Array): void {
    this.frames.push(toJson(ClientFrameSchema, fromBinary(ClientFrameSchema, new BinaryReader(bytes).bytes())) as Frame);
  }

  close(code: number, reason = ""): void {
    this.readyState = this.CLOSED;
    this.onclose?.({ code, reason });
  }

  /** Removes and returns the client's frames of one kind. */
  take(kind: string): JsonObject[] {
    const taken = this.frames.filter((frame) => kind in frame);
    this.frames = this.frames.filter((frame) => !(kind in frame));
    return taken.map((frame) => frame[kind]);
  }

  async say(...frames: JsonObject[]): Promise<void> {
    const bytes = Buffer.concat(frames.map((frame) => sizeDelimitedEncode(ServerFrameSchema, fromJson(ServerFrameSchema, frame))));
    this.onmessage?.({ data: new Uint8Array(bytes).buffer });
    await turn();
  }

  welcome(more: JsonObject = {}): Promise<void> {
    return this.say({ welcome: { heartbeat: "30s", limits: { payload: 65_536, inFlight: 256, inFlightPerConversation: 64, watched: 256 }, ...more } });
  }
}

export const socket = (): FakeSocket => FakeSocket.all[FakeSocket.all.length - 1];
export const texts = (events: StoredEvent[]): string[] => events.flatMap((e) => (e.type === "message" && e.message.content.type === "text" ? [e.message.content.text] : []));
export const payloads = (sends: JsonObject[]): string[] => sends.map((send) => atob(send.payload as string));
export const deliver = (seq: number, text: string, id = newId(), user = "bob"): JsonObject => ({ deliver: { seq, id, from: { user }, conversation: { user }, payload: btoa(text) } });

/**
 * Node's mock clears a timer by its position in the queue. So a handler that outlives an earlier test, and then
 * clears a timer of that test, would remove one of the current test's timers.
 */
function mockClock(t: TestContext): void {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  t.mock.method(performance, "now", () => Date.now());

  const [set, clear, own] = [setTimeout, clearTimeout, new WeakSet()];
  t.mock.method(globalThis, "setTimeout", (...args: Parameters<typeof set>) => {
    const timer = set(...args);
    own.add(timer);
    return timer;
  });
  t.mock.method(globalThis, "clearTimeout", (timer: NodeJS.Timeout) => own.has(timer) && clear(timer));
}

export function setUp(t: TestContext): { open(store?: Store): Promise<Client>; pass(ms: number): Promise<void>; log: string[] } {
  FakeSocket.all = [];
  Object.assign(globalThis, { WebSocket: FakeSocket });
  mockClock(t);
  t.mock.method(globalThis, "fetch", async () => Response.json({ nodes: [{ url: "ws://127.0.0.1:2/v1/ws" }] }));
  const log: string[] = [];
  const logger = { warn: (line: string) => log.push(line), error: (line: string) => log.push(line) };
  return {
    log,
    async open(store = memoryStore()) {
      const client = await Client.open({ url: "http://127.0.0.1:1", store, logger, credentials: { user: "alice", device: 1, token: "token" } });
      await turn();
      return client;
    },
    async pass(ms) {
      t.mock.timers.tick(ms);
      await turn();
    },
  };
}
