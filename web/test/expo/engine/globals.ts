// Stands for React Native's InitializeCore. It must add nothing that a phone lacks, such as `crypto` or `toSorted`.

import { AbortController, AbortSignal } from "abort-controller/dist/abort-controller";
import { fromByteArray, toByteArray } from "base64-js";
import { callback, forget, post } from "./bridge";

const outcomeOf = (promise: Promise<unknown>) => promise.then((value) => ({ status: "fulfilled", value }), (reason: unknown) => ({ status: "rejected", reason }));

// The Hermes of React Native 0.86 has these, and npm's older one does not.
const newerMethods: [object, string, unknown][] = [
  [Array.prototype, "at", function (this: unknown[], index: number) { return this[index < 0 ? this.length + index : index]; }],
  [Array.prototype, "toReversed", function (this: unknown[]) { return [...this].reverse(); }],
  [Promise, "allSettled", (all: Iterable<unknown>) => Promise.all(Array.from(all, (one) => outcomeOf(Promise.resolve(one))))],
];
for (const [owner, name, value] of newerMethods) Object.defineProperty(owner, name, { value, configurable: true, writable: true });

const bytesOf = (binary: string): Uint8Array => Uint8Array.from(binary, (char) => char.charCodeAt(0));

class TextEncoder {
  encode(text = ""): Uint8Array {
    return bytesOf(unescape(encodeURIComponent(text)));
  }
}

/** As React Native's, it sends and receives binary messages as base64. */
class WebSocket {
  readonly CLOSED = 3;
  readyState = 0;
  onopen?: () => void;
  onmessage?: (event: { data: ArrayBufferLike }) => void;
  onclose?: (event: { code: number; reason: string }) => void;
  readonly #id: string;

  constructor(url: string, protocols: string[]) {
    this.#id = callback((type: string, data: string, code: number) => {
      if (type === "message") return this.onmessage?.({ data: toByteArray(data).buffer });
      this.readyState = type === "open" ? 1 : this.CLOSED;
      return type === "open" ? this.onopen?.() : this.onclose?.({ code, reason: data });
    });
    post("connect", this.#id, url, protocols);
  }

  send(data: Uint8Array): void {
    if (this.readyState === 0) throw new Error("INVALID_STATE_ERR");
    post("send", this.#id, fromByteArray(data));
  }

  close(code: number): void {
    post("close", this.#id, code);
  }
}

/** React Native's has no `arrayBuffer`, and takes no bytes. */
class Blob {
  readonly size = 0;

  constructor(parts: unknown[] = []) {
    if (parts.some((part) => typeof part !== "string")) throw new Error("React Native cannot make a Blob of bytes");
  }
}

function setTimeout(run: () => void, ms = 0): string {
  const id = callback(run);
  post("setTimeout", id, ms);
  return id;
}

const log = (...parts: unknown[]): void => post("log", parts.map((part) => (part instanceof Error ? part.stack : String(part))).join(" "));
const started = Date.now();

Object.assign(globalThis, {
  window: globalThis,
  self: globalThis,
  navigator: { product: "ReactNative" },
  console: { log, warn: log, error: log, assert: (holds: boolean, ...parts: unknown[]) => holds || log(...parts) },
  performance: { now: () => Date.now() - started },
  queueMicrotask: (run: () => void) => void Promise.resolve().then(run).catch(log),
  setTimeout,
  clearTimeout: forget,
  atob: (text: string) => String.fromCharCode(...toByteArray(text)),
  btoa: (text: string) => fromByteArray(bytesOf(text)),
  AbortController,
  AbortSignal,
  Blob,
  FormData: function FormData() {},
  TextEncoder,
  WebSocket,
});

// It sets Headers, Request and Response, as in React Native. Expo then replaces its fetch.
// eslint-disable-next-line @typescript-eslint/no-require-imports -- it must run after the lines above
require("whatwg-fetch");
