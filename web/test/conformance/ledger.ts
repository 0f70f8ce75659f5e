// Compares what a device has shown with what was sent to it.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";

export interface Shown {
  /** Unknown for a message that the web app has sent. */
  id?: string;
  from: string;
  conversation: string;
  encrypted: boolean;
  text?: string | null;
  file?: { name: string; data: string } | null;
}

export type DriverEvent = ({ event: "message" } & Shown) | { event: "settled"; id: string; error?: string | null };

function describe({ from, encrypted, text, file }: Shown): string {
  const content = file ? `file ${file.name} with SHA-256 ${createHash("sha256").update(file.data, "base64").digest("hex")}` : JSON.stringify(text);
  return `${encrypted ? "encrypted" : "plain"} ${content} from ${from}`;
}

export class Ledger {
  readonly #events: DriverEvent[] = [];
  readonly #messages: Shown[] = [];
  readonly #results = new Map<string, string>();
  readonly #repeatable = new Set<string>();

  constructor(private readonly user: string) {}

  record(event: DriverEvent): void {
    this.#events.push(event);
  }

  /** The device must show this message once, after the earlier ones of its conversation. */
  expectMessage(message: Shown): void {
    this.#messages.push(message);
  }

  /** A bot's handler may get this message again at any time. */
  allowRepeats(id: string): void {
    this.#repeatable.add(id);
  }

  timesShown(id: string): number {
    return this.#events.filter((event) => event.event === "message" && event.id === id).length;
  }

  /** The device must report once that a queued message was sent, or was refused with this code. */
  expectResult(id: string, result = "sent"): void {
    this.#results.set(id, result);
  }

  /** Throws if an event is wrong, repeated or out of order. Otherwise it returns what has yet to come. */
  check(): string[] {
    const messages = [...this.#messages];
    const results = new Set(this.#results.keys());
    for (const event of this.#events) {
      if (event.event === "message") {
        if (this.#repeatable.has(event.id ?? "") && !messages.some(({ id }) => id === event.id)) continue;
        const next = messages.find(({ conversation }) => conversation === event.conversation);
        const [got, want] = [describe(event), next ? describe(next) : "nothing"];
        assert.ok(next && got === want, `${this.user} was shown ${got} in ${event.conversation}, want ${want}`);
        assert.ok(event.id && event.id === (next.id ?? event.id), `${this.user} was shown ${got} with the id ${event.id}, want ${next.id}`);
        messages.splice(messages.indexOf(next), 1);
      } else if (this.#results.has(event.id)) {
        // Other ids are allowed, because an SDK may also report the messages for which a call has waited.
        assert.ok(results.delete(event.id), `${this.user} got the result of ${event.id} twice`);
        assert.equal(event.error ?? "sent", this.#results.get(event.id));
      }
    }
    return [...messages.map(describe), ...[...results].map((id) => `the result of ${id}`)];
  }
}
