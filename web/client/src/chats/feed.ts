// Keeps the snapshot of one timeline current. It grows until a jump, so that no message leaves the screen.
//
// A feed adds no listener to the model or the client, which would keep it in memory. timelines.ts passes it the changes.
import type { ChatMessage, Live, TimelineSnapshot } from "./api.js";
import type { AppSnapshot } from "./app.js";
import type { Model } from "./model.js";
import { maySend, mayVoteAndDelete } from "./rules/permissions.js";
import { lacksKeys } from "./rules/plaintext.js";
import { chatEnd } from "./rules/positions.js";
import { newChat, type Chat, type Message } from "./rules/rows.js";
import { spanAt } from "./rules/spans.js";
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
  readonly #items = new WeakMap<Message, { item: ChatMessage; rights: string } & Surroundings>();
  /** The fraction of each upload that is done, by message id. */
  readonly #uploads = new Map<string, number>();
  #slice: Slice | undefined;
  #fetches = 0;
  #fetchingNewest = false;
  #failed = false;

  /** `onWatchers` is called when a subscription has begun or ended. With `forApp`, the snapshot is an `AppSnapshot`. */
  constructor(
    model: Model,
    readonly id: string,
    readonly forApp: boolean,
    onWatchers: () => void,
  ) {
    this.#model = model;
    this.#onWatchers = onWatchers;
    const empty = { messages: [], hasOlder: false, hasNewer: false, loading: true };
    [this.#snapshot, this.#setSnapshot] = live<TimelineSnapshot>(empty, model.onError);
    this.window = new MessageWindow(model, id, {
      bounded: forApp,
      onSlice: (slice) => {
        this.#slice = slice;
        if (!forApp) this.window.pin(false);
        this.publish();
      },
      onFetch: (state, error) => {
        this.#failed = state === "failed";
        if (this.#failed && model.online && !forApp) model.onError(error);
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

  readonly loadNewer = coalesce(() => this.#whileLoading(() => this.window.newer()));

  jumpTo(id: string): Promise<boolean> {
    return this.#whileLoading(() => this.window.jumpTo(id));
  }

  publish(): void {
    const slice = this.#slice;
    if (!slice) return;
    const chat = this.#model.chats.get(this.id) ?? newChat(this.id);
    const items = slice.messages.map((row) => this.#itemOf(row, chat));
    const extras: Partial<AppSnapshot> = this.forApp ? { hasOlderHere: slice.hasOlder, failed: this.#failed } : {};
    this.#setSnapshot({
      ...extras,
      messages: keepUnchanged(this.getSnapshot().messages, items),
      hasOlder: slice.hasOlder || hasMoreOnServer(this.#model, chat, slice.messages[0]?.position),
      hasNewer: slice.hasNewer,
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
    const due = model.online && hasPast(model, chat) && !spanAt(chat?.spans, chatEnd);
    if (!due || this.#fetchingNewest) return;
    this.#fetchingNewest = true;
    model.attempt(this.#whileLoading(() => this.window.fetch()).finally(() => (this.#fetchingNewest = false)));
  }

  /** Of a chat's row, only the tick, the right to change and the encryption go into an item. So most items need not be made again. */
  #itemOf(row: Message, chat: Chat): ChatMessage {
    const rights = [maySend(chat), mayVoteAndDelete(chat), lacksKeys(chat, this.#model), chat.encryptedSince].join();
    const quoted = this.#slice?.quoted.get(row.replyTo ?? "");
    const uploaded = this.#uploads.get(row.id);
    const known = this.#items.get(row);
    const sameTick = !known?.item.tick || known.item.tick === tickOf(row, chat);
    const sameSurroundings = known?.quoted === quoted && known?.uploaded === uploaded;
    if (known?.rights === rights && sameTick && sameSurroundings) return known.item;

    const item = messageOf(row, chat, this.#model, { quoted, uploaded });
    if (this.forApp) Object.assign(item, { row });
    this.#items.set(row, { item, rights, quoted, uploaded });
    return item;
  }

  async #whileLoading<T>(work: () => Promise<T>): Promise<T> {
    this.#fetches++;
    this.publish();
    try {
      const result = await work();
      await this.#model.refresh();
      await this.window.load();
      return result;
    } finally {
      this.#fetches--;
      this.publish();
    }
  }
}
