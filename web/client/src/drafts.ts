import { utf8 } from "./content.js";
import { conversationOf, deviceOf, wireConversation } from "./convert.js";
import { peerOf } from "./envelopes.js";
import type { TypingNotice } from "./gen/rookery/client/v1/client_pb.js";
import type { Context } from "./inbox.js";
import { Timer } from "./timer.js";
import type { Conversation } from "./types.js";

const pauseMs = 100;
const draftBytes = 32 << 10;
/** Beyond this many messages, the drafts of further ones are dropped, and the oldest finished ones are forgotten. */
const mostKept = 1024;

/** Sends and receives typing notices and their drafts. Drafts are plaintext, so in an encrypted conversation they lose their text. */
export class Drafts {
  readonly #context: Context;
  readonly #user: string;
  readonly #pause = new Timer();
  /** The latest unsent text of each message, by id. The messages take turns. */
  readonly #unsent = new Map<string, { conversation: Conversation; text: string; knownDevice?: number; plain?: boolean }>();
  /** The latest received draft of each message, while its conversation is looked up. */
  readonly #unchecked = new Map<string, string>();
  /** The senders and ids of the latest messages. */
  readonly #finished = new Set<string>();

  constructor(context: Context, user: string) {
    this.#context = context;
    this.#user = user;
  }

  typing(conversation: Conversation, on: boolean): void {
    for (const [id, draft] of this.#unsent) if (!on && draft.conversation === conversation) this.#unsent.delete(id);
    this.#context.session?.send({ case: "typing", value: { conversation: wireConversation(conversation), on } }, () => undefined);
  }

  async send(conversation: Conversation, id: string, text: string, knownDevice?: number): Promise<void> {
    const waiting = this.#unsent.get(id);
    if (waiting?.conversation === conversation) return void (waiting.text = text);
    if (!this.#context.session || this.#finished.has(`${this.#user} ${id}`) || this.#unsent.size >= mostKept) return;
    const draft = { conversation, text, knownDevice };
    this.#unsent.set(id, draft);
    const { cipher, guard } = this.#context;
    const asked = cipher ? cipher.run({ op: "lookupDraft", conversation: peerOf(conversation), id }) : guard?.check(conversation).then(() => undefined);
    const sealed = await asked?.catch(() => ({ encrypted: true }));
    Object.assign(draft, { plain: !sealed?.encrypted });
    this.#sendNext();
  }

  async received(notice: TypingNotice): Promise<void> {
    const { id, on } = notice;
    const event = { type: "typing", conversation: conversationOf(notice.conversation), from: deviceOf(notice.from), on } as const;
    const key = `${event.from.user} ${id}`;
    if (!id || !on) {
      for (const other of this.#unchecked.keys()) if (!on && other.startsWith(key)) this.#unchecked.delete(other);
      return this.#context.publish({ ...event, ...(id && { id }) });
    }
    if (this.#unchecked.has(key)) return void this.#unchecked.set(key, notice.draft);
    if (this.#unchecked.size >= mostKept) return;
    this.#unchecked.set(key, notice.draft);
    const { cipher } = this.#context;
    const plain = !cipher || !(await cipher.run({ op: "isEncrypted", conversation: peerOf(event.conversation) }).catch(() => true));
    const draft = this.#unchecked.get(key);
    if (this.#unchecked.delete(key) && !this.#finished.has(key)) this.#context.publish(plain ? { ...event, id, draft } : event);
  }

  /** Ends the drafts of a message that has been queued or has arrived. */
  finish(user: string, id: string): void {
    if (user === this.#user) this.#unsent.delete(id);
    this.#finished.add(`${user} ${id}`);
    const [oldest = ""] = this.#finished;
    if (this.#finished.size > mostKept) this.#finished.delete(oldest);
  }

  disconnected(): void {
    this.#pause.clear();
    this.#unsent.clear();
  }

  #sendNext(): void {
    const next = [...this.#unsent].find(([, { plain }]) => plain !== undefined);
    if (this.#pause.pending || !next) return;
    const [id, { conversation, text, knownDevice, plain }] = next;
    this.#unsent.delete(id);
    this.#pause.set(pauseMs, () => this.#sendNext());
    if (!plain || utf8(text).length > draftBytes) return this.typing(conversation, true);
    const { session } = this.#context;
    session?.send({ case: "typing", value: { conversation: wireConversation(conversation), on: true, id, draft: text, ...(session.checksKnownDevice && { knownDevice }) } }, () => undefined);
  }
}
