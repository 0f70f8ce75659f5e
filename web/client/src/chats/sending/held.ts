// Moves held messages and changes to the outbox, in order, once their files are uploaded and their recipient is there.
import { problemOf } from "../../errors.js";
import { setHolding } from "../../sleep.js";
import { persist } from "../../transfer.js";
import type { MediaContent } from "../../types.js";
import type { Model } from "../model.js";
import { isContent, isFile } from "../rules/kinds.js";
import { byPosition, chatEnd, waitingPosition } from "../rules/positions.js";
import type { Message } from "../rules/rows.js";
import { endAbsence, failHeld, isWaiting, noteKeyless, waitsForRecipient } from "../rules/unsent.js";
import { coalesce, isFinal, Listeners, patiently } from "../tasks.js";
import { checkCopy } from "./copies.js";
import { reportFailedChange } from "./failures.js";
import { checkPlaintext } from "./plaintext.js";
import type { Queue, Unsent } from "./queue.js";
import { renew, upload, type FitVideo } from "./uploads.js";

/** How often the client is asked about a user who is logged out. No event reports a login. */
const absenceRecheckMs = 5000;

export class Held {
  /** Reports the fraction of a message's upload that is done, and none at its end. */
  readonly progress = new Listeners<{ chat: string; id: string; done?: number }>();
  /** An app that can compress videos replaces this. */
  fitVideo: FitVideo = (file) => Promise.resolve(file);
  readonly #model: Model;
  readonly #queue: Queue;
  readonly #releasers = new Map<string, () => Promise<void>>();
  #holding = false;

  constructor(model: Model, queue: Queue) {
    this.#model = model;
    this.#queue = queue;

    const { client, chats } = model;
    client.on("state", () => model.online && this.resume());
    client.on(
      "message",
      ({ message: { conversation } }) => isWaiting(chats.get(conversation)) && this.release(conversation),
    );
    client.on(
      "failed",
      ({ message, error }) => waitsForRecipient(message, error) && this.release(message.conversation),
    );
    model.written.add(() => this.#holding && model.attempt(this.#reportHolding()));
    if (model.online) this.resume();
  }

  /** A chat's held messages, oldest first. */
  async messages(chat: string): Promise<Message[]> {
    const held = await this.#model.storage.read((tables) => tables.held());
    return held.filter((message) => message.chat === chat).sort(byPosition);
  }

  /** Goes on with all chats, also where a tab that is now closed had begun. */
  resume(): void {
    const held = this.#model.storage.read((tables) => tables.held());
    this.#model.attempt(held.then((messages) => messages.forEach(({ chat }) => this.release(chat))));
    this.#recheckAbsent();
  }

  /** Releases as much of a chat as can go now. The lock keeps other tabs from repeating an upload. */
  release(chat: string): void {
    const locked = () => this.#model.storage.lock(`upload-${chat}`, () => this.#releaseAll(chat));
    const releaser = this.#releasers.get(chat) ?? coalesce(locked);
    this.#releasers.set(chat, releaser);
    this.#model.attempt(this.#reportHolding());
    this.#model.attempt(releaser().finally(this.#reportHolding));
  }

  /** Keeps the client awake in the background, but not for a message that may wait for ever. */
  readonly #reportHolding = coalesce(async () => {
    const model = this.#model;
    const held = await model.storage.read((tables) => tables.held());
    this.#holding = held.some(({ chat }) => !model.chats.get(chat)?.absence);
    setHolding(model.client, this.#holding);
  });

