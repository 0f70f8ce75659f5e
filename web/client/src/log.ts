// Tells the program's log what goes wrong. No line has a token, a password or a message's content.

import type { CipherPort } from "./encryption.js";
import { problemOf, type Problem } from "./errors.js";
import { Http, jsonRequest } from "./http.js";
import type { ClientEvent, ConnectionState } from "./types.js";

const repeatAfter = 60_000;
const linesKept = 256;

/** `console` and the usual logging libraries fit. */
export interface Logger {
  warn(line: string): void;
  error(line: string): void;
}

/** Writes a line at most once a minute. */
export class Log {
  readonly #logger: Logger | false;
  /** When each of the latest lines was written, oldest first. */
  readonly #written = new Map<string, number>();

  constructor(logger: Logger | false = console) {
    this.#logger = logger;
  }

  warn(text: string): void {
    this.#write("warn", text);
  }

  error(text: string): void {
    this.#write("error", text);
  }

  /** Gives the stack, but not the error's other fields, which may hold a request with its secrets. */
  thrown(text: string, thrown: unknown): void {
    this.error(`${text}: ${(thrown instanceof Error && thrown.stack) || problemOf(thrown).message}`);
  }

  /** Reports whether a minute has passed since this last returned true for the key. */
  isDue(key: string): boolean {
    if (Date.now() < (this.#written.get(key) ?? -Infinity) + repeatAfter) return false;
    this.#written.delete(key);
    this.#written.set(key, Date.now());
    const [oldest = ""] = this.#written.keys();
    if (this.#written.size > linesKept) this.#written.delete(oldest);
    return true;
  }

  /** Lets every line come again at once. */
  reset(): void {
    this.#written.clear();
  }

  #write(level: keyof Logger, text: string): void {
    if (!this.#logger || !this.isDue(text)) return;
    // An error may quote a stranger, who must neither steer a terminal nor begin a line.
    this.#logger[level](`rookery: ${text.replace(/[^\P{Cc}\n]/gu, " ").replaceAll("\n", "\n  ")}`);
  }
}

export function describe({ code, reason, message }: Problem): string {
  return `${message} (${[code, reason].filter(Boolean).join(", ")})`;
}

/** Logs the failures among a client's events. */
export class ClientLog extends Log {
  readonly #url: string;
  readonly #cipher: CipherPort;
  readonly #closing: AbortSignal;
  #status: ConnectionState["status"] = "connecting";
  /** Whether the log's last word on the connection is a failure. */
  #complained = false;
  #keysChecked = false;

  constructor(logger: Logger | undefined, url: string, cipher: CipherPort, closing: AbortSignal) {
    super(logger);
    this.#url = url;
    this.#cipher = cipher;
    this.#closing = closing;
  }

  event(event: ClientEvent): void {
    if (event.type === "state") this.#changed(event.state);
    // A handler's error is logged where it is caught, with its stack.
    if (event.type === "error" && event.error.code !== "handler") this.warn(describe(event.error));
    if (event.type === "delayed" && event.error.code !== "rate_limited") this.warn(`messages to ${event.conversation} are delayed: ${describe(event.error)}`);
  }

  #changed({ status, error, retryAt = 0 }: ConnectionState): void {
    // It is routine that a connection ends, and that the client replaces an expired token at once.
    const attemptFailed = status === "offline" && this.#status === "connecting" && retryAt > Date.now();
    this.#status = status;
    if (error && attemptFailed) void this.#cannotConnect(error);
    if (error && status === "closed") this.error(`the client has stopped: ${describe(error)}`);
    if (status !== "online") return;

    if (this.#complained) {
      this.reset();
      this.warn("the client is connected now");
    }
    this.#complained = false;
    if (this.#cipher.enabled && !this.#keysChecked) void this.#checkKeys();
  }

  async #cannotConnect(error: Problem): Promise<void> {
    if (!this.isDue(error.message)) return;
    const cause = error.code === "network" && error.message.endsWith(" failed") ? `${error.message}: ${await this.#findCause()}` : describe(error);
    if (this.#status === "online" || this.#status === "closed") return;
    this.#complained = true;
    this.warn(`the client cannot connect, and keeps trying: ${cause}`);
  }

  /** A WebSocket does not say why it failed, but a request to the same address does. */
  async #findCause(): Promise<string> {
    try {
      await new Http(this.#url, false).send(jsonRequest("GET", "/v1/nodes", undefined, { signal: this.#closing }));
      return `${this.#url} answers REST calls; check that every proxy passes WebSockets, and that the node is not full`;
    } catch (e) {
      return problemOf(e).message;
    }
  }

  async #checkKeys(): Promise<void> {
    this.#keysChecked = true;
    const status = await this.#cipher.run({ op: "status" }).catch(() => undefined); // the client has closed
    if (status?.problem) this.warn(`encryption has a problem: ${status.problem}`);
    if (!status?.code || status.approved) return;
    this.warn(
      `this device needs approval before it can read or send encrypted messages. Approve the code ${status.code} on another device ` +
        "of this user. If the stores of all others are lost, call client.encryption.reset() once",
    );
  }
}
