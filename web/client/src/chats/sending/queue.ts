// Puts messages into the client's outbox, with the options and the timer that their chat needs.
import { isGroup, newId } from "../../ids.js";
import type { Content, Lifetime, Outgoing } from "../../types.js";
import type { Model } from "../model.js";
import { markAccepted } from "../requests.js";
import { changesOthers, isAmendment, textOf } from "../rules/kinds.js";
import { findMentions } from "../rules/mentions.js";
import type { Message } from "../rules/rows.js";
import { hasUnacceptedTimer, lifetimeAt, timerAt, ttlOfChange } from "../rules/timers.js";
import { recordQueued } from "../rules/unsent.js";
import { checkPlaintext } from "./plaintext.js";

export type Unsent = Omit<Outgoing, "queuedAt"> & { after?: string };

/** Only the user's own words in a group notify anyone. */
export function mentionsIn(chat: string, content: Content): string[] {
  if (!isGroup(chat) || isAmendment(content) || "forwarded" in content) return [];
  return findMentions(textOf(content));
}

export class Queue {
  readonly #model: Model;
  /** For each chat, the position of the last timer when this tab sent another. */
  readonly #replacedTimers = new Map<string, string | undefined>();

  constructor(model: Model) {
    this.#model = model;
  }

  /**
   * The id of the chat's last message in the outbox, for `after`. Read the id before the chat's absence: the stored chat
   * then shows the refusal of any message that has left the outbox, and `after` covers the messages that are still there.
   */
  last(chat: string): string | undefined {
    return this.#model.client.outbox.filter(({ conversation }) => conversation === chat).at(-1)?.id;
  }

  /** `target` is the message that an amendment changes. */
  async add(unsent: Unsent, target?: Message): Promise<void> {
    await checkPlaintext(this.#model, unsent.conversation, unsent.content);
    const lifetime = changesOthers(unsent.content) ? undefined : await this.#nextLifetime(unsent.conversation);
    await this.#enqueue(unsent, target, lifetime);
  }

  /**
   * Returns the `lifetime` field for the user's next message. A timer change that is still in the outbox takes
   * precedence, and has no `clock`, because the server has not timestamped it yet. Otherwise the stored chat has the
   * current timer.
   */
  async #nextLifetime(chat: string): Promise<Lifetime | undefined> {
    const queued = this.#model.client.outbox.filter(({ conversation }) => conversation === chat);
    const timer = queued.map(({ content }) => content).findLast((content) => content.type === "timer");
    return timer ? { seconds: timer.seconds } : lifetimeAt(await this.#model.storedChat(chat));
  }

  /**
   * Must not await anything before `client.queue`, so that a timer change from `#restoreTimer` is queued ahead of the
   * message.
   */
  async #enqueue(unsent: Unsent, target?: Message, lifetime?: Lifetime): Promise<void> {
    const { conversation, id, content, replyTo, mentions, after, safetyNumber } = unsent;
    const model = this.#model;
    const chat = model.chats.get(conversation);
    if (content.type === "timer") this.#replacedTimers.set(conversation, chat?.timers.at(-1)?.position);
    else this.#restoreTimer(conversation, after);

    // A timer or a deletion must arrive however late.
    const lasts = content.type === "timer" || content.type === "delete";
    const seconds = target ? ttlOfChange(chat, target) : (lifetime ?? lifetimeAt(chat))?.seconds;
    const outgoing = await model.client.queue(conversation, content, {
      id,
      replyTo,
      after,
      safetyNumber,
      lifetime,
      mentions: mentions ?? mentionsIn(conversation, content),
      ttlSeconds: lasts || seconds === 0 ? undefined : seconds,
      push: changesOthers(content) ? "NONE" : undefined,
      allowPlaintext: model.plaintext === "allowed" && !changesOthers(content),
    });

    // The message will be sent whether or not its row can be stored.
    model.attempt(markAccepted(model, [conversation]));
    if (!isAmendment(content)) model.attempt(model.write((writer) => recordQueued(writer, outgoing)));
  }

  /** An answer to a name's next owner keeps the user's timer. Setting that again tells all devices and the vault. */
  #restoreTimer(conversation: string, after?: string): void {
    const chat = this.#model.chats.get(conversation);
    if (!hasUnacceptedTimer(chat) || this.#replacedTimers.get(conversation) === chat?.timers.at(-1)?.position) return;
    const content = { type: "timer", seconds: timerAt(chat) } as const;
    this.#model.attempt(this.#enqueue({ conversation, id: newId(), content, after }));
  }
}