  #recheckAbsent(): void {
    if (!this.#model.online) return;
    for (const chat of this.#model.chats.values()) if (isWaiting(chat)) this.release(chat.id);
    this.#model.later("absence", absenceRecheckMs, () => this.#recheckAbsent());
  }

  async #releaseAll(chat: string): Promise<void> {
    await this.#checkAbsence(chat);
    for (const { id, position } of await this.messages(chat)) {
      // An earlier message may have been refused just now.
      if ((await this.#model.storedChat(chat)).absence) return;
      await this.#releaseChanges(chat, position);
      if (!(await this.#releaseMessage(chat, id))) return;
    }
    await this.#releaseChanges(chat, chatEnd);
  }

  /** Notes the safety number at the start of a wait, and ends the wait once the user is back or nothing is left. */
  async #checkAbsence(user: string): Promise<void> {
    const model = this.#model;
    const { absence, heldChanges = [] } = await model.storedChat(user);
    if (!absence) return;
    if (heldChanges.length + (await this.messages(user)).length === 0) {
      return model.update(user, (chat) => (chat.absence = undefined));
    }
    // What is still in the outbox may be refused too, and must then be held before anything is released.
    if (!model.online || this.#queue.last(user)) return;

    const { encryption } = model.client;
    const isBack = absence.number !== undefined && (await encryption.hasReader(user));
    const { number = "", keyless } = await encryption.safety(user);
    if (isBack) {
      await model.update(user, (chat, writer) => endAbsence(writer, chat, number));
    } else if (keyless) {
      await model.update(user, (chat, writer) => noteKeyless(writer, chat, Date.now()));
    } else if (absence.number === undefined || absence.keylessSince !== undefined) {
      // The user may be back with another key by now, so the refusal's number counts.
      const atStart = absence.number ?? absence.refusedUnder ?? number;
      await model.update(user, (chat) => (chat.absence &&= { number: atStart }));
    }
  }

  /** Queues the held changes that were made before a position. */
  async #releaseChanges(id: string, before: string): Promise<void> {
    const model = this.#model;
    const { absence, heldChanges = [] } = await model.storedChat(id);
    if (absence) return;
    for (const change of heldChanges.filter((change) => waitingPosition(change) < before)) {
      try {
        if (!(await this.#queueUnlessAbsent(change, await model.message(id, change.replyTo ?? "")))) return;
      } catch (error) {
        if (!isFinal(error)) throw error;
        reportFailedChange(model, change, problemOf(error, "failed_precondition"));
      }
      await model.update(id, (chat) => (chat.heldChanges &&= chat.heldChanges.filter(({ id }) => id !== change.id)));
    }
  }

  /** Queues a held message, or marks it as failed. It returns false if the message must wait. */
  async #releaseMessage(conversation: string, id: string): Promise<boolean> {
    const model = this.#model;
    const message = await model.message(conversation, id);
    const queued = model.client.outbox.some((outgoing) => outgoing.id === id);
    if (message?.state !== "held" || !isContent(message.body) || queued) return true;

    const { body, replyTo, mentions, safetyNumber } = message;
    const mustWait = () => isFile(body) && !model.online;
    if (mustWait()) return false;
    try {
      await checkPlaintext(model, conversation, body); // before a file is uploaded
      const content = isFile(body) ? await this.#withFileOnServer(message, body) : body;
      const stillHeld = (await model.message(conversation, id))?.state === "held";
      const unsent = { conversation, id, content, replyTo, mentions, safetyNumber };
      if (stillHeld) return await this.#queueUnlessAbsent(unsent);
    } catch (error) {
      if (mustWait()) return false;
      await model.write((writer) => failHeld(writer, message, error));
    }
    return true;
  }

  /** Returns false if an earlier message has been refused meanwhile, as during an upload. */
  async #queueUnlessAbsent(unsent: Unsent, target?: Message): Promise<boolean> {
    const after = this.#queue.last(unsent.conversation);
    if ((await this.#model.storedChat(unsent.conversation)).absence) return false;
    await this.#queue.add({ ...unsent, after }, target);
    return true;
  }

  /** A file that was uploaded may have expired while its message waited. Its renewal outlasts an outage as an upload does. */
  async #withFileOnServer(message: Message, body: MediaContent): Promise<MediaContent> {
    const model = this.#model;
    if (await persist(() => patiently(() => renew(model, body.media.id)))) {
      const reusable = message.uncheckedCopy ? await checkCopy(model, message, body) : body;
      if (reusable) return reusable;
    }

    const { chat, id } = message;
    try {
      const onProgress = (done: number) => this.progress.emit({ chat, id, done });
      return { ...body, ...(await upload(model, message, body, this.fitVideo, onProgress)) };
    } finally {
      this.progress.emit({ chat, id });
    }
  }
}
