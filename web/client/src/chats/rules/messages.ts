// The path of an arriving message: whether it is stored, what it replaces, when it disappears and whether it is unread.
import { isGroup } from "../../ids.js";
import type { Message as Accepted } from "../../types.js";
import { withEarlyEdit } from "./amend.js";
import { recordChange, recordEarlyChanges } from "./changes.js";
import { changesOthers, isAmendment, isChannel, isPlaceholder, isSuspect, isUnknownControl } from "./kinds.js";
import { carriesMarks, endRequest, hasMark, recordMarks } from "./marks.js";
import { isMentioned } from "./mentions.js";
import { isCiphertext, noteEncryptedSince } from "./plaintext.js";
import { clockOf, positionOf, shiftClock } from "./positions.js";
import { takeEarlyReport } from "./receipts.js";
import { openReports } from "./reports.js";
import type { Body, Chat, Message, Records, Source } from "./rows.js";
import {
  addTimer,
  adoptTimer,
  applyTimers,
  dropTimersAhead,
  expiryOf,
  hasMissedTimer,
  oweTimer,
  timerAhead,
  timerAt,
} from "./timers.js";
import { noteOrder } from "./undone.js";
import { noteUnfetched } from "./unfetched.js";
import { addUnread, canBeUnread, markUnseen } from "./unread.js";

export interface Arrival extends Accepted {
  source: Source;
}

/** Stores a message or applies a change. It returns the message if that has become unread. */
export async function recordMessage(records: Records, arrival: Arrival): Promise<Message | undefined> {
  const { me } = records;
  const { content } = arrival;
  if (content.type === "edit" && carriesMarks(arrival, me)) {
    if (isVouchedFor(arrival)) await recordMarks(records, content.text);
    return undefined;
  }

  const chat = await records.chat(arrival.conversation);
  const stored = await records.get(chat.id, arrival.id);
  const isRepair = stored && fillsPlaceholder(stored, arrival);
  if (arrival.source === "live" && !isRepair) await noteOrder(records, chat, arrival.from.user, arrival);
  const imported = stored && isFirstDelivery(chat, stored, arrival) ? stored : undefined;
  noteEnvelope(chat, arrival, me);
  if (staysUnreadable(arrival)) return undefined;
  noteContent(chat, arrival, me);
  if (isRepair) await endPlaceholder(records, chat, stored, arrival);

  if (isAmendment(content)) {
    await recordChange(records, chat, { ...arrival, content });
    return undefined;
  }
  if (isSuspectTimer(arrival)) return undefined;
  // Only what this device has sent itself has a row already, which must not stay unsent.
  if (isUnknownControl(content) && !stored?.state) return undefined;

  const taken = stored && !mayReplace(stored, arrival, me);
  const message = taken ? imported : await store(records, chat, arrival, content, stored);
  if (arrival.source === "import") await recordEarlyChanges(records, chat, arrival.id);
  if (!message || !becomesUnread(chat, message, arrival, me)) return undefined;
  addUnread(chat, message.order);
  return message;
}

/** Notes what a message shows about its chat even if it cannot be read. */
function noteEnvelope(chat: Chat, { source, from, order, clock, protection, content }: Arrival, me: string): void {
  if (source === "live") {
    oweTimer(chat, clock);
    if (from.user !== me) chat.received = Math.max(chat.received, order);
  }
  if (from.user !== me && from.device > 0 && !isGroup(chat.id)) {
    (source === "live" ? notePeerDevice : noteEarlierDevice)(chat, from.device, clock);
  }
  if (!protection && isCiphertext(content)) noteEncryptedSince(chat, clock);
  if (protection === "encrypted") {
    chat.encrypted = true;
    if (clock > (chat.newestEncrypted ?? "")) chat.newestEncrypted = clock;
  }
}

/** A device that is new to a chat may belong to the next owner of the name. */
function notePeerDevice(chat: Chat, device: number, clock: string): void {
  if (device <= (chat.newDevice?.device ?? chat.peerDevice ?? 0)) return;
  if (chat.time === 0 && chat.peerDevice === undefined && chat.stranger) chat.peerDevice = device;
  else chat.newDevice = { device, clock: chat.newDevice?.clock ?? clock };
}

