import { content } from "./rookery.js";

/** @import { Message, Origin, Typing } from "./rookery.js" */

// A sender chooses its ids, so only the two together name a message.
const key = (/** @type {Origin} */ m, id = m.id) => `${m.from.user} ${id}`;

/** One conversation. Pages of history, live messages and drafts may overlap, and arrive in any order. */
export class Chat {
  /** @type {Map<string, Message>} */ #messages = new Map();
  /** @type {Map<string, Typing & { until: number }>} */ #drafts = new Map();
  /** @type {Set<string>} */ #removed = new Set();
  /** The cursor of the page before the oldest one here. */ before = "";

  constructor(group = "") {
    this.group = group;
  }

  /** @param {Message} m */
  add(m) {
    if (m.conversation.group !== this.group) return;
    if (m.kind !== "CONTROL") this.#messages.set(key(m), m);
    else if (content(m).delete) this.#removed.add(key(m, m.replyTo));
  }

  /** @param {Typing} t */
  type(t) {
    if (t.conversation.group === this.group) this.#drafts.set(t.from.user, { ...t, until: Date.now() + 10_000 });
  }

  get messages() {
    return [...this.#messages.values()].filter((m) => !this.#removed.has(key(m))).sort((a, b) => Number(BigInt(a.order) - BigInt(b.order)));
  }

  get drafts() {
    return [...this.#drafts.values()].filter((t) => t.on && t.draft && t.until > Date.now() && !this.#messages.has(key(t)));
  }
}
