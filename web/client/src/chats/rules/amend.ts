// What an edit, a deletion or a reaction does to its target, as docs/reference/content.md defines it.
import { isGroup } from "../../ids.js";
import type { Outgoing } from "../../types.js";
import { isAmendment, isFile, isNotice, isPlaceholder } from "./kinds.js";
import { addMentions } from "./mentions.js";
import type { Amendment, Chat, Message } from "./rows.js";

/** Anyone may react, only the author edit or delete, and a deletion is final. It returns the target if nothing changes. */
export function amend(target: Message, from: string, order: number, change: Amendment): Message {
  if (target.body.type === "deleted" || isNotice(target.body)) return target;
  if (change.type === "reaction") return withReaction(target, from, order, change.emoji);
  if (from !== target.from) return target;
  return change.type === "delete" ? withoutContent(target) : withEdit(target, order, change);
}

/** A user has one reaction: that with the highest order. */
function withReaction(target: Message, user: string, order: number, emoji: string): Message {
  const { reactions = [] } = target;
  const last = reactions.find((reaction) => reaction.user === user);
  if (last && last.order > order) return target;
  return { ...target, reactions: [...reactions.filter((reaction) => reaction !== last), { user, emoji, order }] };
}

function withoutContent(target: Message): Message {
  const changes = { reactions: undefined, editOrder: undefined, earlyEdit: undefined, earlierChanges: undefined };
  return { ...target, ...changes, body: { type: "deleted" }, replyTo: undefined, mentions: undefined };
}

/** The edit with the highest order counts. A placeholder keeps it for the message. */
function withEdit(target: Message, order: number, change: Extract<Amendment, { type: "edit" }>): Message {
  if (order < (target.editOrder ?? target.earlyEdit?.order ?? 0)) return target;
  if (isPlaceholder(target)) return { ...target, earlyEdit: { order, change } };

  const edited = { ...target, editOrder: order };
  // An edit travels without mentions, so each reader finds them in its text.
  if (isGroup(target.chat)) edited.mentions = addMentions(target.mentions, change.text);

  const { body } = target;
  if (isFile(body)) return { ...edited, body: { ...body, media: { ...body.media, caption: change.text } } };
  if (body.type !== "text") return target;
  const replaced = body.custom && change.custom && { custom: change.custom };
  return { ...edited, body: { ...body, text: change.text, ...replaced } };
}

/** Applies the edit that a message's placeholder has kept. */
export function withEarlyEdit(message: Message): Message {
  const { earlyEdit, ...rest } = message;
  return earlyEdit && !isPlaceholder(message) ? amend(rest, rest.from, earlyEdit.order, earlyEdit.change) : message;
}

/** A message as it looks with those of the user's changes that have yet to go out. */
export function withWaitingChanges(message: Message, waiting: Outgoing[], chat: Chat | undefined, me: string): Message {
  let shown = message;
  for (const { id, replyTo, content } of waiting) {
    if (replyTo !== message.id || !isAmendment(content)) continue;
    // A change is stored a moment before it leaves the outbox.
    if (chat?.sentChanges?.some((sent) => sent.id === id)) continue;
    shown = amend(shown, me, Infinity, content);
    if (content.type !== "reaction") shown = { ...shown, changeWaits: true };
  }
  return shown;
}

/** Each emoji with its users, the most used first. The order of arrival does not matter, so all devices agree. */
export function countReactions({ reactions = [] }: Message): { emoji: string; users: string[] }[] {
  const users = new Map<string, string[]>();
  for (const { emoji, user } of [...reactions].sort((a, b) => a.order - b.order || (a.user < b.user ? -1 : 1))) {
    if (emoji) users.set(emoji, [...(users.get(emoji) ?? []), user]);
  }
  return [...users].map(([emoji, users]) => ({ emoji, users })).sort((a, b) => b.users.length - a.users.length);
}
