import { keys, type Changes } from "./store.js";
import type { ReceiptEvent, StoredEvent } from "./types.js";

const marksKept = 8192;
/** In one mark. Beyond this, the oldest merge. */
const rangesKept = 256;
/** A restore makes every seq at least this, and moves every order into another span of `eraSpan`. */
const restoredSeq = 2 ** 42;
const eraSpan = 2 ** 22;

/** A mark has the clock of the newest entry of a group or of one direction of a direct conversation, or what the receipts have said so far. */
type Mark = { seq: number; clock?: string } & Partial<Pick<ReceiptEvent, "deliveredUpTo" | "readUpTo" | "undelivered">>;

/** What the device knows of its conversations, and a server that was restored from a backup does not. */
export class Marks {
  /** By their keys in the store. The one that was changed least recently is first. */
  readonly #marks = new Map<string, Mark>();

  load(records: [string, string][]): void {
    const marks = records.filter(([key]) => key.startsWith(keys.mark)).map(([key, value]) => [key, JSON.parse(value) as Mark] as const);
    for (const [key, mark] of marks.sort((a, b) => a[1].seq - b[1].seq)) this.#marks.set(key, mark);
  }

  clear(): Changes {
    const changes = Object.fromEntries([...this.#marks.keys()].map((key) => [key, undefined]));
    this.#marks.clear();
    return changes;
  }

  /** Compares an entry with the earlier ones. It returns what to store with the cursor, or undefined for a repeat. */
  reconcile(seq: number, event: StoredEvent | undefined): Changes | undefined {
    if (event?.type === "message") {
      const { conversation, from } = event.message;
      return this.#once(seq, conversation.startsWith("g_") ? conversation : `${conversation}/${from.user}`, event.message);
    }
    if (event?.type === "group") return this.#once(seq, event.group, event);
    return event?.type === "receipt" && event.by === event.conversation ? this.#receipt(seq, event) : {};
  }

  /**
   * Hides the entries that a restored server delivers again, which can be more than the remembered ids.
   * Each era has its own mark, because a newer backup may be restored after an older one.
   */
  #once(seq: number, source: string, { order, clock }: { order: number; clock: string }): Changes | undefined {
    if (order === 0) return {};
    const era = Math.floor(order / eraSpan);
    const key = `${keys.mark}${source}/${era}`;
    const fromBackup = seq >= restoredSeq && era < Math.floor(seq / eraSpan);
    return fromBackup && clock <= (this.#marks.get(key)?.clock ?? "") ? undefined : this.#set(key, { seq, clock });
  }

  /** Rewrites a receipt to agree with the earlier ones: the first that covers an order decides. */
  #receipt(seq: number, receipt: ReceiptEvent): Changes {
    const key = keys.mark + receipt.by;
    const { deliveredUpTo = 0, readUpTo = 0, undelivered = [] } = this.#marks.get(key) ?? {};
    for (const range of receipt.undelivered) {
      const first = Math.max(range.first, deliveredUpTo + 1);
      const previous = undelivered.at(-1);
      if (first > range.last) continue;
      if (previous && first <= previous.last + 1) previous.last = Math.max(previous.last, range.last);
      else undelivered.push({ first, last: range.last });
    }
    if (undelivered.length > rangesKept) {
      const oldest = undelivered.splice(0, undelivered.length - rangesKept + 1);
      undelivered.unshift(oldest.reduce((a, b) => ({ first: a.first, last: b.last })));
    }
    const said = { deliveredUpTo: Math.max(deliveredUpTo, receipt.deliveredUpTo), readUpTo: Math.max(readUpTo, receipt.readUpTo), undelivered };
    Object.assign(receipt, said, { undelivered: undelivered.map((range) => ({ ...range })) });
    return this.#set(key, { seq, ...said });
  }

  #set(key: string, mark: Mark): Changes {
    const changes: Changes = { [key]: JSON.stringify(mark) };
    this.#marks.delete(key);
    this.#marks.set(key, mark);
    for (const oldest of this.#marks.keys()) {
      if (this.#marks.size <= marksKept) break;
      this.#marks.delete(oldest);
      changes[oldest] = undefined;
    }
    return changes;
  }
}
