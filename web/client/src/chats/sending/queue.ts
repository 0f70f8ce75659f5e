// Puts messages into the client's outbox, with the options and the timer that their chat needs.
import { isGroup, newId } from "../../ids.js";
import type { Content, Group, Outgoing } from "../../types.js";
import type { Model } from "../model.js";
import { markAccepted } from "../requests.js";
import { changesOthers, isAmendment, textOf } from "../rules/kinds.js";
import { findMentions } from "../rules/mentions.js";
import { mayChange } from "../rules/permissions.js";
import { lacksKeys } from "../rules/plaintext.js";
import type { Message } from "../rules/rows.js";
import { hasUnacceptedTimer, timerAt, ttlOfChange, untoldTimer } from "../rules/timers.js";
import { recordQueued } from "../rules/unsent.js";
import { isFinal } from "../tasks.js";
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
  /** For each group, its order when this tab last offered its timer. */
  readonly #offeredTimers = new Map<string, number>();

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
    await this.#enqueue(unsent, target);
  }

  /** It awaits nothing before the client has the message, so that a repeated timer stays ahead of it. */
  async #enqueue(unsent: Unsent, target?: Message): Promise<void> {
    const { conversation, id, content, replyTo, mentions, after, safetyNumber } = unsent;
    const model = this.#model;
    const chat = model.chats.get(conversation);
    if (content.type === "timer") this.#replacedTimers.set(conversation, chat?.timers.at(-1)?.position);
    else this.#restoreTimer(conversation, after);
    if (!changesOthers(content)) this.#repeatTimer(conversation, after);

    // A timer or a deletion must arrive however late.
    const lasts = content.type === "timer" || content.type === "delete";
    const seconds = target ? ttlOfChange(chat, target) : timerAt(chat);
    const outgoing = await model.client.queue(conversation, content, {
      id,
      replyTo,
      after,
      safetyNumber,
      mentions: mentions ?? mentionsIn(conversation, content),
      ttlSeconds: lasts || seconds === 0 ? undefined : seconds,
      push: changesOthers(content) ? "NONE" : undefined,
      allowPlaintext: model.plaintext === "allowed" && !changesOthers(content),
    });

    // The message will be sent whether or not its row can be stored.
    model.attempt(markAccepted(model, [conversation]));
    if (!isAmendment(content)) model.attempt(model.write((writer) => recordQueued(writer, outgoing)));
  }

  /** Gives the server a group's timer. It waits at random, because all members see a joining at once, and one is enough. */
  offerTimer({ group, order, memberCount }: Group): void {
    if (this.#offeredTimers.get(group) === order) return;
    this.#offeredTimers.set(group, order);

    const model = this.#model;
    model.later(`timer ${group}`, Math.random() * Math.min(100 * memberCount, 5000), async () => {
      try {
        if (!mayChange(await model.storedChat(group), model)) return;
        if ((await model.client.conversations.timers(group)).timers.length === 0) this.#repeatTimer(group);
      } catch (error) {
        if (!isFinal(error)) this.#offeredTimers.delete(group);
      }
    });
  }

  /** An answer to a name's next owner keeps the user's timer. Setting that again tells all devices and the vault. */
  #restoreTimer(conversation: string, after?: string): void {
    const chat = this.#model.chats.get(conversation);
    if (!hasUnacceptedTimer(chat) || this.#replacedTimers.get(conversation) === chat?.timers.at(-1)?.position) return;
    const content = { type: "timer", seconds: timerAt(chat) } as const;
    this.#model.attempt(this.#enqueue({ conversation, id: newId(), content, after }));
  }

  /** Sets the timer again for someone who lacks it. */
  #repeatTimer(conversation: string, after?: string): void {
    const chat = this.#model.chats.get(conversation);
    if (!chat || lacksKeys(chat, this.#model)) return;
    const seconds = untoldTimer(chat);
    if (seconds === 0 || this.#timerMayChange(conversation)) return;
    this.#model.attempt(this.#enqueue({ conversation, id: newId(), content: { type: "timer", seconds }, after }));
  }

  /** A repeated timer must not undo a change that is on its way, in either direction. */
  #timerMayChange(id: string): boolean {
    const { client, chats } = this.#model;
    if (!client.state.synced || this.#replacedTimers.get(id) === chats.get(id)?.timers.at(-1)?.position) return true;
    return client.outbox.some(({ conversation, content }) => conversation === id && content.type === "timer");
  }
}
