import type { JsonValue } from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { decodeContent, encodeContent } from "./content.js";
import { stampOf } from "./convert.js";
import type { CipherPort } from "./encryption.js";
import { openedContent } from "./envelopes.js";
import { RookeryError } from "./errors.js";
import { Kind as WireKind } from "./gen/rookery/client/v1/client_pb.js";
import { checkCount, segment, userSegment } from "./ids.js";
import type { Login } from "./login.js";
import { storedEvents } from "./pages.js";
import type { Content, Conversation, ConversationSummary, GroupTimer, Inbox, InboxItem, Kind, StatusPost } from "./types.js";

/** The account's contact list. Its users may see this user's status posts. */
export class Contacts {
  readonly #login: Login;
  readonly #cipher: CipherPort;

  constructor(login: Login, cipher: CipherPort) {
    this.#login = login;
    this.#cipher = cipher;
  }

  list(): Promise<string[]> {
    return this.#login.pages("/v1/contacts", "contacts");
  }

  /** Adds an id, whether or not it is registered. */
  async add(user: string): Promise<void> {
    await this.#change(user, true);
  }

  async remove(user: string): Promise<void> {
    await this.#change(user, false);
  }

  async #change(user: string, added: boolean): Promise<void> {
    await this.#login.json(added ? "PUT" : "DELETE", `/v1/contacts/${userSegment(user)}`);
    if (this.#cipher.enabled) this.#cipher.run({ op: "contactChanged", user, added }).catch(() => undefined);
  }

