// One transaction, as the rules see it.
import { forgetContent } from "../rules/changes.js";
import { hasEnded, isQuiet, isReassignment } from "../rules/kinds.js";
import { chatStart, timeOf } from "../rules/positions.js";
import { reopenDisplaced } from "../rules/receipts.js";
import { newChat, type Chat, type Message, type Records } from "../rules/rows.js";
import { isMissed } from "../rules/ticks.js";
import { forgetUnfetched } from "../rules/unfetched.js";
import type { Tables, Written } from "./storage.js";

export class Writer implements Records {
  readonly tables: Tables;
  readonly #touched = new Map<string, Chat>();
  /** The ids of the stored and deleted messages, by chat. */
  readonly #changed = new Map<string, Set<string>>();
  readonly #cleared = new Set<string>();

  constructor(
    tables: Tables,
    readonly me: string,
    readonly serverTime: (local?: number) => number,
  ) {
    const note = (chat: string, id: string) => this.#changed.set(chat, (this.#changed.get(chat) ?? new Set()).add(id));
    this.tables = {
      ...tables,
      putMessage: (message) => {
        note(message.chat, message.id);
        tables.putMessage(message);
      },
      deleteMessage: (chat, id) => {
        note(chat, id);
        tables.deleteMessage(chat, id);
      },
      clear: (chat) => {
        this.#cleared.add(chat);
        tables.clear(chat);
      },
    };
  }

  async chat(id: string): Promise<Chat> {
    const chat = this.#touched.get(id) ?? (await this.tables.chat(id)) ?? newChat(id);
    this.#touched.set(id, chat);
    return chat;
  }

  get(chat: string, id: string): Promise<Message | undefined> {
    return this.tables.message(chat, id);
  }

  since(chat: string, position: string): Promise<Message[]> {
    return this.tables.since(chat, position);
  }

  findLast(chat: string, test: (message: Message) => boolean): Promise<Message | undefined> {
    return this.tables.findLast(chat, test);
  }

  async sentSince(chat: string, order: number): Promise<Message[]> {
    const isSent = (message: Message) => message.from === this.me && message.order > 0;
    const earlier = await this.tables.findLast(chat, (message) => isSent(message) && message.order < order);
    const later = await this.since(chat, earlier?.position ?? chatStart);
    return later.filter((message) => isSent(message) && message.order >= order);
  }

  async put(message: Message): Promise<void> {
    const chat = await this.chat(message.chat);
    if (message.state === "failed") chat.failedAt = Date.now();
    this.tables.putMessage({ ...message, revision: message.revision + 1 });
  }

  async remove(message: Message): Promise<void> {
    await forgetContent(this, await this.chat(message.chat), message);
    this.tables.deleteMessage(message.chat, message.id);
  }

  async removeFile({ chat, id }: Pick<Message, "chat" | "id">): Promise<void> {
    forgetUnfetched(await this.chat(chat), id);
    this.tables.deleteFile(chat, id);
  }

  /** Saves each chat that the transaction has touched, once. */
  async finish(): Promise<Written> {
    for (const chat of this.#touched.values()) {
      await reopenDisplaced(this, chat);
      await saveChat(this.tables, chat);
    }

    const chats = [...this.#touched.keys()];
    const uncleared = chats.filter((chat) => !this.#cleared.has(chat));
    const messages = new Map(uncleared.map((chat) => [chat, [...(this.#changed.get(chat) ?? [])]]));
    return Object.assign(chats, { messages });
  }
}

/** Saves a chat with its last message, so that the list needs no other row. */
export async function saveChat(tables: Tables, chat: Chat): Promise<void> {
  chat.last = await tables.findLast(chat.id, ({ body }) => !isQuiet(body));
  if (chat.last && isReassignment(chat.last)) {
    chat.last = (await tables.findLast(chat.id, (row) => !isQuiet(row.body) && !isReassignment(row))) ?? chat.last;
  }
  chat.time = Math.max(chat.last?.time ?? chat.time, timeOf(chat.sealed?.at(-1)?.clock ?? "0"));

  let newest = chat.last;
  if (newest?.body.type === "trust") {
    newest = await tables.findLast(chat.id, ({ body }) => body.type !== "trust" && !isQuiet(body));
  }
  chat.missed = newest && isMissed(newest, chat) ? newest : undefined;

  if (hasEnded(chat) && chat.failedAt && !(await tables.findLast(chat.id, ({ state }) => state === "failed"))) {
    chat.failedAt = undefined;
  }
  tables.putChat(chat);
}
