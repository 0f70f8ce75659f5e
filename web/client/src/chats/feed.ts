// Keeps the snapshot of one timeline current. It only grows, so that no message leaves the screen.
//
// A feed adds no listener to the model or the client, which would keep it in memory. timelines.ts passes it the changes.
import type { ChatMessage, Live, TimelineSnapshot } from "./api.js";
import type { Model } from "./model.js";
import { maySend } from "./rules/permissions.js";
import { newChat, type Chat, type Message } from "./rules/rows.js";
import { tickOf } from "./rules/ticks.js";
import { keepUnchanged, live, messageOf, type Surroundings } from "./snapshots.js";
import { hasMoreOnServer, hasPast } from "./sync/past.js";
import { coalesce } from "./tasks.js";
import { MessageWindow, type Slice } from "./window.js";

export class Feed implements Live<TimelineSnapshot> {
  readonly window: MessageWindow;
  readonly #model: Model;
  readonly #snapshot: Live<TimelineSnapshot>;
  readonly #setSnapshot: (next: TimelineSnapshot) => void;
  readonly #onWatchers: () => void;
  readonly #subscriptions = new Set<unknown>();
  /** The public form of each row, and what else it was made from. */
  readonly #items = new WeakMap<Message, { item: ChatMessage; canSend: boolean } & Surroundings>();
  /** The fraction of each upload that is done, by message id. */
  readonly #uploads = new Map<string, number>();
  #slice: Slice | undefined;
  #fetches = 0;

  /** `onWatchers` is called when a subscription has begun or ended. */
  constructor(
    model: Model,
    readonly id: string,
    onWatchers: () => void,
  ) {
    this.#model = model;
    this.#onWatchers = onWatchers;
    const empty = { messages: [], hasOlder: false, loading: true };
    [this.#snapshot, this.#setSnapshot] = live<TimelineSnapshot>(empty, model.onError);
    this.window = new MessageWindow(model, id, {
      onSlice: (slice) => {
        this.#slice = slice;
        this.window.hold();
        this.publish();
      },
      onFetch(state, error) {
        if (state === "failed" && model.online) model.onError(error);
      },
    });
    this.fetchIfDue();
    model.attempt(this.window.load());
  }

  get watched(): boolean {
    return this.#subscriptions.size > 0;
  }

  readonly getSnapshot = (): TimelineSnapshot => this.#snapshot.getSnapshot();

  readonly subscribe = (listener: () => void): (() => void) => {
    const stop = this.#snapshot.subscribe(listener);
    this.#subscriptions.add(stop);
    this.#onWatchers();
    return () => {
      stop();
      this.#subscriptions.delete(stop);
      this.#onWatchers();
    };
  };

  readonly loadOlder = coalesce(() => this.#whileLoading(() => this.window.load().then(() => this.window.older())));

  publish(): void {
    const slice = this.#slice;
    if (!slice) return;
    const chat = this.#model.chats.get(this.id) ?? newChat(this.id);
    const items = slice.messages.map((row) => this.#itemOf(row, chat));
    this.#setSnapshot({
      messages: keepUnchanged(this.getSnapshot().messages, items),
      hasOlder: slice.hasOlder || hasMoreOnServer(this.#model, chat, slice.messages[0]?.position),
      loading: this.#fetches > 0,
    });
  }

  noteUpload(id: string, done: number): void {
    this.#uploads.set(id, done);
    this.publish();
  }

  /** The newest page is due at first, and after a gap. */
  fetchIfDue(): void {
    const model = this.#model;
    const chat = model.chats.get(this.id);
    const due = model.online && hasPast(model, chat) && !chat?.spans;
    if (due && this.#fetches === 0) model.attempt(this.#whileLoading(() => this.window.fetch()));
  }

  /** Of a chat's row, only the tick and the right to send go into an item. So most items need not be made again. */
  #itemOf(row: Message, chat: Chat): ChatMessage {
    const canSend = maySend(chat);
    const quoted = this.#slice?.quoted.get(row.replyTo ?? "");
    const uploaded = this.#uploads.get(row.id);
    const known = this.#items.get(row);
    const sameTick = !known?.item.tick || known.item.tick === tickOf(row, chat);
    const sameSurroundings = known?.quoted === quoted && known?.uploaded === uploaded;
    if (known?.canSend === canSend && sameTick && sameSurroundings) return known.item;

    const item = messageOf(row, chat, this.#model.me, { quoted, uploaded });
    this.#items.set(row, { item, canSend, quoted, uploaded });
    return item;
  }

  async #whileLoading(work: () => Promise<unknown>): Promise<void> {
    this.#fetches++;
    this.publish();
    try {
      await work();
      await this.#model.refresh();
      await this.window.load();
    } finally {
      this.#fetches--;
      this.publish();
    }
  }
}
