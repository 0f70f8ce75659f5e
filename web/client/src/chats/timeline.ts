// One chat behind the public API.
import { invalid, RookeryError } from "../errors.js";
import { isGroup, newId } from "../ids.js";
import type { Content } from "../types.js";
import type { Timeline, TimelineSnapshot } from "./api.js";
import type { Model } from "./model.js";
import { markRead } from "./reading.js";
import { accept, isRequest } from "./requests.js";
import { isAmendment, isOnlyHere } from "./rules/kinds.js";
import { mayDelete, mayEdit, mayReact, maySend } from "./rules/permissions.js";
import { newChat, type Chat, type Message } from "./rules/rows.js";
import type { Sender } from "./sending/sender.js";
import { keepUnchanged, live, messageOf } from "./snapshots.js";
import { hasMoreOnServer, hasPast } from "./sync/past.js";
import { coalesce } from "./tasks.js";
import { MessageWindow, type Slice } from "./window.js";

export function openTimeline(model: Model, sender: Sender, shareMarks: () => void, conversation: string): Timeline {
  const { me, client } = model;
  const { snapshot, view, loadOlder } = follow(model, conversation);

  /** Resolves once the snapshots show the work's result. */
  async function shown(work: Promise<void>): Promise<void> {
    await work;
    await view.load();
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
    ...snapshot,
    loadOlder,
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

/** Keeps a snapshot of a chat's end current. It only grows, so that no message leaves the screen. */
function follow(model: Model, id: string) {
  const [snapshot, set] = live<TimelineSnapshot>({ messages: [], hasOlder: false, loading: true }, model.onError);
  let slice: Slice | undefined;
  let fetches = 0;

  function publish(): void {
    if (!slice) return;
    const chat = model.chats.get(id) ?? newChat(id);
    const messages = slice.messages.map((row) => messageOf(row, chat, model.me));
    set({
      messages: keepUnchanged(snapshot.getSnapshot().messages, messages),
      hasOlder: slice.hasOlder || hasMoreOnServer(model, chat, slice.messages[0]?.position),
      loading: fetches > 0,
    });
  }

  const view: MessageWindow = new MessageWindow(model, id, {
    onSlice(loaded) {
      slice = loaded;
      view.hold();
      publish();
    },
    onFetch(state, error) {
      if (state === "failed" && model.online) model.onError(error);
    },
  });

  async function whileLoading(work: () => Promise<unknown>): Promise<void> {
    fetches++;
    publish();
    try {
      await work();
      await model.refresh();
      await view.load();
    } finally {
      fetches--;
      publish();
    }
  }

  /** The newest page is due at first, and after a gap. */
  function fetchIfDue(): void {
    const chat = model.chats.get(id);
    const due = model.online && hasPast(model, chat) && !chat?.spans;
    if (due && fetches === 0) model.attempt(whileLoading(() => view.fetch()));
  }

  view.watch();
  model.client.on("state", fetchIfDue);
  model.loaded.add((rows) => {
    if (!rows.some((row) => row.id === id)) return;
    publish();
    fetchIfDue();
  });
  fetchIfDue();
  model.attempt(view.load());
  return { snapshot, view, loadOlder: coalesce(() => whileLoading(() => view.load().then(() => view.older()))) };
}
