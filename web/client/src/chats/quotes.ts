// The messages that a window's replies answer. They may lie anywhere in the chat, so each is read by its id, once.
import type { Message } from "./rules/rows.js";
import type { Tables } from "./storage/storage.js";

export class QuoteCache {
  readonly #chat: string;
  #reads = new Map<string, Promise<Message | undefined>>();

  constructor(chat: string) {
    this.#chat = chat;
  }

  /** Forgets these messages, or all without ids. */
  invalidate(ids?: string[]): void {
    if (!ids) this.#reads.clear();
    for (const id of ids ?? []) this.#reads.delete(id);
  }

  /** Returns the quoted messages that this device has. An unchanged one keeps its identity. */
  async quotedBy(tables: Tables, rows: Message[]): Promise<Message[]> {
    const ids = [...new Set(rows.flatMap(({ replyTo }) => replyTo ?? []))];
    this.#reads = new Map(ids.map((id) => [id, this.#reads.get(id) ?? tables.message(this.#chat, id)]));
    try {
      return (await Promise.all([...this.#reads.values()])).filter((row) => row !== undefined);
    } catch (error) {
      this.invalidate();
      throw error;
    }
  }
}
