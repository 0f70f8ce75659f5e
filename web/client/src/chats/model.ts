// One tab's access to the chats. The storage is the source: every change is a transaction, after which all tabs
// read the changed rows again.
import type { Client } from "../client.js";
import { RookeryError } from "../errors.js";
import { afterSuspension } from "../lease.js";
import type { Author } from "./rules/plaintext.js";
import { newChat, type Chat, type Message } from "./rules/rows.js";
import type { Notes, Storage, Written } from "./storage/storage.js";
import { Writer } from "./storage/writer.js";
import { coalesce, Listeners } from "./tasks.js";

export class Model implements Author {
  readonly me: string;
  /** This tab's copy of the rows, which may be a moment behind. */
  readonly chats = new Map<string, Chat>();
  /** Reports what any tab has written. */
  readonly written = new Listeners<Written>();
  /** Reports the rows that have changed in `chats`. */
  readonly loaded = new Listeners<Chat[]>();
  /** Reports that `chats` has the server's list. */
  readonly listed = new Listeners<undefined>();

  readonly #tabs: ReturnType<Storage["join"]>;
  readonly #stale = new Set<string>();
  readonly #writes = new Set<Promise<unknown>>();
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>();
  #closed = false;

  constructor(
    readonly client: Client,
    readonly storage: Storage,
    readonly notes: Notes,
    readonly onError: (error: unknown) => void,
    /** Applies while the client has no encryption. */
    readonly plaintextRule: Author["plaintext"] = "refused",
  ) {
    this.me = client.user;
    this.#tabs = storage.join((ids) => this.#noteWritten(ids));
    afterSuspension.set(client, () => this.attempt(this.#catchUp()));
    client.on("state", () => this.#noteServer());
    this.#noteServer();
  }

  get plaintext(): Author["plaintext"] {
    return this.client.encryption.enabled ? "checked" : this.plaintextRule;
  }

  get online(): boolean {
    return this.client.state.status === "online";
  }

  /** Whether the server keeps delivered messages, as it last said. */
  get serverHistory(): boolean {
    return this.notes.get("serverHistory") === "true";
  }

  set serverHistory(on: boolean) {
    this.notes.set("serverHistory", String(on));
  }

  /** The rows' times are the server's, so what is compared with them must not depend on the device's clock. */
  readonly serverTime = (local = Date.now()): number => {
    return local + (this.client.serverAhead ?? Number(this.notes.get("serverAhead") ?? 0));
  };

  async storedChat(id: string): Promise<Chat> {
    return (await this.storage.read((tables) => tables.chat(id))) ?? newChat(id);
  }

  message(chat: string, id: string): Promise<Message | undefined> {
    return this.storage.read((tables) => tables.message(chat, id));
  }

  /** Runs `work`, which may await only the writer, as one transaction. */
  write<T>(work: (writer: Writer) => T | Promise<T>): Promise<T> {
    const writing = this.#write(work).finally(() => this.#writes.delete(writing));
    this.#writes.add(writing);
    return writing;
  }

  /** Resolves once `written` has reported the writes that this tab has begun, also those that nobody awaits. */
  async finishWrites(): Promise<void> {
    await Promise.allSettled([...this.#writes]);
  }

  async #write<T>(work: (writer: Writer) => T | Promise<T>): Promise<T> {
    if (this.#closed) throw new RookeryError("closed", "the client is closed");
    const [result, ids] = await this.storage.write(async (tables) => {
      const writer = new Writer(tables, this.me, this.serverTime);
      return [await work(writer), await writer.finish()] as const;
    });
    if (ids.length > 0 && !this.#closed) {
      this.#tabs.post(ids);
      this.#noteWritten(ids);
    }
    return result;
  }

  /** Is `write` for one chat. */
  update<T>(id: string, change: (chat: Chat, writer: Writer) => T | Promise<T>): Promise<T> {
    return this.write(async (writer) => change(await writer.chat(id), writer));
  }

  async loadAll(): Promise<void> {
    this.#show(await this.storage.read((tables) => tables.chats()));
  }

  /** Resolves once `chats` has all that this tab has written. */
  readonly refresh = coalesce(async () => {
    const ids = [...this.#stale];
    if (ids.length === 0) return;
    this.#stale.clear();
    const rows = await this.storage.read((tables) => Promise.all(ids.map((id) => tables.chat(id))));
    this.#show(rows.filter((chat) => chat !== undefined));
  });

  /** Reports the failure of work that nobody awaits. */
  attempt(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#closed || this.onError(error));
  }

  /** Runs work after a while, in place of any that waits under this name. */
  later(name: string, ms: number, work: () => unknown): void {
    clearTimeout(this.#timers.get(name));
    if (this.#closed) return;
    const timer = setTimeout(() => {
      this.#timers.delete(name);
      this.attempt(Promise.resolve().then(work));
    }, ms);
    this.#timers.set(name, timer);
  }

  close(): void {
    this.#closed = true;
    this.#tabs.leave();
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  async #catchUp(): Promise<void> {
    await this.loadAll();
    this.written.emit([...this.chats.keys()]);
  }

  #noteServer(): void {
    if (!this.online) return;
    this.serverHistory = this.client.state.history ?? false;
    this.notes.set("serverAhead", String(this.client.serverAhead ?? 0));
  }

  #noteWritten(ids: Written): void {
    for (const id of ids) this.#stale.add(id);
    this.attempt(this.refresh());
    this.written.emit(ids);
  }

  #show(rows: Chat[]): void {
    for (const chat of rows) {
      // An unchanged group keeps its identity, so that views can depend on it.
      const old = this.chats.get(chat.id)?.group;
      if (JSON.stringify(old) === JSON.stringify(chat.group)) chat.group = old;
      this.chats.set(chat.id, chat);
    }
    this.loaded.emit(rows);
  }
}
