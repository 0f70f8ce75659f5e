// Deletes messages from this device, and their copies from the vault and the server.
import { RookeryError } from "../errors.js";
import { isGroup, userSegment } from "../ids.js";
import type { StoredEvent } from "../types.js";
import type { Model } from "./model.js";
import { markRead } from "./reading.js";
import { dropExpiredChanges, nextExpiryOfChanges } from "./rules/early.js";
import { isChannel } from "./rules/kinds.js";
import { chatEnd, chatStart, localPosition } from "./rules/positions.js";
import type { Chat, Message, Records } from "./rules/rows.js";
import { markGone } from "./rules/unread.js";
import { noteHistoryOff } from "./sync/past.js";
import { coalesce, ignoreFinal, isGone } from "./tasks.js";

/** Timers stand still while a computer sleeps, so a long wait is taken in steps. */
const longestWaitMs = 10_000;

/** Deletes the disappearing messages that are due, now and from now on. */
export function startExpiry(model: Model): Promise<void> {
  const expire = coalesce(async () => {
    // The device's clock may have changed since it was last compared.
    if (model.client.state.status === "connecting") return;
    await model.refresh();
    const waiting = [...model.chats.values()].filter(({ earlyChanges }) => earlyChanges);
    const nextMessage = (await model.storage.read((tables) => tables.nextExpiry())) ?? Infinity;
    const next = Math.min(nextMessage, ...waiting.map(nextExpiryOfChanges));
    if (next === Infinity) return;

    const now = model.serverTime();
    if (next > now) return model.later("expire", Math.min(next - now, longestWaitMs), expire);
    await model.write(async (writer) => {
      for (const message of await writer.tables.expired(now)) await writer.remove(message);
      for (const { id } of waiting) dropExpiredChanges(await writer.chat(id), now);
    });
  });
  model.written.add(() => model.attempt(expire()));
  model.client.on("state", () => model.attempt(expire()));
  return expire();
}

/** Deletes a message for this user only, and stops its upload. */
export async function removeMessage(model: Model, message: Message): Promise<void> {
  if (message.state) return model.write((writer) => writer.remove(message));

  // The vault comes first, so that the user can repeat a deletion that has failed there.
  await model.client.recovery.forgetMessages(message.chat, [message.id]);
  await model.update(message.chat, async (chat, writer) => {
    await writer.remove(message);
    (chat.forgotten ??= []).push(message.id);
    if (message.protection !== "encrypted") (chat.uncleared ??= []).push(message.id);
  });
}

/** Deletes all of a chat's messages for this user, and takes it off the list unless it is one of the user's groups. */
export async function clearChat(model: Model, id: string): Promise<void> {
  if (model.serverHistory && !isChannel(model.chats.get(id))) {
    if (!model.online) throw new RookeryError("offline", "the client is not connected");
    await model.client.history.clear(id).catch((error: unknown) => {
      if (!isGone(error) && !noteHistoryOff(model, error)) throw error;
    });
  }
  await model.client.recovery.forgetConversation(id);

  // This ends the unread count on the user's other devices too.
  await model.refresh();
  await markRead(model, id);
  await model.update(id, (chat, writer) => {
    writer.tables.clear(id);
    noteCleared(chat, model.serverTime());
  });
}

function noteCleared(chat: Chat, now: number): void {
  // A request cannot be marked as read first, and a message may have come since.
  for (const order of chat.unread) markGone(chat, order);
  chat.starred = chat.calls = chat.unfetched = chat.sentChanges = chat.openReports = undefined;
  chat.hidden = !isGroup(chat.id) || chat.left === true;

  chat.clearedAt = localPosition(Math.max(now, chat.time));
  chat.spans = [{ from: chatStart, to: chatEnd }];
  chat.forgotten = chat.sealed = chat.earlyChanges = undefined;
}

/** Notes the deletions that this device has sent, because the server cannot read an encrypted one. */
export async function noteRemovals(records: Records, events: StoredEvent[], serverHistory: boolean): Promise<void> {
  for (const event of events) {
    if (event.type !== "sent" || event.message.content.type !== "delete") continue;
    const { conversation, replyTo = "" } = event.message;
    const chat = await records.chat(conversation);
    if (serverHistory || needsServer(chat, await records.get(chat.id, replyTo))) (chat.unremoved ??= []).push(replyTo);
  }
}

/** Even without history, an admin's removal needs the server. So does a group's plaintext, for those who have left. */
function needsServer(chat: Chat, target: Message | undefined): boolean {
  return target?.removed === true || (isGroup(chat.id) && target?.protection !== "encrypted");
}

export async function removeFromServer(model: Model, { id, unremoved = [], uncleared = [] }: Chat): Promise<void> {
  for (const message of unremoved) {
    // The devices have their deletion already, which `history.remove` would send again.
    const path = `/v1/conversations/${userSegment(id)}/messages/${encodeURIComponent(message)}`;
    await model.client.request("DELETE", path).catch(ignoreFinal);
    await model.update(id, (chat) => (chat.unremoved &&= chat.unremoved.filter((other) => other !== message)));
  }
  for (const message of uncleared) {
    await model.client.history.clearMessage(id, message).catch(ignoreFinal);
    await model.update(id, (chat) => (chat.uncleared &&= chat.uncleared.filter((other) => other !== message)));
  }
}