/** A history that comes late may be with a former owner. */
function noteEarlierDevice(chat: Chat, device: number, clock: string): void {
  if (chat.peerDevice === undefined || device >= chat.peerDevice) return;
  chat.newDevice = { device: chat.newDevice?.device ?? chat.peerDevice, clock };
  chat.peerDevice = device;
}

function noteContent(chat: Chat, arrival: Arrival, me: string): void {
  if (acceptsRequest(chat, arrival, me)) endRequest(chat);
  if (arrival.from.user !== me && isMentioned(me, arrival.mentions)) {
    chat.mentioned = Math.max(chat.mentioned ?? 0, arrival.order);
  }
  if (arrival.source === "page") return;
  chat.sealed &&= chat.sealed.filter(({ id }) => id !== arrival.id);
  if (mayBeMissedTimer(arrival)) chat.timerState = "unsure";
}

/** A change and an unknown control message have no row, and a timer that is refused must leave none. */
async function endPlaceholder(records: Records, chat: Chat, placeholder: Message, arrival: Arrival): Promise<void> {
  if (placeholder.from !== records.me) markUnseen(chat, placeholder.order);
  if (changesOthers(arrival.content) || isUnknownControl(arrival.content)) await records.remove(placeholder);
}

async function store(records: Records, chat: Chat, arrival: Arrival, body: Body, stored?: Message): Promise<Message> {
  const { me } = records;
  const message = rowOf(arrival, body, me, stored);
  if (stored && outranksServersCopy(stored, arrival)) await succeedServersCopy(records, message, stored);
  if (message.from === me) takeReports(chat, message, arrival, stored);

  const isNew = arrival.source === "live" && message.time === arrival.time; // a repair keeps its placeholder's time
  if (body.type === "timer") {
    if (isNew) dropTimersAhead(chat, message.time);
    addTimer(chat, body.seconds, message.position, message.lifetime?.clock);
    await applyToLater(records, chat, arrival, message.position);
  } else if (arrival.lifetime && isVouchedFor(arrival) && hasMissedTimer(chat, message.position, arrival.lifetime)) {
    if (isNew) dropTimersAhead(chat, message.time);
    await adoptTimer(records, chat, arrival.lifetime, shiftClock(clockOf(message.position), -1));
    await applyToLater(records, chat, arrival, message.position);
  }
  const ahead = isNew ? timerAhead(chat, message.time) : undefined;
  const expiresAt = expiryOf(message, ahead ?? (timerAt(chat, message.position) || timerBeforeJoining(chat, arrival)));
  if (expiresAt) message.expiresAt = expiresAt;

  const wasOffList = chat.hidden ?? chat.time === 0;
  chat.hidden = wasOffList && isStrangersTimer(chat, arrival, me);
  if (arrival.source !== "page" && !isChannel(chat)) noteUnfetched(chat, message);
  await records.put(withEarlyEdit(message));
  return message;
}

/**
 * Applies a timer change to later messages that are already stored. The change arrives after those messages if it could
 * not be decrypted at first and had to be resent.
 */
async function applyToLater(records: Records, chat: Chat, { source }: Arrival, position: string): Promise<void> {
  if (source === "live") await applyTimers(records, chat, await records.since(chat.id, position));
}

/**
 * Returns the `lifetime` field to store with a message. For a plaintext message the field is only the server's copy of
 * the chat's timer, so it is not stored.
 */
function ownLifetime({ lifetime, protection, content }: Arrival): Pick<Message, "lifetime"> {
  if (lifetime && content.type === "timer") return { lifetime }; // another device adopted this timer
  return lifetime?.seconds && protection === "encrypted" ? { lifetime: { seconds: lifetime.seconds } } : {};
}

/** A repaired message has the time of its repair, so it takes its placeholder's place, with the reactions. */
function rowOf(arrival: Arrival, body: Body, me: string, stored?: Message): Message {
  const { conversation: chat, id, from, order, time, protection, replyTo, mentions } = arrival;
  const ownPlace = { order, time, position: positionOf(arrival, me), revision: stored?.revision ?? 0 };
  const place = stored && fillsPlaceholder(stored, arrival) ? stored : ownPlace;
  const row = { ...place, chat, id, from: from.user, device: from.device, protection, body, replyTo, mentions };
  return arrival.source === "page" ? { ...row, fetched: true } : { ...row, ...ownLifetime(arrival) };
}

