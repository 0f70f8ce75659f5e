// Runs an SDK's driver, which sdk/conformance/README.md introduces.
//
// # Commands
//
// Commands come one at a time, and open is the first. If the SDK reports an error, the answer is its code and reason as
// the server spells them. The SDK's own codes are other_user, store_locked and may_hold_location.
//
// - open (see below): opens the client and starts to receive; must not wait for a connection. Answers {}.
// - send (to, text): sends to a user or a group, and waits for the server. Answers {"id"}.
// - queue (to, text): queues the message, also offline. Answers {"id"}.
// - sendFile (to, path, photo): uploads the file under its own name, and sends it; as a document unless photo is true.
//   Answers {"id"}.
// - createGroup (name, members, encrypted): creates a group. Answers {"id"}.
// - remove (to, id): removes a message for everyone. Answers {}.
// - logout (discard): logs out. Answers {}.
// - close (no fields): closes the client; the exit status then does not count. Answers {}.
//
// The fields of open are:
//
// - url, user: the node, and an account that exists; with a token, user may be empty.
// - store: the path of the store, whose parent directory exists; empty for none.
// - encrypt: whether to encrypt end to end.
// - password, allowPlaintext: optional.
// - tokenFile: optional: the client has a token source, which reads this file at each call and returns all of it.
// - issuer: optional: that file has an issuer token instead.
// - stallOn: optional: after printing the message with this text, the handler never finishes. Commands still work.
//
// The driver also limits the wait between reconnections (maxBackoff) to one second, if its SDK has that option.
//
// # A bot
//
// The command `run` comes in place of `open`, and no command follows it. Its fields are url, user, password, store,
// encrypt and failOn, and optionally downFile and timeoutMs (the handler's timeout). The account might not exist yet,
// and the node might be down. The driver answers {"ok": {}} at once, and calls its SDK's `run`. For each text message,
// the handler:
//
// 1. fails with the error "the database is down", if downFile exists;
// 2. prints the message event. If the text is "profile", it first fetches the sender's profile;
// 3. hangs, the first time that the process gets the text "hang". It waits until it is cancelled, prints
//    "the handler is cancelled" to stderr, and never returns;
// 4. replies with "echo: " followed by the text, and waits until the reply is sent. If the text is "stream", it streams
//    the pieces "echo", ": " and "stream". If the text is "empty", it streams no pieces;
// 5. fails with the error "the handler fails on purpose", if the text equals failOn.
//
// The SDK's log must reach stderr, and must identify each message that fails in the handler or is dropped. After
// SIGTERM the driver exits with status 0, or 143 on the JVM. If `run` fails, the driver exits with status 1.
//
// # Events
//
// The handler prints these events, and ignores all others. They may come at any time. A field without a value is absent
// or null.
//
// - message: id, from (a user), conversation (a user's or group's id), encrypted (true only for the protection
//   encrypted), and text or file.
// - settled: id of a queued message, and its error code if it was refused.
// - stopped: the reason for which the client has stopped by itself.
//
// For a message with a file, the handler first downloads it. file is then {"name", "data"}, with the bytes in standard
// base64.

import assert from "node:assert/strict";
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { until } from "../node.js";
import { Ledger, type DriverEvent } from "./ledger.js";

export interface OpenOptions {
  url: string;
  user: string;
  store: string;
  encrypt: boolean;
  allowPlaintext?: boolean;
  password?: string;
  tokenFile?: string;
  issuer?: boolean;
  stallOn?: string;
}

export interface BotOptions extends OpenOptions {
  downFile?: string;
  timeoutMs?: number;
}

export type Command =
  | ({ do: "open" } & OpenOptions)
  | ({ do: "run"; failOn: string } & BotOptions)
  | { do: "send" | "queue"; to: string; text: string }
  | { do: "sendFile"; to: string; path: string; photo?: boolean }
  | { do: "createGroup"; name: string; members: string[]; encrypted: boolean }
  | { do: "remove"; to: string; id: string }
  | { do: "logout"; discard: boolean }
  | { do: "close" };

export interface Answer {
  ok?: { id?: string | null };
  error?: string;
  reason?: string;
}

interface Stopped {
  event: "stopped";
  reason?: string;
}

const commandsWithId = ["send", "queue", "sendFile", "createGroup"];

/** One device, over all runs of its driver. */
export class Driver {
  readonly user: string;
  readonly ledger: Ledger;
  stderr = "";
  #child: ChildProcessWithoutNullStreams | undefined;
  /** The exit status or signal, once all output has been read. */
  #ended: string | undefined;
  #stopped: Stopped | undefined;
  /** What the driver has printed and nobody has looked at. */
  readonly #lines: string[] = [];
  readonly #answers: Answer[] = [];

  constructor(
    private readonly sdk: string,
    private readonly options: OpenOptions,
  ) {
    this.user = options.user;
    this.ledger = new Ledger(options.user);
  }

  /** Starts the process and opens its client. */
  async start(more: Partial<OpenOptions> = {}): Promise<void> {
    this.#spawn();
    await this.call({ do: "open", ...this.options, ...more });
  }

