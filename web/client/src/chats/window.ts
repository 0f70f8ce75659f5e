// A chat may have any length, so a view holds only a window of it, which moves or grows as the user scrolls.
import type { Outgoing } from "../types.js";
import type { Model } from "./model.js";
import { QuoteCache } from "./quotes.js";
import { withWaitingChanges } from "./rules/amend.js";
import { isAmendment } from "./rules/kinds.js";
import type { Side } from "./rules/pages.js";
import { chatEnd, chatStart } from "./rules/positions.js";
import type { Message } from "./rules/rows.js";
import { RowCache } from "./storage/cache.js";
import { reach } from "./sync/past.js";
import { coalesce } from "./tasks.js";

/** By how many messages a window moves. */
export const windowStep = 80;

export interface Slice {
  messages: Message[];
  /** The messages that they reply to, by id. */
  quoted: Map<string, Message>;
  /** Whether this device has more. */
  hasOlder: boolean;
  hasNewer: boolean;
}

export interface WindowOptions {
  /** The most messages in a slice. Without it, a slice always reaches the chat's end. */
  capacity?: number;
  onSlice(slice: Slice): void;
  /** Reports how the last request for the server's history stands. */
  onFetch(state: "running" | "done" | "failed", error?: unknown): void;
}

export class MessageWindow {
  readonly #model: Model;
  readonly #chat: string;
  readonly #options: WindowOptions;
  readonly #rows: RowCache;
  readonly #quotes: QuoteCache;
  /** The position of the first message. Without one, the window follows the end. */
  #start: string | undefined;
  /** Set by the first `load`. Until then, the view may still be choosing where to start. */
  #begun = false;
  #slice: Slice | undefined;

  constructor(model: Model, chat: string, options: WindowOptions) {
    this.#model = model;
    this.#chat = chat;
    this.#options = options;
    this.#rows = new RowCache(chat);
    this.#quotes = new QuoteCache(chat);
  }

  get following(): boolean {
    return this.#start === undefined;
  }

  /** Reads these messages of the chat again, or all without ids. */
  noteChanged(ids?: string[]): void {
    this.#rows.invalidate(ids);
    this.#quotes.invalidate(ids);
    if (this.#begun) this.#model.attempt(this.load());
  }

  /** Keeps a loaded window current, until the result is called. */
  watch(): () => void {
    return watchMessages(this.#model, (chat, ids) => chat === this.#chat && this.noteChanged(ids));
  }

  readonly load: () => Promise<void> = coalesce(async () => {
    this.#begun = true;
    const { client, storage, me } = this.#model;
    const { capacity } = this.#options;
    const { following } = this;
    // The outbox is read first: a change that leaves it meanwhile is stored by then.
    const queued = client.outbox.filter(
      ({ conversation, content }) => conversation === this.#chat && isAmendment(content),
    );
    const { chat, start, rows, quotes } = await storage.read(async (tables) => {
      const chat = await tables.chat(this.#chat);
      const start = this.#start ?? (await tables.positionBefore(this.#chat, chatEnd, windowStep));
      const rows = await this.#rows.since(tables, start, capacity && capacity + 1);
      return { chat, start, rows, quotes: await this.#quotes.quotedBy(tables, rows) };
    });
    // The user has scrolled away from the end, or to it, meanwhile.
    if (following !== this.following) return this.#model.attempt(this.load());

    const waiting = [...queued, ...(chat?.heldChanges ?? [])];
    const messages = rows.slice(0, capacity).map((row) => withWaitingChanges(row, waiting, chat, me));
    const quoted = new Map(quotes.map((row) => [row.id, withWaitingChanges(row, waiting, chat, me)]));
    this.#slice = { messages, quoted, hasOlder: start !== chatStart, hasNewer: rows.length > messages.length };
    this.#options.onSlice(this.#slice);
  });

  follow(): void {
    this.#start = undefined;
  }

  /** Stops following the end, so that new messages push nothing out. */
  hold(): void {
    const first = this.#slice?.hasOlder ? this.#slice.messages[0] : undefined;
    this.#start ??= first?.position ?? chatStart;
  }

  /** Gets from the server what a move from this position would show. After a failure, the device's own rows still show. */
  async fetch(position = chatEnd, side: Side = "before", count?: number): Promise<void> {
    count ??= side === "before" ? windowStep : (this.#options.capacity ?? windowStep);
    this.#options.onFetch("running");
    await reach(this.#model, this.#chat, position, side, count).then(
      () => this.#options.onFetch("done"),
      (error: unknown) => this.#options.onFetch("failed", error),
    );
  }

  /** Moves the window so that it starts a step before a position. */
  async moveTo(position: string): Promise<void> {
    this.#start = await this.#stepBefore(position);
    this.#rows.invalidate();
    await this.load();
  }

  async older(): Promise<void> {
    const first = this.#slice?.messages[0]?.position;
    // What is fetched must not push the shown messages out of the window.
    if (this.#start === chatStart) this.#start = first ?? chatStart;
    await this.fetch(first);
    const start = await this.#stepBefore(first);
    if (!this.following) this.#start = start;
    await this.load();
  }

  async newer(): Promise<void> {
    const start = this.#slice?.messages[windowStep]?.position ?? this.#start;
    await this.fetch(start, "after");
    if (!this.following) this.#start = start;
    await this.load();
  }

  #stepBefore(position = chatEnd): Promise<string> {
    return this.#model.storage.read((tables) => tables.positionBefore(this.#chat, position, windowStep));
  }
}

/** Reports the ids of the messages that may look different now, or none if all of a chat may. The result ends that. */
export function watchMessages(model: Model, listener: (chat: string, ids?: string[]) => void): () => void {
  // A change that waits in the outbox has no row.
  const noteTarget = ({ message }: { message: Pick<Outgoing, "conversation" | "content" | "replyTo"> }) => {
    if (isAmendment(message.content)) listener(message.conversation, [message.replyTo ?? ""]);
  };
  const stops = [
    model.written.add((chats) => chats.forEach((chat) => listener(chat, chats.messages?.get(chat)))),
    model.client.on("queued", noteTarget),
    model.client.on("failed", noteTarget),
    model.client.on("sent", noteTarget),
  ];
  return () => stops.forEach((stop) => stop());
}
