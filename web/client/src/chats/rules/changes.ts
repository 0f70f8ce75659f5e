// Decides whether to believe an arriving edit, deletion or reaction, and stores its effect.
import { isGroup } from "../../ids.js";
import type { Message as Accepted } from "../../types.js";
import { amend } from "./amend.js";
import { keepEarlyChange, takeChangesOf } from "./early.js";
import { isSuspect } from "./kinds.js";
import { takeEarlyReport } from "./receipts.js";
import { forgetTarget, noteSentChange } from "./reports.js";
import type { Amendment, Chat, Message, Records, Source } from "./rows.js";
import { markGone } from "./unread.js";

/** The server remembers the ids of a device's last 64 messages, in each direction. */
const maxReacted = 128;

interface Change extends Accepted {
  content: Amendment;
  source: Source;
}

export async function recordChange(records: Records, chat: Chat, change: Change): Promise<void> {
  const target = await records.get(chat.id, change.replyTo ?? "");
  if (!target) return recordWithoutTarget(records, chat, change);
  if (overridesBackend(change, target, records.me)) return;

  if (mayBeForged(change, target)) {
    if (isFromAuthorsUnapprovedDevice(change, target)) await records.put({ ...target, changeRefused: true });
  } else if (isRemovalWithoutRight(change, target)) {
    await records.put({ ...target, removalRefused: true });
  } else {
    await applyChange(records, chat, change, target);
  }
}

async function recordWithoutTarget(records: Records, chat: Chat, change: Change): Promise<void> {
  const replyTo = targetOfRemovedReaction(chat, change);
  if (replyTo) return recordChange(records, chat, { ...change, replyTo, content: { type: "reaction", emoji: "" } });
  if (change.source !== "live") return;
  chat.missedChanges = (chat.missedChanges ?? 0) + 1;
  await keepEarlyChange(records, chat, change);
  // The deletion may have erased an early edit, and this tells `sqliteStore` to empty its log.
  if (change.content.type === "delete") await records.removeFile({ chat: chat.id, id: change.replyTo ?? "" });
}

/** Records the changes that have come before the import of the message with this id. */
export async function recordEarlyChanges(records: Records, chat: Chat, id: string): Promise<void> {
  for (const change of await takeChangesOf(records, chat, id)) {
    await recordChange(records, chat, { ...change, source: "live" });
  }
}

/** Without history, the server removes a reaction by a deletion that names only the reaction's id. */
function targetOfRemovedReaction(chat: Chat, { content, removedBy, replyTo, from }: Change): string | undefined {
  if (content.type !== "delete" || !removedBy) return undefined;
  return chat.reacted?.find(({ id, user }) => id === replyTo && user === from.user)?.target;
}

/** Only the backend edits what it has sent. In a history from the terminal, the user's own messages have device 0 too. */
function overridesBackend({ content, from }: Change, target: Message, me: string): boolean {
  const fromBackend = target.device === 0 && target.from !== me;
  return fromBackend && content.type === "edit" && from.device !== 0;
}

/** A change must be as well protected as its target. Otherwise the server could rewrite an encrypted message. */
function mayBeForged({ protection, replaces }: Change, target: Message): boolean {
  // The server may change what already carries a warning that it is the server's word.
  if (isSuspect(protection)) return !(target.fetched && isSuspect(target.protection));
  // An approved device vouches for what `replaces`.
  return target.protection !== undefined && !protection && !replaces;
}

/** The author may really have made this change, so the user should know that the message may be out of date. */
function isFromAuthorsUnapprovedDevice({ protection, content, from }: Change, target: Message): boolean {
  return protection === "unverified" && content.type !== "reaction" && from.user === target.from;
}

function isEncryptedDeletion({ content, protection }: Change): boolean {
  return content.type === "delete" && protection === "encrypted";
}

/** The encryption sets `removedBy` only if it knows the sender as an admin. */
function isRemovalByAdmin(change: Change): boolean {
  return isEncryptedDeletion(change) && change.removedBy === change.from.user;
}

/** Devices that know the sender as an admin have obeyed it, so the user should know that this one has not. */
function isRemovalWithoutRight(change: Change, target: Message): boolean {
  if (!isEncryptedDeletion(change) || target.body.type === "deleted") return false;
  return change.from.user !== target.from && !isRemovalByAdmin(change);
}

async function applyChange(records: Records, chat: Chat, change: Change, target: Message): Promise<void> {
  const { content } = change;
  const amended = amend(target, isRemovalByAdmin(change) ? target.from : change.from.user, change.order, content);
  if (amended !== target) await storeAmended(records, chat, change, amended);

  // A deletion that is sent again changes nothing here, and still replaces the one that was lost.
  const counts = content.type === "delete" ? amended.body.type === "deleted" : amended !== target;
  const isOwn = change.from.user === records.me && change.source !== "page";
  if (counts && isOwn) await awaitReports(records, chat, change, amended);
}

async function storeAmended(records: Records, chat: Chat, change: Change, amended: Message): Promise<void> {
  const { content, protection, removedBy } = change;
  switch (content.type) {
    case "reaction":
      if (!protection && !isGroup(chat.id)) noteReaction(chat, change, amended.id, content.emoji);
      break;
    case "edit":
      if (protection === "encrypted") delete amended.changeRefused;
      break;
    case "delete":
      if (removedBy && removedBy !== amended.from) amended.removed = true;
      await forgetContent(records, chat, amended);
  }
  await records.put(amended);
}

/** A message that is deleted or removed is not unread, and has neither a file nor reports. */
export async function forgetContent(records: Records, chat: Chat, message: Message): Promise<void> {
  if (message.from !== records.me) markGone(chat, message.order);
  forgetTarget(chat, message.id);
  await records.removeFile(message);
}

/** Remembers the user's own change, because recipients report by its id that they cannot read it. */
function awaitReports(records: Records, chat: Chat, change: Change, target: Message): Promise<void> {
  const sent = { id: change.id, target: target.id, type: change.content.type, order: change.order };
  const unreadableFor = takeEarlyReport(chat, change.id) ?? change.unreadableFor;
  return noteSentChange(records, chat, unreadableFor ? { ...sent, unreadableFor } : sent, target);
}

function noteReaction(chat: Chat, { id, from: { user } }: Change, target: string, emoji: string): void {
  const others = (chat.reacted ?? []).filter((other) => other.target !== target || other.user !== user);
  chat.reacted = (emoji ? [...others, { id, target, user }] : others).slice(-maxReacted);
}
