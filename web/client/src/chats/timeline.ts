// One chat behind the public API.
import { invalid, RookeryError } from "../errors.js";
import { checkOptionNames, newId } from "../ids.js";
import type { Content } from "../types.js";
import type { FileOptions, Timeline } from "./api.js";
import type { AppReadOptions, AppSendOptions } from "./app.js";
import { copyOf } from "./copy.js";
import { clearChat } from "./deleting.js";
import type { Feed } from "./feed.js";
import { attachmentOf, loadFile } from "./files.js";
import type { Model } from "./model.js";
import { setMute } from "./mutes.js";
import { markRead } from "./reading.js";
import { accept, isRequest } from "./requests.js";
import { isAmendment, isFile, isOnlyHere } from "./rules/kinds.js";
import { mayDelete, mayEdit, mayReact, maySend } from "./rules/permissions.js";
import type { Chat, Message } from "./rules/rows.js";
import type { Started } from "./start.js";
import { typingOf } from "./typing.js";

export function openTimeline(
  model: Model,
  { sender, sync }: Started,
  shareMarks: () => void,
  feed: Feed,
  addContact = (user: string) => model.client.contacts.add(user),
): Timeline {
  const { me } = model;
  const conversation = feed.id;
  const typing = (on = true) => void typingOf(model).report(conversation, on);

  /** Resolves once the snapshots show the work's result. */
  async function shown(work: Promise<void>): Promise<void> {
    await work;
    await model.finishWrites();
    await feed.window.load();
    await model.refresh();
  }

  /** A new message is at the chat's end, which a timeline lacks after a jump. */
  async function shownAtEnd(work: Promise<void>): Promise<void> {
    await shown(work);
    if (feed.getSnapshot().hasNewer) await feed.window.jumpToEnd();
  }

  /** Other devices would ignore a change that is not allowed, so it is refused here. */
  async function target(id: string, verb: string, allowed: (row: Message, chat: Chat) => boolean): Promise<Message> {
    checkString("id", id);
    const message = await model.message(conversation, id);
    if (!message) throw new RookeryError("not_found", `the chat has no message ${id}`);
    if (allowed(message, await model.storedChat(conversation))) return message;
    const why = message.state === "failed" ? ": it was not sent" : ": it is still waiting to be sent";
    throw new RookeryError(
      "failed_precondition",
      `the user cannot ${verb} the message ${id}${message.state ? why : ""}`,
    );
  }

  return {
    subscribe: feed.subscribe,
    getSnapshot: feed.getSnapshot,
    loadOlder: feed.loadOlder,
    loadNewer: feed.loadNewer,
    async jumpTo(id) {
      checkString("id", id);
      if (!(await feed.jumpTo(id))) throw new RookeryError("not_found", `the chat has no message ${id}`);
    },
    jumpToEnd: () => feed.window.jumpToEnd(),
    async send(given, { onSaved, ...options }: AppSendOptions = {}) {
      checkOptionNames(options, ["replyTo"]);
      const content = typeof given === "string" ? ({ type: "text", text: given } as const) : copyOf(given);
      checkContent(content);
      typing(false);
      const id = newId();
      await shownAtEnd(sender.send({ conversation, id, content, replyTo: options.replyTo }).then(onSaved));
      return id;
    },
    async sendFile(file, { onSaved, ...options }: Partial<FileOptions> & AppSendOptions = {}) {
      const attachment = attachmentOf(file, options);
      typing(false);
      const id = newId();
      await shownAtEnd(sender.sendFile(conversation, attachment, options.replyTo, id).then(onSaved));
      return id;
    },
    async file(id, options) {
      const message = await target(id, "open", () => true);
      if (!isFile(message.body)) throw new RookeryError("failed_precondition", `the message ${id} has no file`);
      return loadFile(model, message, message.body.media, options);
    },
    async edit(id, text) {
      checkString("text", text);
      const message = await target(id, "edit", (row, chat) => mayEdit(row, me) && maySend(chat));
      await shown(sender.amend(message, { type: "edit", text }));
    },
    async delete(id) {
      const message = await target(id, "delete", (row, chat) => mayDelete(row, chat, me));
      await shown(isOnlyHere(message) ? sender.remove(message) : sender.amend(message, { type: "delete" }));
    },
    async deleteForMe(id) {
      // The outbox cannot take a message back, because the server may have it already.
      await shown(sender.remove(await target(id, "delete", ({ state }) => state !== "queued")));
      void sync.run();
    },
    clear: () => shown(clearChat(model, conversation)),
    async react(id, emoji) {
      checkString("emoji", emoji);
      const message = await target(id, "react to", mayReact);
      await shown(sender.amend(message, { type: "reaction", emoji }));
    },
    async retry(id) {
      await shownAtEnd(sender.retry(await target(id, "retry", ({ state }) => state === "failed")));
    },
    async markRead({ upTo }: AppReadOptions = {}) {
      await model.refresh();
      await markRead(model, conversation, upTo);
      await model.refresh();
    },
    async accept({ upTo }: AppReadOptions = {}) {
      if (!isRequest(await model.storedChat(conversation), me)) return shown(markRead(model, conversation, upTo));
      await shown(accept(model, conversation, addContact, upTo));
      shareMarks();
    },
    typing,
    mute: (until) => shown(setMute(model, conversation, { until })).then(shareMarks),
    unmute: () => shown(setMute(model, conversation, undefined)).then(shareMarks),
  };
}

function checkString(name: string, value: unknown): void {
  if (typeof value !== "string") throw invalid(`${name}: must be a string, not ${typeof value}`);
}

function checkContent(content: Content | undefined): void {
  if (!content?.type) throw invalid("content: must be a string, or an object with a type");
  if (isAmendment(content)) throw invalid("content: call edit, delete or react to change a message");
  if (content.type === "text") checkString("text", content.text);
}
