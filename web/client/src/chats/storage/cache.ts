// The rows that a window has read, so that a change or a move reads only the rows that are new to it.
import { chatEnd } from "../rules/positions.js";
import type { Message } from "../rules/rows.js";
import type { Tables } from "./storage.js";

/** With more changed messages than this, and than the cache holds, it is cheaper to read the range. */
const fewChanges = 100;

export class RowCache {
  readonly #chat: string;
  /** All of the chat's rows from the position `#start` to just before `#end`, and some at `#end`. */
  #rows: Message[] = [];
  #start = chatEnd;
  #end = chatEnd;
  /** The ids of the messages that have changed since. Without it, all may have. */
  #stale: Set<string> | undefined;

  constructor(chat: string) {
    this.#chat = chat;
  }

  invalidate(ids?: string[]): void {
    for (const id of ids ?? []) this.#stale?.add(id);
    const tooMany = (this.#stale?.size ?? 0) > Math.max(this.#rows.length, fewChanges);
    if (!ids || tooMany) this.#stale = undefined;
  }

  /** Is `tables.since`, but an unchanged row keeps its identity. Calls must not overlap. */
  async since(tables: Tables, start: string, limit?: number): Promise<Message[]> {
    const stale = this.#stale;
    this.#stale = new Set();
    try {
      this.#rows = await (stale ? this.#readChanges(tables, start, limit, stale) : this.#readAll(tables, start, limit));
    } catch (error) {
      this.#stale = undefined;
      throw error;
    }

    const lastIfCut = this.#rows.length === limit ? this.#rows.at(-1) : undefined;
    this.#start = start;
    this.#end = lastIfCut?.position ?? chatEnd;
    return this.#rows;
  }

  async #readAll(tables: Tables, start: string, limit?: number): Promise<Message[]> {
    const known = new Map(this.#rows.map((row) => [row.id, row]));
    return (await tables.since(this.#chat, start, limit)).map((row) => {
      const old = known.get(row.id);
      return old?.revision === row.revision ? old : row;
    });
  }

  async #readChanges(tables: Tables, start: string, limit: number | undefined, stale: Set<string>): Promise<Message[]> {
    const chat = this.#chat;
    const missing = start < this.#start ? await tables.count(chat, start, this.#start) : 0;
    const older = missing > 0 ? await tables.since(chat, start, Math.min(missing, limit ?? missing)) : [];
    const changed = await Promise.all([...stale].map((id) => tables.message(chat, id)));

    const rows = new Map<string, Message>();
    for (const row of older) if (row.position < this.#start) rows.set(row.id, row);
    for (const row of this.#rows) if (!stale.has(row.id) && !rows.has(row.id)) rows.set(row.id, row);
    for (const row of changed) if (row) rows.set(row.id, row);
    for (const { id, position } of rows.values()) if (position < start || position >= this.#end) rows.delete(id);

    if (this.#end !== chatEnd && rows.size < (limit ?? Infinity)) {
      const newer = await tables.since(chat, start > this.#end ? start : this.#end, limit && limit - rows.size);
      for (const row of newer) rows.set(row.id, row);
    }
    return [...rows.values()].sort(comparePositions).slice(0, limit);
  }
}

/** Rows with one position keep their order. */
function comparePositions(a: Message, b: Message): number {
  if (a.position === b.position) return 0;
  return a.position < b.position ? -1 : 1;
}
