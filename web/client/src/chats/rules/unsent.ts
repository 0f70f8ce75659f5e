// The rows of what the server does not have. What is sent to a user who has no device that could read it is held
// until that user is back. Changes have no row, so their chat keeps them.
import type { Problem } from "../../errors.js";
import { isGroup, timeOfId } from "../../ids.js";
import type { Outgoing } from "../../types.js";
import { isAmendment, isUnknownControl } from "./kinds.js";
import { noteEncryptedSince } from "./plaintext.js";
import { localPosition, waitingPosition, waitingStart } from "./positions.js";
import type { Absence, Chat, Message, Records } from "./rows.js";

/** Why a message that has waited needs its sender's consent. */
export const resetProblem = {
  code: "failed_precondition",
  reason: "reset_while_waiting",
  message: "the safety number changed while the message waited",
};

/** Why a message does not wait for its recipient. */
const keylessProblem = {
  code: "failed_precondition",
  reason: "recipient_cannot_decrypt",
  message: "the recipient's devices cannot read encrypted messages",
};

/** How long a device that appears during a wait may take to publish its keys. */
const keySetupMs = 30_000;

/** Why a message will never be sent by itself. */
export const lostProblem = {
  code: "failed_precondition",
  reason: "unsent_lost",
  message: "the device that was to send the message has ended",
};

/** The row of a message in the outbox. An amendment has none. */
export function waitingMessage(records: Records, outgoing: Outgoing): Message | undefined {
  const { conversation: chat, id, content: body, replyTo, mentions, safetyNumber } = outgoing;
  if (isAmendment(body)) return undefined;
  const place = { order: 0, time: records.serverTime(outgoing.queuedAt), position: waitingPosition(outgoing) };
  return { ...place, chat, id, from: records.me, body, replyTo, mentions, safetyNumber, state: "queued", revision: 0 };
}

/** Stores a message behind all that wait, even if the device's clock has been set back. */
export async function recordHeld(records: Records, message: Message): Promise<void> {
  (await records.chat(message.chat)).hidden = false;
  await records.put({ ...message, state: "held", position: await lastPosition(records, message) });
}

/** The position decides in which order held messages are sent, and two messages may be written in one millisecond. */
async function lastPosition(records: Records, { chat, position }: Message): Promise<string> {
  const later = (await records.since(chat, position)).at(-1);
  return later ? `${later.position}+` : position;
}

/** Stores a message that has entered the outbox, unless the server's answer was faster. A held one keeps its place. */
export async function recordQueued(records: Records, outgoing: Outgoing): Promise<void> {
  const message = waitingMessage(records, outgoing);
  const stored = await records.get(outgoing.conversation, outgoing.id);
  if (!message || (stored && stored.state !== "held")) return;
  (await records.chat(message.chat)).hidden = false;
  const { unreadableFor, revision } = stored ?? message;
  const position = stored?.position ?? (await lastPosition(records, message));
  await records.put({ ...message, position, unreadableFor, revision });
}

/** Stores the outbox's messages that have no row, because the program ended between the two writes. */
export async function recordOutbox(records: Records, outbox: Outgoing[]): Promise<void> {
  for (const outgoing of outbox.filter(({ content }) => !isUnknownControl(content))) {
    if (!(await records.get(outgoing.conversation, outgoing.id))) await recordQueued(records, outgoing);
  }
}

/** A message that was not sent stops sorting last, so that later ones appear below it. */
export function failed(message: Message, error: unknown): Message {
  return {
    ...message,
    state: "failed",
    problem: storableProblem(error),
    position: localPosition(message.time) + message.id,
  };
}

/** What an app needs to explain anything that was thrown. */
export function storableProblem(error: unknown): NonNullable<Message["problem"]> {
  const { reason, code, name, message } = Object(error) as Record<string, unknown>;
  const fields = Object.entries({ reason, code, name, message });
  return Object.fromEntries(fields.filter(([, value]) => typeof value === "string"));
}

/** Reports whether a refused message is held until its recipient is back. */
export function waitsForRecipient({ conversation }: Outgoing, { reason }: { reason: string }): boolean {
  return reason === "no_readable_device" && !isGroup(conversation);
}

/** Reports whether the chat keeps a refused change, to send it later or to ask the user. */
export function keepsChange(change: Outgoing, error: { reason: string }): boolean {
  return waitsForRecipient(change, error) || error.reason === resetProblem.reason;
}

/** Reports whether a chat waits for its user, or has changes left from such a wait. */
export function isWaiting(chat: Absence | undefined): boolean {
  return Boolean(chat?.absence ?? chat?.heldChanges?.length);
}

