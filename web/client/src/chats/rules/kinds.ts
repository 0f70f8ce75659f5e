// The kinds of messages and chats that the rules tell apart.
import { isGroup } from "../../ids.js";
import type { Content, MediaContent, Protection } from "../../types.js";
import type { MessageContent } from "../api.js";
import type { Amendment, Body, Listing, Message } from "./rows.js";

export function isUserId(text: string): boolean {
  return /^[\w+.@-]{1,64}$/.test(text) && !isGroup(text);
}

export function isChannel(chat: Listing | undefined): boolean {
  return chat?.group?.type === "CHANNEL";
}

/** Reports whether the backend has closed or deleted this group, or removed the user. */
export function hasEnded(chat: Listing): boolean {
  return chat.left === true && chat.ended !== undefined;
}

/** Nobody can write in a closed group, and its last members can still read it. */
export function isClosed(chat: Listing | undefined): boolean {
  return chat?.left === true && chat.ended === "closed";
}

/** A row also exists for a user who has only been named, as by a receipt or a mark. */
export function isOnList(chat: Listing): boolean {
  // The user must learn of a message that came too late.
  if (hasEnded(chat) && chat.failedAt === undefined) return false;
  return !chat.hidden && (chat.time > 0 || chat.group !== undefined);
}

/** Notices are shown between the bubbles. They are never unread, and do not disappear. */
export function isNotice(body: Body): boolean {
  return body.type === "timer" || body.type === "event" || body.type === "trust" || body.type === "readers";
}

/** A quiet notice does not become a conversation's preview, and does not move it up the list. */
export function isQuiet(body: Body): boolean {
  if (body.type === "event") return body.change.type === "updated";
  return body.type === "readers" && body.source !== "unannounced";
}

/** Reports whether the backend has added or removed members. Such a notice is the preview only if there is no other. */
export function isReassignment({ from, body }: Message): boolean {
  return !from && body.type === "event" && (body.change.type === "added" || body.change.type === "removed");
}

/** Reports whether a message has content that the server may be unable to bring back. */
export function isWorthKeeping(message: Message): boolean {
  return isContent(message.body) && !isNotice(message.body) && !isPlaceholder(message) && !message.fetched;
}

/** Reports whether this is something that a user sent, and so can be sent again. */
export function isContent(body: Body): body is MessageContent {
  return body.type !== "event" && body.type !== "trust" && body.type !== "readers" && body.type !== "deleted";
}

/** Reports whether the server, or someone with only the sender's password, could have written this. */
export function isSuspect(protection: Protection | undefined): protection is "downgraded" | "unverified" {
  return protection === "downgraded" || protection === "unverified";
}

/** A placeholder stands for a message that could not be decrypted. */
export function isPlaceholder({ body, protection }: Message): boolean {
  return body.type === "raw" && protection === "unreadable";
}

export function isAmendment(content: Content): content is Amendment {
  return content.type === "reaction" || content.type === "edit" || content.type === "delete";
}

/** No person writes these. On a device without encryption, they are the others' keys and encrypted changes. */
export function isUnknownControl(content: Content): boolean {
  return content.type === "raw" && content.kind === "CONTROL";
}

export function isFile(body: Body): body is MediaContent {
  return "media" in body;
}

/** These never leave with their location. A document does. */
export function isImageOrVideo(body: Body): boolean {
  return body.type === "image" || body.type === "video";
}

/** The text or the caption. */
export function textOf(body: Body): string {
  if (body.type === "text") return body.text;
  return isFile(body) ? (body.media.caption ?? "") : "";
}

/** Reports whether this acts on other messages, so that a forged one would do harm despite its warning. */
export function changesOthers(content: Content): boolean {
  return isAmendment(content) || content.type === "timer";
}

/** Reports whether the user has yet to accept another user or a group. `chat` is its row, if it has one. */
export function isStranger(id: string, chat: Listing | undefined, me: string): boolean {
  if (id === me) return false;
  return chat ? chat.stranger === true : !isGroup(id);
}

/** What is in the outbox may have reached the server already. */
export function isOnlyHere({ state }: Message): boolean {
  return state === "held" || state === "failed";
}
