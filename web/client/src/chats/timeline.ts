// One chat behind the public API.
import { invalid, RookeryError } from "../errors.js";
import { isGroup, newId } from "../ids.js";
import type { Content } from "../types.js";
import type { Timeline } from "./api.js";
import type { Feed } from "./feed.js";
import type { Model } from "./model.js";
import { markRead } from "./reading.js";
import { accept, isRequest } from "./requests.js";
import { isAmendment, isOnlyHere } from "./rules/kinds.js";
import { mayDelete, mayEdit, mayReact, maySend } from "./rules/permissions.js";
import type { Chat, Message } from "./rules/rows.js";
import type { Sender } from "./sending/sender.js";

export function openTimeline(model: Model, sender: Sender, shareMarks: () => void, feed: Feed): Timeline {
  const { me, client } = model;
  const conversation = feed.id;

  /** Resolves once the snapshots show the work's result. */
  async function shown(work: Promise<void>): Promise<void> {
    await work;
    await model.finishWrites();
    await feed.window.load();
    await model.refresh();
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
    async send(given, { replyTo } = {}) {
      const content = typeof given === "string" ? ({ type: "text", text: given } as const) : given;
      checkContent(content);
      const id = newId();
      await shown(sender.send({ conversation, id, content, replyTo }));
      return id;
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
    async react(id, emoji) {
      checkString("emoji", emoji);
      const message = await target(id, "react to", mayReact);
      await shown(sender.amend(message, { type: "reaction", emoji }));
    },
    async retry(id) {
      await shown(sender.retry(await target(id, "retry", ({ state }) => state === "failed")));
    },
    async markRead() {
      await model.refresh();
      await markRead(model, conversation);
      await model.refresh();
    },
    async accept() {
      if (!isRequest(await model.storedChat(conversation), me)) return shown(markRead(model, conversation));
      await shown(accept(model, conversation, (user) => client.contacts.add(user)));
      if (isGroup(conversation)) shareMarks();
    },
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