export async function recordRefusal(records: Records, outgoing: Outgoing, error: Problem): Promise<void> {
  if (error.reason === "encrypted") {
    const chat = await records.chat(outgoing.conversation);
    noteEncryptedSince(chat, localPosition(chat.time));
  }
  const stored = await records.get(outgoing.conversation, outgoing.id);
  if (stored?.order) return; // the server has accepted an earlier attempt
  const message = stored ?? waitingMessage(records, outgoing);

  if (waitsForRecipient(outgoing, error)) {
    (await records.chat(outgoing.conversation)).absence ??= { refusedUnder: error.safetyNumber };
    await (message ? records.put({ ...message, state: "held" }) : holdChange(records, outgoing));
  } else if (message) {
    await records.put(failed(message, error));
  } else if (keepsChange(outgoing, error)) {
    const chat = await records.chat(outgoing.conversation);
    chat.refusedAsKeyless = undefined;
    chat.refusedChanges = [...(chat.refusedChanges ?? []).filter(({ id }) => id !== outgoing.id), outgoing];
  }
}

export async function holdChange(records: Records, change: Outgoing): Promise<void> {
  const chat = await records.chat(change.conversation);
  const target = await records.get(chat.id, change.replyTo ?? "");
  // Nobody has the message, so it need not leave only to be deleted.
  if (change.content.type === "delete" && target?.state === "held") return records.remove(target);
  const others = (chat.heldChanges ?? []).filter(({ id }) => id !== change.id);
  // A change that is refused again keeps its place, although it has been queued anew.
  const queuedAt = Math.min(change.queuedAt, timeOfId(change.id) ?? Infinity);
  chat.heldChanges = [...others, { ...change, queuedAt }].sort((a, b) => a.queuedAt - b.queuedAt);
}

/** Fails a held message, unless the user has deleted it meanwhile. */
export async function failHeld(records: Records, { chat, id }: Message, error: unknown): Promise<void> {
  const message = await records.get(chat, id);
  if (message?.state === "held") await records.put(failed(message, error));
}

/** Fails the messages that were in a former device's outbox, and are not in this one's. */
export async function failOrphans(records: Records, chat: string, outbox: Outgoing[]): Promise<void> {
  for (const message of await records.since(chat, waitingStart)) {
    if (message.state !== "queued" || outbox.some(({ id }) => id === message.id)) continue;
    await records.put(failed(message, lostProblem));
  }
}

/** Ends the wait for a user who is back with this safety number. */
export async function endAbsence(records: Records, chat: Chat, number: string): Promise<void> {
  const before = chat.absence?.number;
  chat.absence = undefined;
  if (!before || before === number) return bindHeld(records, chat, number);

  // A password is enough for a reset, so the user decides whether the new key gets what has waited.
  chat.refusedAsKeyless = undefined;
  await refuseHeld(records, chat);
}

/** The key can still change before a message is encrypted, so the client checks the number again. */
async function bindHeld(records: Records, chat: Chat, safetyNumber: string): Promise<void> {
  for (const message of await heldIn(records, chat)) {
    await records.put({ ...message, safetyNumber: message.safetyNumber ?? safetyNumber });
  }
  for (const change of chat.heldChanges ?? []) change.safetyNumber ??= safetyNumber;
}

async function heldIn(records: Records, chat: Chat): Promise<Message[]> {
  return (await records.since(chat.id, waitingStart)).filter(({ state }) => state === "held");
}

/** Ends the wait for a user who is logged in without encryption, unless that device may still be making its keys. */
export async function noteKeyless(records: Records, chat: Chat, now: number): Promise<void> {
  const { absence } = chat;
  if (!absence) return;
  absence.keylessSince ??= now;
  const cameDuringWait = absence.number !== undefined;
  if (cameDuringWait && now - absence.keylessSince < keySetupMs) return;

  chat.absence = undefined;
  chat.refusedAsKeyless = true;
  await refuseHeld(records, chat);
}

/** Why the last wait has ended without sending. */
export function whyRefused(chat: Absence | undefined): typeof resetProblem {
  return chat?.refusedAsKeyless ? keylessProblem : resetProblem;
}

async function refuseHeld(records: Records, chat: Chat): Promise<void> {
  for (const message of await heldIn(records, chat)) await records.put(failed(message, whyRefused(chat)));
  chat.refusedChanges = [...(chat.refusedChanges ?? []), ...(chat.heldChanges ?? [])];
  chat.heldChanges = undefined;
}
