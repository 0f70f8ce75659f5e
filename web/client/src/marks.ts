import { keys, type Changes } from "./store.js";
import type { ReceiptEvent, StoredEvent } from "./types.js";

const marksKept = 8192;
/** In one mark. Beyond this, the oldest merge. */
const rangesKept = 256;
/** A restore makes every seq at least this, and moves every order into another span of `eraSpan`. */
const restoredSeq = 2 ** 42;
const eraSpan = 2 ** 22;

export interface Place {
  order: number;
  clock: string;
}

/** A mark has the newest entry of a group, of one direction of a direct conversation or of the user's own, or what the receipts have said so far. */
type Mark = { seq: number } & Partial<Place> & Partial<Pick<ReceiptEvent, "deliveredUpTo" | "readUpTo" | "undelivered">>;

/** Reports whether a message has the order of an earlier one, which shows that the server has returned to a snapshot. */
export function isGivenAgain(newest: Partial<Place> | undefined, { order, clock }: Place): boolean {
  return order > 0 && order <= (newest?.order ?? 0) && clock > (newest?.clock ?? "");
}

/** Returns the parts of the undelivered ranges that lie before `order`. */
export function rangesBefore(undelivered: ReceiptEvent["undelivered"], order: number): ReceiptEvent["undelivered"] {
  return undelivered.filter(({ first }) => first < order).map(({ first, last }) => ({ first, last: Math.min(last, order - 1) }));
}

/** Returns an entry's place, and the key of the mark for its group or its direction of a direct conversation. */
function placeOf(event: StoredEvent | undefined): (Place & { conversation: string; key: string }) | undefined {
  if (event?.type !== "message" && event?.type !== "group") return undefined;
  const { order, clock } = event.type === "group" ? event : event.message;
  const conversation = event.type === "group" ? event.group : event.message.conversation;
  const sender = event.type === "group" || conversation.startsWith("g_") ? "" : `/${event.message.from.user}`;
  return { order, clock, conversation, key: `${keys.mark}${conversation}${sender}/${Math.floor(order / eraSpan)}` };
}

/** What the device knows of its conversations, and a server that has returned to a backup or a snapshot does not. */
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
    const place = placeOf(event);
    if (place) return this.#once(seq, place.key, place);
    return event?.type === "receipt" && event.by === event.conversation ? this.#receipt(seq, event) : {};
  }

  /**
   * Hides the entries that a restored server delivers again, which can be more than the remembered ids.
   * Each era has its own mark, because a newer backup may be restored after an older one.
   */
  #once(seq: number, key: string, { order, clock }: Place): Changes | undefined {
    if (order === 0) return {};
    const newest = this.#marks.get(key);
    const mayBeFromBackup = seq >= restoredSeq && Math.floor(order / eraSpan) < Math.floor(seq / eraSpan);
    const isOld = clock <= (newest?.clock ?? "") && order <= (newest?.order ?? order);
    return mayBeFromBackup && isOld ? undefined : this.#set(key, { seq, order, clock });
  }

  /** Returns the conversation of an entry whose order is given again. It must come before `reconcile`. */
  undoneBy(event: StoredEvent): string | undefined {
    const place = placeOf(event);
    return place && isGivenAgain(this.#marks.get(place.key), place) ? place.conversation : undefined;
  }

  /** Notes a message of the user. If its order is given again, the receipts so far were for other messages from that order on. */
  noteOwn(seq: number, conversation: string, { order, clock }: Place): Changes {
    const key = keys.mark + conversation;
    const newest = this.#marks.get(`${key}/`);
    if (order === 0 || clock <= (newest?.clock ?? "")) return {};
    const changes = this.#set(`${key}/`, { seq, order, clock });
    if (!isGivenAgain(newest, { order, clock })) return changes;

    const { deliveredUpTo = 0, readUpTo = 0, undelivered = [] } = this.#marks.get(key) ?? {};
    const kept = { deliveredUpTo: Math.min(deliveredUpTo, order - 1), readUpTo: Math.min(readUpTo, order - 1), undelivered: rangesBefore(undelivered, order) };
    return { ...changes, ...this.#set(key, { seq, ...kept }) };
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