  /** Returns those of the ids that are registered. A user may look up 1,000 a day. `anyCase` also finds `Marta` for `marta`, and returns her spelling. */
  async lookup(users: string[], { anyCase }: { anyCase?: boolean } = {}): Promise<string[]> {
    return (await this.#login.json<{ users: string[] }>("POST", "/v1/contacts/lookup", { users, anyCase })).users;
  }

  /** Returns up to 20 users whose id or name has words that begin so. The server needs the setting `directory`. */
  async search(text: string, options: { signal?: AbortSignal } = {}): Promise<{ user: string; name: string }[]> {
    return (await this.#login.json<{ users: { user: string; name: string }[] }>("GET", `/v1/users?${new URLSearchParams({ q: text })}`, undefined, options)).users;
  }
}

/** Posts that contacts see for 24 hours. No event announces one. */
export class Statuses {
  readonly #login: Login;
  readonly #cipher: CipherPort;

  constructor(login: Login, cipher: CipherPort) {
    this.#login = login;
    this.#cipher = cipher;
  }

  /** Shows a post to all contacts, to `only` some, or to all `except` some. */
  async post(content: Content | string, audience: { only?: string[]; except?: string[] } = {}): Promise<{ id: string; expiresAt: number }> {
    const { kind, payload } = encodeContent(content);
    const { only, except } = audience;
    const body = { kind: WireKind[kind], payload: base64Encode(payload), only, except };
    if (this.#cipher.enabled) {
      const names = (users: string[]): Set<string> => new Set(users.map((user) => user.toLowerCase()));
      const [shown, hidden] = [only && names(only), names(except ?? [])];
      const readers = (await new Contacts(this.#login, this.#cipher).list()).filter((user) => (shown?.has(user.toLowerCase()) ?? true) && !hidden.has(user.toLowerCase()));
      const sealed = await this.#cipher.run({ op: "encryptStatus", audience: readers, kind, payload: body.payload });
      if (sealed.encrypted) Object.assign(body, { kind: "ENCRYPTED", payload: sealed.payload });
    }
    const { id, expiresAt } = await this.#login.json<{ id: string; expiresAt: string }>("POST", "/v1/statuses", body);
    return { id, expiresAt: Date.parse(expiresAt) };
  }

  /** Returns this user's posts and its contacts', by author and then by time. */
  async list(): Promise<StatusPost[]> {
    const posts = await this.#login.pages<{ id: string; user: string; kind: Kind; payload: string; time: string; expiresAt: string }>("/v1/statuses", "statuses");
    const open = async (user: string, kind: WireKind, payload: string): Promise<Pick<StatusPost, "content" | "protection">> =>
      this.#cipher.enabled ? openedContent(await this.#cipher.run({ op: "decryptStatus", user, kind, payload })) : { content: decodeContent(kind, base64Decode(payload)) };
    return Promise.all(
      posts.map(async ({ id, user, kind, payload, time, expiresAt }) => ({
        id,
        user,
        ...(await open(user, WireKind[kind], payload)),
        ...stampOf(BigInt(time)),
        expiresAt: Date.parse(expiresAt),
      })),
    );
  }

  /** Tells the author that this user has seen the post. */
  async view(id: string): Promise<void> {
    await this.#login.json("POST", `/v1/statuses/${segment("id", id)}/views`);
  }

  async viewers(id: string): Promise<string[]> {
    return this.#login.pages(`/v1/statuses/${segment("id", id)}/views`, "users");
  }

  async delete(id: string): Promise<void> {
    await this.#login.json("DELETE", `/v1/statuses/${segment("id", id)}`);
  }
}

interface ConversationRow extends Pick<InboxItem, "unread" | "muted" | "accepted" | "name" | "picture" | "data"> {
  conversation: { user?: string; group?: string };
  time?: string;
  order?: string;
  readUpTo?: string;
  mutedUntil?: string;
  last?: JsonValue;
  receipt?: ReceiptRow;
}

interface ReceiptRow {
  deliveredUpTo: string;
  readUpTo: string;
  undelivered?: { first: string; last: string }[];
}

function listedReceipt({ deliveredUpTo, readUpTo, undelivered = [] }: ReceiptRow): InboxItem["receipt"] {
  return {
    deliveredUpTo: Number(deliveredUpTo),
    readUpTo: Number(readUpTo),
    undelivered: undelivered.map(({ first, last }) => ({ first: Number(first), last: Number(last) })),
  };
}

interface ConversationPage {
  conversations?: ConversationRow[];
  next?: string;
  end?: boolean;
  unreadTotal: number;
}

interface ListedRows {
  rows: ConversationRow[];
  unreadTotal: number;
  pages: number;
}

function idOf({ conversation }: ConversationRow): string {
  return conversation.user ?? conversation.group ?? "";
}

/** The server's list of conversations, which is the same on all devices. */
export class Conversations {
  readonly #login: Login;
  readonly #cipher: CipherPort;

  constructor(login: Login, cipher: CipherPort) {
    this.#login = login;
    this.#cipher = cipher;
  }

  /** Returns the conversations, newest first. Channels are not among them. With `last: false`, it does not wait for the encryption to judge the last messages. */
  async list({ last = true }: { last?: boolean } = {}): Promise<ConversationSummary[]> {
    return this.#items((await this.#read("", Infinity)).rows, last);
  }

  /** Is `list` with names, pictures, `data`, receipts and the total of unread messages. `unread` leaves out what is read, and `limit` all but the newest. */
  async inbox({ unread = false, limit }: { unread?: boolean; limit?: number } = {}): Promise<Inbox> {
    const { rows, unreadTotal } = await this.#read(`details=true&unread=${unread}&`, limit ? checkCount("limit", limit) : Infinity);
    return { conversations: await this.#items(rows, true), unreadTotal };
  }

  /** A conversation that gets a message moves ahead of the pages that are still to come, so a long list's beginning is read again. */
  async #read(query: string, most: number): Promise<ListedRows> {
    const all = await this.#readPages(query, most, () => false);
    if (all.pages === 1) return all;

    const newest = BigInt(all.rows[0]?.time ?? 0);
    const beginning = await this.#readPages(query, most, (row) => BigInt(row.time ?? 0) <= newest);
    const readAgain = new Set(beginning.rows.map(idOf));
    return { ...beginning, rows: [...beginning.rows, ...all.rows.filter((row) => !readAgain.has(idOf(row)))].slice(0, most) };
  }

  async #readPages(query: string, most: number, isOldEnough: (row: ConversationRow) => boolean): Promise<ListedRows> {
    const rows: ConversationRow[] = [];
    for (let after = "", pages = 1; ; pages++) {
      const path = `/v1/conversations?${query}limit=${Math.min(most - rows.length, 256)}${after && `&after=${encodeURIComponent(after)}`}`;
      const { conversations = [], next, end, unreadTotal } = await this.#login.json<ConversationPage>("GET", path);
      rows.push(...conversations);
      const hasEnough = rows.length >= most || conversations.some(isOldEnough);
      if (end || hasEnough || next === undefined) return { rows, unreadTotal, pages };
      if (next === after) throw new RookeryError("protocol", "the pages of /v1/conversations do not advance");
      after = next;
    }
  }

  async #items(rows: ConversationRow[], last: boolean): Promise<InboxItem[]> {
    const events = await storedEvents(last ? rows.flatMap((row) => row.last ?? []) : [], this.#cipher);
    const lasts = new Map(events.flatMap((event) => (event.type === "message" ? [[event.message.conversation, { last: event.message }]] : [])));
    return rows.map((row) => ({
      conversation: idOf(row),
      time: stampOf(BigInt(row.time ?? 0)).time,
      order: Number(row.order ?? 0),
      unread: row.unread,
      muted: row.muted,
      ...(row.readUpTo && { readUpTo: Number(row.readUpTo) }),
      ...(row.accepted && { accepted: true }),
      ...(row.mutedUntil && { mutedUntil: Date.parse(row.mutedUntil) }),
      ...(row.name && { name: row.name }),
      ...(row.picture && { picture: row.picture }),
      ...(row.data && { data: row.data }),
      ...(row.receipt && { receipt: listedReceipt(row.receipt) }),
      ...lasts.get(idOf(row)),
    }));
  }

  /** The latest changes of the disappearing timer, oldest first. The server sees none in a direct chat after the clock `encryptedAt`. */
  async timers(conversation: Conversation): Promise<{ timers: GroupTimer[]; encryptedAt?: string }> {
    const path = `/v1/conversations/${userSegment(conversation)}/timers`;
    const { timers, encryptedAt } = await this.#login.json<{ timers: { seconds: number; time: string }[]; encryptedAt?: string }>("GET", path);
    const clockOf = (time: string) => stampOf(BigInt(time)).clock;
    return { timers: timers.map(({ seconds, time }) => ({ seconds, clock: clockOf(time) })), ...(encryptedAt && { encryptedAt: clockOf(encryptedAt) }) };
  }

  /** Takes unread messages that were deleted or have disappeared out of the unread count and the badge. It sends no receipt. */
  async dismiss(conversation: Conversation, orders: number[]): Promise<void> {
    const perRequest = 256;
    for (let i = 0; i < orders.length; i += perRequest) {
      await this.#login.json("POST", `/v1/conversations/${userSegment(conversation)}/dismiss`, { orders: orders.slice(i, i + perRequest).map(String) });
    }
  }

  /** Stops a conversation's push notifications until a time, or until `unmute`. */
  async mute(conversation: Conversation, until?: number): Promise<void> {
    const body = until === undefined ? undefined : { until: new Date(checkCount("until", until, Date.UTC(9999, 0))).toISOString() };
    await this.#login.json("PUT", `/v1/conversations/${userSegment(conversation)}/mute`, body);
  }

  async unmute(conversation: Conversation): Promise<void> {
    await this.#login.json("DELETE", `/v1/conversations/${userSegment(conversation)}/mute`);
  }
}