/** A page may have brought later changes. Plaintext keeps them, but an encrypted message takes nothing from the server. */
async function succeedServersCopy(records: Records, message: Message, copy: Message): Promise<void> {
  if (message.protection === "encrypted" || message.protection === "unreadable") return records.removeFile(copy);
  const { body, reactions, editOrder, removed, replyTo, mentions } = copy;
  Object.assign(message, { body, reactions, editOrder, removed, replyTo, mentions });
}

/** A recipient's report may come before the message, while it waits for the server's answer, or with it in a history. */
function takeReports(chat: Chat, message: Message, arrival: Arrival, stored?: Message): void {
  const users = takeEarlyReport(chat, message.id) ?? stored?.unreadableFor ?? arrival.unreadableFor;
  if (!users) return;
  message.unreadableFor = users;
  if (!stored?.unreadableFor) openReports(chat, message.id, message.id, users);
}

/** The message that set a group's timer may be many pages away. */
function timerBeforeJoining(chat: Chat, { source, clock }: Arrival): number {
  if (source !== "page") return 0;
  return chat.group?.timers?.findLast((timer) => timer.clock < clock)?.seconds ?? 0;
}

/** An id is taken once. Otherwise anyone could overwrite a message by reusing its id. */
function mayReplace(stored: Message, arrival: Arrival, me: string): boolean {
  if (stored.state) return confirmsOwnSend(arrival, me);
  return fillsPlaceholder(stored, arrival) || outranksServersCopy(stored, arrival);
}

/** The server knows the id of an unsent message, and must not put other words into it. */
function confirmsOwnSend(arrival: Arrival, me: string): boolean {
  return arrival.from.user === me && isVouchedFor(arrival);
}

/** Only the sender can repair a message, and only through the encryption. */
function fillsPlaceholder(stored: Message, { from, replaces, protection }: Arrival): boolean {
  if (!isPlaceholder(stored) || stored.from !== from.user) return false;
  return replaces === true || protection === "encrypted";
}

/** The server must not be able to suppress a message by putting its id into a page first. */
function outranksServersCopy(stored: Message, { source, from, protection }: Arrival): boolean {
  if (!stored.fetched || source === "page") return false;
  return stored.from === from.user || protection === "encrypted";
}

function isVouchedFor({ source, protection }: Arrival): boolean {
  return source !== "page" && !isSuspect(protection);
}

/** A group's log may be imported a moment before the mailbox brings the same message, which is new all the same. */
function isFirstDelivery(chat: Chat, stored: Message, { from, order }: Arrival): boolean {
  return order > chat.received && stored.order === order && stored.from === from.user;
}

function becomesUnread(chat: Chat, message: Message, arrival: Arrival, me: string): boolean {
  if (arrival.source !== "live" || isStrangersTimer(chat, arrival, me)) return false;
  return canBeUnread(message, me) && message.order > chat.seen;
}

/** The keys of earlier messages are gone, so nothing would replace a placeholder. */
function staysUnreadable({ source, content }: Arrival): boolean {
  return source !== "live" && content.type === "raw" && ["ENCRYPTED", "CONTROL"].includes(content.kind);
}

/** A forged timer would delete the chat's messages. */
function isSuspectTimer({ content, protection }: Arrival): boolean {
  return content.type === "timer" && isSuspect(protection);
}

/**
 * Reports whether a message may be a timer change that other devices applied and this device did not. If so, this
 * device's timer may be outdated, and must not be written to the vault.
 */
function mayBeMissedTimer(arrival: Arrival): boolean {
  return arrival.protection === "unreadable" || isSuspectTimer(arrival);
}

/** Writing accepts a chat. A device may send control messages without its user. */
function acceptsRequest(chat: Chat, { from, content, source }: Arrival, me: string): boolean {
  if (source !== "live" && hasMark(chat, "owner")) return false; // an earlier message was for the former owner
  return from.user === me && !isUnknownControl(content);
}

/** A timer can pass the server's rules and limits, so it must not open a request. */
function isStrangersTimer(chat: Chat, { from, content }: Arrival, me: string): boolean {
  return chat.stranger === true && from.user !== me && content.type === "timer";
}
