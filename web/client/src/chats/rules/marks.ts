// Pins, stars and the other marks that the user's devices share. A mark is a number that only grows, so
// devices agree whatever the order in which they hear of changes. docs/reference/content.md has the format.
//
// The marks of any chat:
// - pin, archive, unread and star:MESSAGE are the user's choices.
// - request says that a stranger has added the user to a group. Reading or writing raises the value by 1.
// - outside is the time at which the user was last known to be no member of a group.
// - delivered, read and undelivered:FIRST occur only in the header of a history file. The value is the last order that the receipt covers.
//
// The marks of the user's own conversation:
// - lists:DEVICE says that the device has changed contacts, blocks or mutes, so that the others fetch those lists.
// - ask:DEVICE asks for all marks except ask.
// - imported:TRANSFER counts the parts of a history that the new device has stored.
// - stopped:TRANSFER says that the sender has stopped copying that history.
import { isGroup } from "../../ids.js";
import type { Content, Message as Accepted } from "../../types.js";
import type { Chat, Marks, Records } from "./rows.js";

/**
 * `audience` is the kind of the last status post's audience in the user's own conversation, and a place on that kind's list in a
 * contact's. `lists` and `ask` are in the user's own, and name the device that has changed a list, or asks for all marks.
 */
export type Mark =
  | ("pin" | "archive" | "unread" | "request" | "owner")
  | `star:${string}`
  | `audience:${"except" | "only"}`
  | `${"lists" | "ask"}:${number}`;
export type Entry = [chat: string, name: string, value: number];
/** The part of a transaction that marks need. */
type Chats = Pick<Records, "chat">;

/** Marks travel as edits of this id, which no message has. Clients that do not know them ignore such an edit. */
export const marksId = "00000000-0000-8000-8000-6d61726b7331";
/** An entry has up to 135 bytes, and an encrypted message has a copy for each device. */
const entriesPerMessage = 100;

/** Only the user's own devices can write in the user's chat with themselves. */
export function carriesMarks({ replyTo, from, conversation }: Accepted, me: string): boolean {
  return replyTo === marksId && from.user === me && conversation === me;
}

/** A value is twice the time of the change, plus 1 for "on". */
export function hasMark(chat: Marks | undefined, name: Mark): boolean {
  return (chat?.marks?.[name] ?? 0) % 2 === 1;
}

/** Makes a change on this device. It overrules all that the device has heard of, even if its clock is behind. */
export function changeMark(chat: Chat, name: Mark, on: boolean, now: number): void {
  const time = Math.floor(Math.max(now, (chat.marks?.[name] ?? 0) / 2 + 1));
  raise(chat, name, 2 * time + Number(on));
  chat.unshared = [...new Set(chat.unshared).add(name)];
}

/** Makes a group a request. Each device derives the same value from the time of the addition, so a late one cannot undo an acceptance. */
export function beginRequest(chat: Chat, addedBy: string, time: number): void {
  chat.addedBy = addedBy;
  raise(chat, "request", 2 * time + 1);
}

/** Makes a direct chat a request of the name's next owner. Each device derives the same value, as for a group. */
export function beginOwnersRequest(chat: Chat, firstDevice: number): void {
  raise(chat, "owner", 2 * firstDevice + 1);
}

/** The time outside a group is stored as a mark, so that a copied history has it. The history's polls may lack votes from that time. */
export function noteOutside(chat: Chat, time: number): void {
  raise(chat, "outside", time);
}

/** Notes that the user has accepted a conversation, in a way that the other devices see for themselves. */
export function endRequest(chat: Chat): void {
  if (hasMark(chat, "request")) raise(chat, "request", (chat.marks?.["request"] ?? 0) + 1);
  if (hasMark(chat, "owner")) {
    raise(chat, "owner", (chat.marks?.["owner"] ?? 0) + 1);
    chat.unshared = [...new Set(chat.unshared).add("owner")];
  }
  chat.stranger = false;
}

function raise(chat: Chat, name: string, value: number): boolean {
  if (value <= (chat.marks?.[name] ?? 0)) return false;
  chat.marks = { ...chat.marks, [name]: value };
  const [kind, id = ""] = name.split(":");
  if (kind === (isGroup(chat.id) ? "request" : "owner")) chat.stranger = value % 2 === 1;
  if (kind === "star")
    chat.starred = [...(chat.starred ?? []).filter((other) => other !== id), ...(value % 2 === 1 ? [id] : [])];
  return true;
}

/** The marks that this device has yet to send, or all. An answer repeats no request, which would be answered again. */
export function markEntries({ id, marks = {}, unshared }: Chat, all: boolean): Entry[] {
  return Object.entries(marks)
    .filter(([name]) => (all && !name.startsWith("ask:")) || unshared?.includes(name))
    .map(([name, value]) => [id, name, value]);
}

/** Notes that the server has these entries. A mark that has changed since stays unshared. */
export async function noteShared(records: Chats, entries: Entry[]): Promise<void> {
  for (const [id, name, value] of entries) {
    const chat = await records.chat(id);
    if (chat.marks?.[name] === value) chat.unshared = chat.unshared?.filter((other) => other !== name);
  }
}

export function tickEntries({ id, delivered, read, undelivered }: Chat): Entry[] {
  const entries: Entry[] = [
    ...undelivered.map(({ first, last }): Entry => [id, `undelivered:${first}`, last]),
    [id, "delivered", delivered],
    [id, "read", read],
  ];
  return entries.filter(([, , value]) => value > 0);
}

/** What the vault keeps. */
export function lastingEntries(chat: Chat): Entry[] {
  return [...tickEntries(chat), ...markEntries(chat, true).filter(([, name]) => !/^(ask|lists):/.test(name))];
}

export function encodeMarks(entries: Entry[]): Extract<Content, { type: "edit" }>[] {
  const length = Math.ceil(entries.length / entriesPerMessage);
  return Array.from({ length }, (_, i) => ({
    type: "edit",
    text: JSON.stringify(entries.slice(i * entriesPerMessage, (i + 1) * entriesPerMessage)),
  }));
}

function decodeMarks(text: string): Entry[] {
  try {
    const isName = (name: unknown) => typeof name === "string" && /^[\w+.@:-]{1,64}$/.test(name);
    return (JSON.parse(text) as unknown[]).filter(
      (entry): entry is Entry =>
        Array.isArray(entry) && isName(entry[0]) && isName(entry[1]) && Number.isSafeInteger(entry[2]),
    );
  } catch {
    return [];
  }
}

/** Merges what another device of the user has sent. */
export async function recordMarks(records: Chats, text: string): Promise<void> {
  for (const [id, name, value] of decodeMarks(text)) {
    const chat = await records.chat(id);
    const [kind, detail] = name.split(":");
    if (kind === "delivered" || kind === "read") {
      chat[kind] = Math.max(chat[kind], value);
    } else if (kind === "undelivered") {
      const first = Number(detail);
      if (!chat.undelivered.some((range) => range.first <= first && value <= range.last))
        chat.undelivered.push({ first, last: value });
    } else if (raise(chat, name, value) && kind === "ask") {
      chat.marksAsked = `${name} ${value}`;
    }
  }
}
