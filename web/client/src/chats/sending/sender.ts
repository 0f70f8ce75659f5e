// Everything that the user sends. The client's outbox cannot take a message back or let it wait, so the model holds
// a file until it is uploaded, a forward, whatever is for a user who is logged out, plaintext for a chat that may be
// encrypted, and the later messages of such a chat.
import { newId } from "../../ids.js";
import { newRecord } from "../../outbox-record.js";
import { removeMessage } from "../deleting.js";
import type { Attachment } from "../files.js";
import type { Model } from "../model.js";
import { isContent, isFile } from "../rules/kinds.js";
import { checkNotEnded } from "../rules/permissions.js";
import { byPosition } from "../rules/positions.js";
import type { Amendment, Message } from "../rules/rows.js";
import { holdChange, isWaiting, recordHeld, waitingMessage } from "../rules/unsent.js";
import { Held } from "./held.js";
import { checkPlaintext } from "./plaintext.js";
import { mentionsIn, Queue, type Unsent } from "./queue.js";

interface ToHold extends Omit<Unsent, "conversation"> {
  file?: Blob;
  /** The message that this is a copy of. */
  original?: Message;
}

export class Sender {
  readonly queue: Queue;
  readonly held: Held;
  readonly #model: Model;
  /** The retries that are under way, by the failed message's id. */
  readonly #retries = new Map<string, Promise<void>>();
  #lastSend = Promise.resolve();
  #unstored = 0;

  constructor(model: Model) {
    this.#model = model;
    this.queue = new Queue(model);
    this.held = new Held(model, this.queue);
  }

  /** Whether something that the user has sent is not stored yet. */
  get storing(): boolean {
    return this.#unstored > 0;
  }

  /** Returns the ids of a chat's held messages, once everything that the user has sent is stored. */
  async heldIds(chat: string): Promise<string[]> {
    await this.#lastSend.catch(() => undefined);
    return (await this.held.messages(chat)).map(({ id }) => id);
  }

  send(unsent: Unsent): Promise<void> {
    const { conversation, content, replyTo } = unsent;
    return this.#inOrder(async () => {
      const after = this.queue.last(conversation);
      const behindOthers = (await this.held.messages(conversation)).length > 0;
      const chat = await this.#model.storedChat(conversation);
      checkNotEnded(chat, this.#model);
      const mustWait = behindOthers || isWaiting(chat);
      if (!mustWait) return this.queue.add({ ...unsent, after });
      newRecord(conversation, content, { replyTo }, false); // refuses what the outbox would
      await this.#hold(conversation, [unsent]);
    });
  }

  /** The file is stored before its upload starts, so a reload continues it. */
  sendFile(conversation: string, attachment: Attachment, replyTo?: string, id = newId()): Promise<void> {
    const { type, file, ...details } = attachment;
    const media = { id: "", sha256: "", contentType: file.type, size: file.size, ...details };
    return this.#inOrder(() => this.#hold(conversation, [{ id, content: { type, media }, replyTo, file }]));
  }

  /** Stores copies of these messages. It reads them again, because they may have changed or gone since they were chosen. */
  forward(chosen: Message[], conversation: string): Promise<void> {
    const model = this.#model;
    // Albums are told by the times in their ids, so these must not wait until earlier messages are stored.
    const ids = chosen.map(() => newId());
    return this.#inOrder(async () => {
      const stored = await Promise.all(chosen.map(({ chat, id }) => model.message(chat, id)));
      const originals = stored.filter((message) => message !== undefined).sort(byPosition);
      const copies = originals.flatMap((original, i) => {
        const { body, expiresAt = Infinity } = original;
        if (!isContent(body) || expiresAt <= model.serverTime()) return [];
        return { id: ids[i] ?? newId(), content: { ...body, forwarded: true as const }, original };
      });
      await this.#hold(conversation, copies);
    });
  }

  /** Sends a message's content to its chat again, with a new id. */
  async sendCopy(original: Message): Promise<void> {
    const { chat: conversation, body: content, replyTo, mentions } = original;
    if (!isContent(content)) return;
    const copy = { conversation, id: newId(), content, replyTo, mentions };
    if (!isFile(content)) return this.send(copy);
    return this.#inOrder(() => this.#hold(conversation, [{ ...copy, original }]));
  }

  /** A second call, as from a double click, joins the first. */
  retry(message: Message): Promise<void> {
    const { id } = message;
    const retrying = this.#retries.get(id) ?? this.#replace(message).finally(() => this.#retries.delete(id));
    this.#retries.set(id, retrying);
    return retrying;
  }

  /** A refused id cannot be used again, so another attempt is a new message. */
  async #replace(message: Message): Promise<void> {
    if (!(await this.#model.message(message.chat, message.id))) return;
    await this.sendCopy(message);
    await this.remove(message);
  }

  /** Deletes a message for this user only, which may let those behind it go. */
  async remove(message: Message): Promise<void> {
    await removeMessage(this.#model, message);
    if (message.state === "held") this.held.release(message.chat);
  }

  /** A change waits for its recipient. */
  async amend(target: Message, content: Amendment): Promise<void> {
    const change = { conversation: target.chat, id: newId(), content, replyTo: target.id };
    const after = this.queue.last(target.chat);
    const chat = await this.#model.storedChat(target.chat);
    if (!isWaiting(chat)) return this.queue.add({ ...change, after }, target);
    await checkPlaintext(this.#model, target.chat, content);
    await this.#model.write((writer) => holdChange(writer, { ...change, queuedAt: Date.now() }));
    this.held.release(target.chat);
  }

  /** Carries out the user's decision about the changes that have waited through a reset. */
  async settleRefusedChanges(id: string, decision: "send" | "discard"): Promise<void> {
    await this.#model.update(id, (chat) => {
      const unbound = (chat.refusedChanges ?? []).map((change) => ({ ...change, safetyNumber: undefined }));
      if (decision === "send") chat.heldChanges = [...unbound, ...(chat.heldChanges ?? [])];
      chat.refusedChanges = undefined;
    });
    this.held.release(id);
  }

  /** Stores all of the messages or none. A copy gets its original's file, in case the server no longer has it. */
  async #hold(conversation: string, messages: ToHold[]): Promise<void> {
    checkNotEnded(await this.#model.storedChat(conversation), this.#model);
    for (const { content } of messages) await checkPlaintext(this.#model, conversation, content);
    await this.#model.write(async (writer) => {
      for (const { file: given, original, ...unsent } of messages) {
        const mentions = unsent.mentions ?? mentionsIn(conversation, unsent.content);
        const message = waitingMessage(writer, { ...unsent, conversation, mentions, queuedAt: Date.now() });
        if (message) await recordHeld(writer, original ? { ...message, uncheckedCopy: true } : message);
        const file = original ? await writer.tables.file(original.chat, original.id) : given;
        if (file) writer.tables.putFile(conversation, unsent.id, file);
      }
    });
    this.held.release(conversation);
  }

  /** Keeps the order of sends that do not await each other. */
  #inOrder(work: () => Promise<void>): Promise<void> {
    this.#unstored++;
    this.#lastSend = this.#lastSend.then(work, work).finally(() => this.#unstored--);
    return this.#lastSend;
  }
}
