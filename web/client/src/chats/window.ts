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
import { fetchAround, reach } from "./sync/past.js";
import { coalesce } from "./tasks.js";

/** By how many messages a window moves. */
const windowStep = 80;
/** How many messages a window has after a jump, and the most that a bounded one has. */
const jumpSize = 3 * windowStep;

export interface Slice {
  messages: Message[];
  /** The messages that they reply to, by id. */
  quoted: Map<string, Message>;
  /** Whether this device has more. */
  hasOlder: boolean;
  hasNewer: boolean;
}

export interface WindowOptions {
  /** A bounded window drops messages on one side as it moves to the other. Any other window grows. */
  bounded: boolean;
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
  /** How many messages the window has room for. One that grows has no limit once it has reached the chat's end. */
  #size: number | undefined;
  readonly #sizeAtEnd: number | undefined;
  /** A move that a later jump has overtaken is dropped. */
  #jumps = 0;
  #slice: Slice | undefined;

  constructor(model: Model, chat: string, options: WindowOptions) {
    this.#model = model;
    this.#chat = chat;
    this.#options = options;
    this.#rows = new RowCache(chat);
    this.#quotes = new QuoteCache(chat);
    this.#size = this.#sizeAtEnd = options.bounded ? jumpSize : undefined;
  }

  /** Reads these messages of the chat again, or all without ids. */
  noteChanged(ids?: string[]): void {
    this.#rows.invalidate(ids);
    this.#quotes.invalidate(ids);
    this.#model.attempt(this.load());
  }

  /** Reads the slice. `jumpTo`, `older` and `newer` only choose its place, so call this after them. */
  readonly load: () => Promise<void> = coalesce(async () => {
    for (;;) {
      const [start, size] = [this.#start, this.#size];
      const slice = await this.#read(start, size);
      const movedMeanwhile = start !== this.#start || size !== this.#size;
      if (movedMeanwhile) continue;

      if (!slice.hasNewer) this.#size = this.#sizeAtEnd;
      this.#slice = slice;
      return this.#options.onSlice(slice);
    }
  });

  /** A pinned window follows the chat's end. In any other, new messages push nothing out. */
  pin(pinned: boolean): void {
    if (pinned) {
      this.#start = undefined;
      this.#size = this.#sizeAtEnd;
    } else if (this.#slice) {
      const first = this.#slice.hasOlder ? this.#slice.messages[0] : undefined;
      this.#start ??= first?.position ?? chatStart;
    }
  }

  /** Gets from the server what a move from this position would show. After a failure, the device's own rows still show. */
  async fetch(position = chatEnd, side: Side = "before"): Promise<void> {
    this.#options.onFetch("running");
    await reach(this.#model, this.#chat, position, side, side === "before" ? windowStep : jumpSize).then(
      () => this.#options.onFetch("done"),
      (error: unknown) => this.#options.onFetch("failed", error),
    );
  }

  /** Moves the window so that it starts a step before a message. It returns false if there is no such message. */
  async jumpTo(id: string): Promise<boolean> {
    const model = this.#model;
    const jump = ++this.#jumps;
    if (!(await model.message(this.#chat, id))) await fetchAround(model, this.#chat, id);
    const message = await model.message(this.#chat, id);
    if (!message) return false;

    const { position, fetched } = message;
    if (fetched) for (const side of ["before", "after"] as const) await this.fetch(position, side);
    const start = await this.#stepBefore(position);
    if (jump !== this.#jumps) return true;

    // The cache would count all rows between the two places.
    if (position < (this.#slice?.messages[0]?.position ?? chatStart)) this.#rows.invalidate();
    this.#start = start;
    this.#size = jumpSize;
    return true;
  }

  jumpToEnd(): Promise<void> {
    this.#jumps++;
    this.pin(true);
    return this.load();
  }

  async older(): Promise<void> {
    const jump = this.#jumps;
    const first = this.#slice?.messages[0]?.position;
    // What is fetched must not push the shown messages out of the window.
    if (this.#start === chatStart) this.#start = first ?? chatStart;
    await this.fetch(first);
    const start = await this.#stepBefore(first);
    if (!this.#mayStep(jump)) return;

    this.#start = start;
    if (!this.#options.bounded && this.#size) this.#size += windowStep;
  }

  async newer(): Promise<void> {
    if (!this.#slice?.hasNewer) return;
    const jump = this.#jumps;
    const { messages } = this.#slice;
    await this.fetch(messages.at(windowStep - jumpSize)?.position, "after");
    if (!this.#mayStep(jump)) return;

    if (this.#options.bounded) this.#start = messages[windowStep]?.position ?? this.#start;
    else if (this.#size) this.#size += windowStep;
  }

  /** The user may have jumped, or scrolled to the end, while the page was on its way. */
  #mayStep(jump: number): boolean {
    return jump === this.#jumps && this.#start !== undefined;
  }

  async #read(from: string | undefined, size: number | undefined): Promise<Slice> {
    const { client, storage, me } = this.#model;
    // The outbox is read first: a change that leaves it meanwhile is stored by then.
    const queued = client.outbox.filter(
      ({ conversation, content }) => conversation === this.#chat && isAmendment(content),
    );
    const { chat, start, rows, quotes } = await storage.read(async (tables) => {
      const chat = await tables.chat(this.#chat);
      const start = from ?? (await tables.positionBefore(this.#chat, chatEnd, windowStep));
      const rows = await this.#rows.since(tables, start, size && size + 1);
      return { chat, start, rows, quotes: await this.#quotes.quotedBy(tables, rows) };
    });

    const waiting = [...queued, ...(chat?.heldChanges ?? [])];
    const messages = rows.slice(0, size).map((row) => withWaitingChanges(row, waiting, chat, me));
    const quoted = new Map(quotes.map((row) => [row.id, withWaitingChanges(row, waiting, chat, me)]));
    return { messages, quoted, hasOlder: start !== chatStart, hasNewer: rows.length > messages.length };
  }

  #stepBefore(position = chatEnd): Promise<string> {
    return this.#model.storage.read((tables) => tables.positionBefore(this.#chat, position, windowStep));
  }
}

/** Reports the ids of the messages that may look different now, or none if all of a chat may. */
export function watchMessages(model: Model, listener: (chat: string, ids?: string[]) => void): void {
  // A change that waits in the outbox has no row.
  const noteTarget = ({ message }: { message: Pick<Outgoing, "conversation" | "content" | "replyTo"> }) => {
    if (isAmendment(message.content)) listener(message.conversation, [message.replyTo ?? ""]);
  };
  for (const type of ["queued", "failed", "sent"] as const) model.client.on(type, noteTarget);
  model.written.add((chats) => chats.forEach((chat) => listener(chat, chats.messages?.get(chat))));
}
