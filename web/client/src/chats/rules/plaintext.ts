// A device without encryption, in a chat that others encrypt. The client refuses its plaintext there; these rules show that beforehand.
import type { Content, Protection } from "../../types.js";
import { changesOthers, isChannel, isContent, isNotice, isOnlyHere } from "./kinds.js";
import { chatEnd } from "./positions.js";
import type { Body, Chat, Message } from "./rows.js";

/** The device that writes. */
export interface Author {
  readonly me: string;
  /** What happens to its plaintext in an encrypted chat. With `checked`, the client encrypts or refuses it. */
  readonly plaintext: "checked" | "allowed" | "refused";
}

export function isCiphertext(body: Body | Content): boolean {
  return body.type === "raw" && body.kind === "ENCRYPTED";
}

export function noteEncryptedSince(chat: Chat, clock: string): void {
  if (clock < (chat.encryptedSince ?? chatEnd)) chat.encryptedSince = clock;
}

/** Reports whether the chat is known as encrypted, and the device would write plaintext there. */
export function lacksKeys(chat: Chat, { plaintext }: Author): boolean {
  if (plaintext === "checked" || isChannel(chat)) return false;
  return chat.encryptedSince !== undefined || chat.encrypted === true || chat.group?.encrypted === true;
}

export function refusesPlaintext(chat: Chat, author: Author): boolean {
  return author.plaintext === "refused" && lacksKeys(chat, author);
}

/** Devices that encrypt ignore a change or a timer in plaintext, so the app cannot allow those. */
export function refusesContent(chat: Chat, author: Author, content: Content): boolean {
  if (isCiphertext(content)) return false; // the app has its own encryption
  return changesOthers(content) ? lacksKeys(chat, author) : refusesPlaintext(chat, author);
}

/** Gives plaintext the warning that it has on the devices that encrypt. */
export function protectionOf(row: Message, chat: Chat, author: Author): Protection | undefined {
  const { protection, body, position } = row;
  if (protection || !lacksKeys(chat, author) || isOnlyHere(row)) return protection;
  const isPlaintext = isContent(body) && !isNotice(body) && !isCiphertext(body);
  return isPlaintext && position > (chat.encryptedSince ?? chat.newestEncrypted ?? chatEnd) ? "downgraded" : undefined;
}
