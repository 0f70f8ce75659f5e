// What the tests of the history share.
import assert from "node:assert/strict";
import type { Content, Message as Accepted, MessagePage, StoredEvent } from "../../src/index.js";
import { recordPage } from "../../src/chats/rules/pages.js";
import { byPosition, chatEnd } from "../../src/chats/rules/positions.js";
import { record } from "../../src/chats/rules/record.js";
import { type Records, newChat, type Chat, type Message } from "../../src/chats/rules/rows.js";

/** The history of the user "me", in memory. */
export class History implements Records {
  readonly me = "me";
  readonly serverTime = (local = 1e9) => local;
  readonly chats = new Map<string, Chat>();
  readonly messages = new Map<string, Message>();
  readonly released: string[] = [];

  #listed() {
    return [...this.messages.values()].filter(({ position }) => position < chatEnd);
  }
  chat(id: string) {
    const chat = this.chats.get(id) ?? newChat(id);
    this.chats.set(id, chat);
    return Promise.resolve(chat);
  }
  get(chat: string, id: string) {
    return Promise.resolve(this.messages.get(`${chat} ${id}`));
  }
  put(message: Message) {
    this.messages.set(`${message.chat} ${message.id}`, message);
    return Promise.resolve();
  }
  since(chat: string, position: string) {
    return Promise.resolve(this.#listed().filter((message) => message.chat === chat && message.position >= position));
  }
  async findLast(chat: string, test: (message: Message) => boolean) {
    return (await this.since(chat, "")).sort(byPosition).findLast(test);
  }
  async sentSince(chat: string, order: number) {
    return (await this.since(chat, "")).filter((message) => message.from === this.me && message.order >= order);
  }
  removeFile(message: Pick<Message, "id">) {
    this.released.push(message.id);
    return Promise.resolve();
  }
  remove(message: Message) {
    this.messages.delete(`${message.chat} ${message.id}`);
    return Promise.resolve();
  }
  add(...events: StoredEvent[]) {
    return record(this, events, "live");
  }
  async page(
    events: MessagePage["events"],
    cursors: Omit<MessagePage, "events"> = {},
    follow?: [span: number, "before" | "after"],
  ) {
    const chat = await this.chat("g_1");
    await recordPage(
      this,
      chat,
      { events, ...cursors },
      follow && [chat.spans?.at(follow[0]) ?? assert.fail("no span"), follow[1]],
    );
    return chat;
  }
  message(id: string, chat = "g_1"): Message {
    return this.messages.get(`${chat} ${id}`) ?? assert.fail(`no message ${id}`);
  }
  /** The ids in the order in which they are shown. */
  shown(): string[] {
    return this.#listed()
      .sort((a, b) => (a.position < b.position ? -1 : 1))
      .map((message) => message.id);
  }
}

export const text = (text: string): Content => ({ type: "text", text });
export const stamp = (order: number) => ({
  time: order * 1000,
  clock: (order * 1000 * 65_536).toString(16).padStart(16, "0"),
});

/** A message with the id "m" and its order, sent at that many seconds. */
export function from(user: string, order: number, content: Content, replyTo?: string, conversation = "g_1") {
  return {
    type: "message",
    message: { id: `m${order}`, conversation, from: { user, device: 1 }, order, content, replyTo, ...stamp(order) },
  } as const;
}

export function receipt(
  by: string,
  deliveredUpTo: number,
  readUpTo: number,
  undelivered: Chat["undelivered"] = [],
): StoredEvent {
  return { type: "receipt", conversation: "g_1", by, deliveredUpTo, readUpTo, undelivered };
}

export function marked(event: ReturnType<typeof from>, marks: Partial<Accepted>): StoredEvent {
  return { ...event, message: { ...event.message, ...marks } };
}

export const sealed = { type: "raw", kind: "ENCRYPTED", payload: new Uint8Array() } as const;

export const having = (fields: Partial<Accepted>, { message }: ReturnType<typeof from>) =>
  ({ type: "message", message: { ...message, ...fields } }) as const;
export const said = (order: number) => from("ann", order, text(String(order)));

export const report = (id: string, readable = false, user = "ben"): StoredEvent => ({
  type: "readability",
  id,
  conversation: "g_1",
  users: [user],
  readable,
});
