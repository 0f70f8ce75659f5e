// The open timelines. A program may poll one without subscribing, so only the garbage collector can tell that one is
// unused. The model keeps a timeline while it has a subscriber, and for a while after. Then it keeps a weak reference.
import type { Timeline } from "./api.js";
import { Feed } from "./feed.js";
import type { Model } from "./model.js";
import { watchMessages } from "./window.js";

/** A user who comes back within this time finds the chat as it was. */
const keepMs = 30_000;

interface Open {
  feed: Feed;
  timeline: Timeline;
}

export class Timelines {
  readonly #model: Model;
  readonly #create: (feed: Feed) => Timeline;
  readonly #forApp: boolean;
  readonly #open = new Map<string, { deref(): Open | undefined }>();
  readonly #kept = new Map<string, Open>();

  constructor(model: Model, create: (feed: Feed) => Timeline, forApp = false) {
    this.#forApp = forApp;
    this.#model = model;
    this.#create = create;

    watchMessages(model, (chat, ids) => this.feed(chat)?.window.noteChanged(ids));
    const update = (feed?: Feed) => {
      feed?.publish();
      feed?.fetchIfDue();
    };
    model.client.on("state", () => this.feeds().forEach(update));
    model.loaded.add((rows) => rows.forEach(({ id }) => update(this.feed(id))));
  }

  get(id: string): Timeline {
    const open = this.#open.get(id)?.deref() ?? this.#add(id);
    this.#keep(open);
    return open.timeline;
  }

  /** A chat's feed, if its timeline is open. */
  feed(id: string): Feed | undefined {
    const feed = this.#open.get(id)?.deref()?.feed;
    if (!feed) this.#open.delete(id);
    return feed;
  }

  feeds(): Feed[] {
    return [...this.#open.keys()].flatMap((id) => this.feed(id) ?? []);
  }

  /** The feed's callback refers to `open`, so that lives as long as the program has any function of the timeline. */
  #add(id: string): Open {
    const feed = new Feed(this.#model, id, this.#forApp, () => this.#keep(open));
    const open: Open = { feed, timeline: this.#create(feed) };
    this.#open.set(id, typeof WeakRef === "undefined" ? { deref: () => open } : new WeakRef(open));
    return open;
  }

  #keep(open: Open): void {
    const { id } = open.feed;
    this.#kept.set(id, open);
    this.#model.later(`timeline ${id}`, keepMs, () => this.#kept.get(id)?.feed.watched || this.#kept.delete(id));
  }
}