  /** Starts the process, and returns the error with which it refuses to open its client. */
  async refusal(more: Partial<OpenOptions>): Promise<string | undefined> {
    this.#spawn();
    const { error } = await this.ask({ do: "open", ...this.options, ...more });
    await this.end();
    return error;
  }

  /** Starts the process, and returns the reason with which its client refuses to open, or soon stops. */
  async reasonOfEnd(more: Partial<OpenOptions>): Promise<string | undefined> {
    this.#spawn();
    const answer = await this.ask({ do: "open", ...this.options, ...more });
    const { reason } = answer.ok ? await this.stopped() : answer;
    await this.end();
    return reason;
  }

  /** Waits until the client has stopped by itself. */
  stopped(): Promise<Stopped> {
    return this.#waitFor("the stop", () => this.#stopped);
  }

  /** Ends the driver's input, and waits for the exit, whatever its status and events. */
  async end(): Promise<void> {
    this.#child?.stdin.end();
    await this.#waitFor("the exit", () => this.#ended);
  }

  /** Starts the process as a bot. */
  async run(failOn: string, more: Partial<BotOptions> = {}): Promise<void> {
    this.#spawn();
    await this.call({ do: "run", ...this.options, ...more, failOn });
  }

  #spawn(): void {
    const program = fileURLToPath(new URL(`../../../sdk/${this.sdk}/conformance/run`, import.meta.url));
    assert.ok(existsSync(program), `the driver ${program} is missing`);
    this.#ended = this.#stopped = undefined;
    const child = (this.#child = spawn(program));
    const note = (text: string | Error): void => void (this.stderr += String(text));
    child.on("error", note).on("close", (status, signal) => (this.#ended = signal ?? `status ${status}`));
    child.stdin.on("error", note);
    child.stderr.setEncoding("utf8").on("data", note);
    createInterface(child.stdout).on("line", (line) => this.#lines.push(line));
  }

  ask(command: Command): Promise<Answer> {
    this.#child?.stdin.write(`${JSON.stringify(command)}\n`);
    return this.#waitFor(`the answer to ${command.do}`, () => this.#answers.shift());
  }

  /** Gives a command that must succeed, and returns the id in its answer. */
  async call(command: Command): Promise<string> {
    const { ok, error } = await this.ask(command);
    assert.ok(ok, `${this.user}: ${command.do} failed: ${error}`);
    assert.ok(ok.id || !commandsWithId.includes(command.do), `${this.user}: ${command.do} returned no id`);
    return ok.id ?? "";
  }

  /** Waits until the driver has printed all that its ledger expects. The timeout starts again with each event. */
  async catchUp(): Promise<void> {
    try {
      for (let missing = Infinity; missing > 0; missing = this.ledger.check().length) {
        await this.#waitFor("events", () => this.ledger.check().length < missing);
      }
    } catch (e) {
      const missing = this.ledger.check();
      throw new Error(`${(e as Error).message}; ${missing.length} are missing, first: ${missing.slice(0, 20).join(", ")}`, { cause: e });
    }
  }

  /** Waits until the handler has got a message this many times. */
  async shown(id: string, times: number): Promise<void> {
    await this.#waitFor(`${times} attempts at ${id}`, () => this.ledger.timesShown(id) >= times);
  }

  /** Waits until a line of stderr has all these texts. */
  async logged(...texts: string[]): Promise<void> {
    const hasAll = (line: string): boolean => texts.every((text) => line.includes(text));
    await this.#waitFor(`${JSON.stringify(texts)} in the log`, () => this.stderr.split("\n").some(hasAll));
  }

  /** Sends SIGTERM. The bot must exit cleanly, without further events. The JVM's status for that is 143. */
  async terminate(): Promise<void> {
    this.#child?.kill("SIGTERM");
    assert.match(await this.#waitFor("the exit", () => this.#ended), /^status (0|143)$/);
    this.ledger.check();
  }

  /** Sends SIGKILL, and waits for the process to end. */
  async kill(): Promise<void> {
    if (this.#child?.kill("SIGKILL")) await until(`the end of ${this.user}`, () => this.#ended);
  }

  /** Ends the driver's input. It must exit cleanly, without further events. */
  async close(): Promise<void> {
    await this.catchUp();
    this.#child?.stdin.end();
    assert.equal(await this.#waitFor("the exit", () => this.#ended), "status 0");
    this.ledger.check();
  }

  #waitFor<T>(what: string, condition: () => T): Promise<NonNullable<T>> {
    return until(`${what} of ${this.user}`, () => {
      for (const text of this.#lines.splice(0)) {
        const line = JSON.parse(text) as DriverEvent | Stopped | Answer;
        if (!("event" in line)) this.#answers.push(line);
        else if (line.event === "stopped") this.#stopped = line;
        else this.ledger.record(line);
      }
      const value = condition();
      assert.ok(value || !this.#ended, `${this.user} has ended with ${this.#ended} before ${what}`);
      return value;
    });
  }
}
