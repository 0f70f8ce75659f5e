// The messages that the server keeps after their delivery.

import { fromJson, type JsonValue } from "@bufbuild/protobuf";
import { Blob } from "./blob.js";
import { present } from "./content.js";
import { groupEventOf, incomingOf } from "./convert.js";
import type { CipherPort } from "./encryption.js";
import { messageEntry, protectionOf } from "./envelopes.js";
import { hasCode } from "./errors.js";
import { Kind, ServerFrameSchema } from "./gen/rookery/client/v1/client_pb.js";
import { readParts } from "./http.js";
import { checkMessageId, userSegment } from "./ids.js";
import type { Login } from "./login.js";
import type { Conversation, GroupEvent, IncomingEvent, Message } from "./types.js";

const exportTimeout = 60_000;
const deletionsKept = 1024;

/** What the removal of an encrypted message needs of the client. */
interface Deleter {
  readonly encryption: { isEncrypted(conversation: Conversation): Promise<boolean> };
  readonly recovery: { forgetMessages(conversation: Conversation, ids: string[]): Promise<void> };
  send(to: Conversation, content: { type: "delete" }, options: { replyTo: string }): Promise<unknown>;
}

/** Give at most one of `before`, `after` and `around`. Without any, the page is the newest. */
export interface PageOptions {
  before?: string;
  after?: string;
  /** The id of a message. */
  around?: string;
  /** 50 by default, and 256 at most. Edits and reactions do not count. */
  limit?: number;
  signal?: AbortSignal;
}

/** A page may be short or empty before the end. Each cursor is absent at its end. */
export interface MessagePage {
  /** Oldest first. Edits and reactions follow their target, and a deletion stands in its place. */
  events: (IncomingEvent | GroupEvent)[];
  before?: string;
  after?: string;
}

export interface SearchOptions extends Pick<PageOptions, "before" | "limit" | "signal"> {
  conversation?: Conversation;
}

export interface SearchPage {
  /** Newest first, with their latest edits applied. There may be none before the end. */
  messages: Message[];
  before?: string;
}

/** Converts stored frames. Nothing vouches for them, so plaintext in a conversation that is encrypted now is `downgraded`, and its deletions and timers are dropped. */
export async function storedEvents(frames: JsonValue[], cipher: CipherPort, signal?: AbortSignal): Promise<MessagePage["events"]> {
  const bodies = frames.map((json) => fromJson(ServerFrameSchema, json, { ignoreUnknownFields: true }).body);
  const messages = bodies.flatMap((body) => (body.case === "deliver" || body.case === "post" ? [body.value] : []));
  const protections = cipher.enabled && messages.length > 0 ? await cipher.run({ op: "judge", entries: messages.map(messageEntry) }, signal) : [];
  return bodies.flatMap((body): MessagePage["events"] => {
    if (body.case === "groupEvent") return [groupEventOf(body.value)];
    if (body.case !== "deliver" && body.case !== "post") return [];
    const protection = protections.shift() ?? "plain";
    if (!protection) return [];
    const { message } = incomingOf(protection === "unreadable" ? { ...body.value, kind: Kind.ENCRYPTED, payload: new Uint8Array(), replyTo: "", mentions: [] } : body.value);
    return [{ type: "message", message: { ...message, ...protectionOf({ protection }) } }];
  });
}

function path(conversation: Conversation): string {
  return `/v1/conversations/${userSegment(conversation)}/messages`;
}

/** Reads and deletes the history on the server. `Client.state.history` says whether it keeps one. */
export class History {
  readonly #login: Login;
  readonly #cipher: CipherPort;
  readonly #client: Deleter;
  /** The latest messages for which `remove` has sent a deletion. A program that calls it for each sent deletion must not loop. */
  readonly #deleted = new Set<string>();

  constructor(login: Login, cipher: CipherPort, client: Deleter) {
    this.#client = client;
    this.#login = login;
    this.#cipher = cipher;
  }

  /** Encrypted messages are `unreadable` here, because a key works once. */
  async page(conversation: Conversation, { before, after, around, limit, signal }: PageOptions = {}): Promise<MessagePage> {
    return this.#get(path(conversation), { before, after, around, limit }, signal);
  }

  /** Finds the messages that have all the words, in any case and with or without accents. Encrypted messages are not searched. */
  async search(words: string, { conversation, before, limit, signal }: SearchOptions = {}): Promise<SearchPage> {
    const { events, ...cursor } = await this.#get("/v1/search", { q: words, conversation, before, limit }, signal);
    return { messages: events.flatMap((event) => (event.type === "message" ? [event.message] : [])), ...cursor };
  }

  /** Deletes this user's history of a conversation. Other users, and all devices, keep their copies. */
  async clear(conversation: Conversation): Promise<void> {
    await this.#login.json("DELETE", path(conversation));
  }

  /** Deletes one message from the user's own history on the server. */
  async clearMessage(conversation: Conversation, id: string): Promise<void> {
    await this.#login.json("DELETE", `${path(conversation)}?id=${encodeURIComponent(id)}`);
  }

  /** Removes a message for everyone, as its author or a group's admin. In an encrypted conversation it also sends a `delete`, because devices obey only that. */
  async remove(conversation: Conversation, id: string): Promise<void> {
    const [route, key] = [`${path(conversation)}/${checkMessageId("id", id)}`, `${conversation} ${id}`];
    const isEncrypted = await this.#client.encryption.isEncrypted(conversation);
    await this.#login.json("DELETE", route).catch((e: unknown) => {
      if (!isEncrypted || !hasCode(e, "not_found", "failed_precondition")) throw e; // devices may have a message that the server no longer has
    });
    if (!isEncrypted) return;

    if (!this.#deleted.has(key)) {
      if (this.#deleted.size >= deletionsKept) this.#deleted.clear();
      this.#deleted.add(key);
      await this.#client.send(conversation, { type: "delete" }, { replyTo: id }).catch((e: unknown) => {
        this.#deleted.delete(key);
        throw e;
      });
    }
    await this.#client.recovery.forgetMessages(conversation, [id]);
  }

  /** Returns a zip file of all that the server holds about this user. */
  export({ signal }: { signal?: AbortSignal } = {}): Promise<Blob> {
    const read = async (response: Response, progressed: () => void): Promise<Blob> => {
      const parts: Blob[] = []; // a browser may move these to its disk
      await readParts(response, (part) => {
        parts.push(new Blob([part]));
        progressed();
      });
      return new Blob(parts, { type: response.headers.get("Content-Type") ?? "" });
    };
    return this.#login.send({ method: "GET", path: "/v1/export", repeatable: true, timeoutMs: exportTimeout, signal, read });
  }

  async #get(route: string, fields: Record<string, string | number | undefined>, signal?: AbortSignal): Promise<MessagePage> {
    const query = new URLSearchParams(Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])));
    const { messages = [], before, after } = await this.#login.json<{ messages?: JsonValue[]; before?: string; after?: string }>("GET", `${route}?${query.toString()}`, undefined, { signal });
    return { events: await storedEvents(messages, this.#cipher, signal), ...present({ before, after }) };
  }
}
