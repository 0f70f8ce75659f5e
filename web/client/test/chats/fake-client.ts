// A client of the user "me" whose events and answers a test chooses. The model on it is the real one. It also runs in a browser.
import { openChats, type ChatsOptions } from "../../src/chats/index.js";
import type * as sdk from "../../src/index.js";
import { devices } from "../../src/login.js";
import { memoryStore } from "../../src/store.js";

type Entries = sdk.MessagePage["events"];

const underWay = new Set<Promise<unknown>>();

/** Makes `settled` wait for a call of a store or a database. */
export function track<T>(call: Promise<T>): Promise<T> {
  const ended = call.catch(() => undefined).then(() => underWay.delete(ended));
  underWay.add(ended);
  return call;
}

function nextTurn(): Promise<unknown> {
  return new Promise((resolve) => (globalThis.setImmediate ?? scheduler.postTask.bind(scheduler))(resolve));
}

/** The rest of the model's work is all promises, so it has ended by the next turn of the event loop. */
export async function settled(): Promise<void> {
  do {
    await Promise.all(underWay);
    await nextTurn();
  } while (underWay.size > 0);
}

export class FakeClient {
  readonly user = "me";
  device = 1;
  state: sdk.ConnectionState = { status: "online", synced: false, history: true };
  outbox: (sdk.Outgoing & { after?: string; lifetime?: sdk.Lifetime })[] = [];

  /** What the server has. `entries` are both its newest page and its groups' log. */
  server = {
    time: 0,
    entries: [] as Entries,
    inbox: [] as sdk.InboxItem[],
    groups: [] as sdk.Group[],
    read: 0,
  };

  readonly history = { page: async () => ({ events: this.server.entries }) };
  readonly encryption = { enabled: true };
  readonly recovery = {};
  readonly contacts = { list: async () => [], add: async () => undefined };
  readonly account = { blocked: async () => [], profile: async () => ({}) };
  firstDevice = async () => 1;
  readonly groups = {
    list: async () => this.server.groups,
    get: async (group: string) => this.server.groups[0] ?? { group, type: "GROUP", name: "" },
    history: async () => ({ events: this.server.entries, end: true }),
  };
  readonly conversations = {
    list: async () => this.server.inbox,
    inbox: async () => ({ conversations: this.server.inbox }),
    timers: async () => ({ timers: [] }),
    dismiss: async () => undefined,
  };

  readonly #listeners: [string, (event: sdk.ClientEvent) => void][] = [];
  #handler?: (events: sdk.StoredEvent[]) => unknown;

  constructor(store: sdk.Store = memoryStore()) {
    devices.set(this, { store, firstDevice: () => this.firstDevice() });
  }

  /** The half second keeps the time from falling below a whole one between two readings of the device's clock. */
  get serverAhead() {
    return this.server.time + 500 - Date.now();
  }

  on(type: string, listener: (event: sdk.ClientEvent) => void) {
    this.#listeners.push([type, listener]);
  }

  receiveBatch(handler: (events: sdk.StoredEvent[]) => unknown) {
    this.#handler = handler;
  }

  read(_conversation: string, order: number) {
    this.server.read = order;
  }

  async queue(
    conversation: string,
    content: sdk.Content,
    { id = "", replyTo, after, safetyNumber, lifetime }: sdk.SendOptions,
  ) {
    const message = { conversation, content, id, replyTo, queuedAt: Date.now(), ...(safetyNumber && { safetyNumber }) };
    this.outbox.push({ ...message, ...(after && { after }), ...(lifetime && { lifetime }) });
    this.#emit({ type: "queued", message });
    return message;
  }

  open(options: ChatsOptions = {}) {
    const onError = (error: unknown) => void Promise.reject(error); // which fails the test
    return openChats(this as unknown as sdk.Client, { onError, ...options });
  }

  close() {
    return this.setState({ status: "closed", synced: false });
  }

  async setState(change: Partial<sdk.ConnectionState>) {
    this.state = { ...this.state, ...change };
    this.#emit({ type: "state", state: this.state });
    await settled();
  }

  async deliver(...events: sdk.StoredEvent[]) {
    const copies = structuredClone(events);
    await this.#handler?.(copies);
    for (const event of copies) {
      if (event.type === "sent" || event.type === "failed")
        this.outbox = this.outbox.filter(({ id }) => id !== event.message.id);
      this.#emit(event);
    }
    await settled();
  }

  /** A gap makes an open timeline fetch the newest page. */
  async deliverPage(entries: Entries) {
    await settled();
    this.server.entries = entries;
    await this.deliver({ type: "skipped", count: 1 });
  }

  #emit(event: sdk.ClientEvent) {
    for (const [type, listener] of this.#listeners) if (type === event.type) listener(event);
  }
}
