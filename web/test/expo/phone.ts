// Runs a bundle in Hermes's shell, and does for it what a phone's native code does: timers, HTTP, WebSockets and SQLite.

import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { WebSocket } from "ws";
import { until } from "../node.js";

/** What is used of the package node-sqlite3-wasm, which only the test's copy of the example has. */
export interface Database {
  exec(sql: string): void;
  all(sql: string, parameters?: string[]): Record<string, unknown>[];
  close(): void;
}

export function openDatabase(project: string, path: string): Database {
  const { Database } = createRequire(join(project, "package.json"))("node-sqlite3-wasm");
  const db: Database = new Database(path);
  db.exec("PRAGMA locking_mode = EXCLUSIVE"); // this build has no shared memory, which a write-ahead log otherwise needs
  return db;
}

/** The shell reads ASCII. */
function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export class Phone {
  readonly alerts: string[] = [];
  /** What the app has logged or thrown. */
  readonly log: string[] = [];
  /** The header Cache-Control of each file that the app has downloaded. */
  readonly caching: unknown[] = [];
  readonly #project: string;
  readonly #folder: string;
  readonly #hermes: ChildProcessWithoutNullStreams;
  readonly #sockets = new Map<string, WebSocket>();
  readonly #databases = new Map<string, Database>();
  readonly #results: ((error: string | null, result: unknown) => void)[] = [];

  /** Starts the app. The folder has its databases. */
  constructor(project: string, folder: string, bundle: string) {
    this.#project = project;
    this.#folder = folder;
    const binary = join(project, "node_modules/hermes-engine-cli", process.platform === "darwin" ? "osx-bin" : "linux64-bin", "hermes");
    this.#hermes = spawn(binary, ["-w", "-prompt=", "-prompt2="]);
    this.#hermes.stdin.on("error", () => undefined); // it has been killed
    this.#hermes.on("exit", () => this.#results.forEach((settle) => settle(`Hermes has ended:\n${this.log.join("\n")}`, undefined)));
    for (const input of [this.#hermes.stdout, this.#hermes.stderr]) createInterface({ input }).on("line", (line) => this.#read(line));

    this.#hermes.stdin.write(`try { void (0, eval)(${asciiJson(bundle)}) } catch (error) { print(error.stack); quit() }\n`);
    this.tell("random", randomBytes(1 << 15).toString("base64"));
  }

  /** Calls a listener in the engine. */
  tell(name: string, ...args: unknown[]): void {
    this.#hermes.stdin.write(`fromHost(${asciiJson(name)}, JSON.parse(${asciiJson(JSON.stringify(args))}))\n`);
  }

  /** Runs a command of engine/main.ts. */
  run<T = unknown>(name: string, ...args: unknown[]): Promise<T> {
    return new Promise((resolve, reject) => {
      const count = this.#results.push((error, result) => (error ? reject(new Error(error)) : resolve(result as T)));
      this.tell("run", count - 1, name, args);
    });
  }

  /** Waits for a line on the screen, and returns all lines. */
  async shows(line: string): Promise<string[]> {
    let lines: string[] = [];
    await until(line, async () => (lines = await this.run<string[]>("screen")).includes(line)).catch((cause: unknown) => {
      throw new Error(`the screen lacks "${line}":\n${[...lines, ...this.alerts, ...this.log].join("\n")}`, { cause });
    });
    return lines;
  }

  async use(label: string, handler = "onPress", value?: string): Promise<void> {
    await until(label, () => this.run("use", label, handler, value));
  }

  async enter(label: string, text: string): Promise<void> {
    await this.use(label, "onChangeText", text);
    await this.use(label, "onSubmitEditing");
  }

  /** Ends the app without warning, as a phone does. An open transaction is lost. */
  async kill(): Promise<void> {
    if (this.#hermes.kill("SIGKILL")) await once(this.#hermes, "close");
    for (const socket of this.#sockets.values()) socket.terminate();
    for (const db of this.#databases.values()) db.close();
    this.#databases.clear();
  }

  database(name: string): Database {
    const path = join(this.#folder, name);
    const db = this.#databases.get(path) ?? openDatabase(this.#project, path);
    this.#databases.set(path, db);
    return db;
  }

  #read(line: string): void {
    if (line.startsWith("@host ")) {
      const [name, args] = JSON.parse(line.slice("@host ".length)) as [string, never[]];
      this.#host[name](...args);
    } else if (line !== "undefined" && line !== "") {
      this.log.push(line); // the shell also prints the value of each line of its input
    }
  }

  readonly #host: Record<string, (...args: never[]) => unknown> = {
    log: (line: string) => this.log.push(line),
    alert: (message: string) => this.alerts.push(message),
    result: (id: number, error: string | null, result: unknown) => this.#results[id](error, result),
    setTimeout: (id: string, ms: number) => setTimeout(() => this.tell(id), ms).unref(),

    call: async (id: string, name: string, args: never[]) => {
      try {
        this.tell(id, null, await this.#host[name](...args));
      } catch (error) {
        this.tell(id, String(error));
      }
    },
    fetch: async (url: string, { method, headers }: RequestInit, body: string | null) => {
      const response = await fetch(url, { method, headers, body: body === null ? undefined : Buffer.from(body, "base64") });
      if (method === "GET" && url.includes("/v1/media/")) this.caching.push(response.headers.get("Cache-Control"));
      return { status: response.status, headers: [...response.headers], body: Buffer.from(await response.arrayBuffer()).toString("base64") };
    },

    connect: (id: string, url: string, protocols: string[]) => {
      const socket = new WebSocket(url, protocols, { origin: new URL(url.replace(/^ws/, "http")).origin }); // as React Native sends it
      socket.on("open", () => this.tell(id, "open"));
      socket.on("message", (data: Buffer) => this.tell(id, "message", data.toString("base64")));
      socket.on("close", (code, reason) => this.tell(id, "close", reason.toString(), code));
      socket.on("error", () => undefined); // close follows
      this.#sockets.set(id, socket);
    },
    send: (id: string, data: string) => this.#sockets.get(id)?.send(Buffer.from(data, "base64")),
    close: (id: string, code: number) => this.#sockets.get(id)?.close(code),

    exec: (name: string, sql: string) => this.database(name).exec(sql),
    // On iOS, expo-sqlite ends a text at its first zero.
    query: (name: string, sql: string, parameters: string[]) => this.database(name).all(sql, parameters.map((text) => text.split("\0")[0])),
  };
}
