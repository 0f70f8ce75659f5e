// Disappearing messages. Each message carries the chat's timer in its `lifetime` field, for devices that missed the
// timer change. The device also asks the server once, in case a timer was set before the user joined or before the
// device first saw the chat.
// Neither source applies retroactively, so that nobody can make older messages disappear.
import { isGroup } from "../../ids.js";
import type { GroupTimer, Lifetime } from "../../types.js";
import { isNotice } from "./kinds.js";
import { hasMark } from "./marks.js";
import { byPosition, chatEnd, clockOf, hasOrder, shiftClock, timeOf } from "./positions.js";
import type { Chat, Marks, Message, Records, Timers } from "./rows.js";

const maxTimers = 64;
const maxAheadMs = 3_600_000;

/** Begins the id of a timer whose own message this device does not have. */
export const adoptedPrefix = "00000000-0000-8000-";

/** The vault derives the same id. */
export function adoptedId(clock: string): string {
  return `${adoptedPrefix}${clock.slice(0, 4)}-${clock.slice(4)}`;
}

export function addTimer(chat: Timers, seconds: number, position: string, setAt?: string): void {
  chat.timers = [...chat.timers, { seconds, position, ...(setAt && { setAt }) }].sort(byPosition).slice(-maxTimers);
  if (chat.timers.at(-1)?.position === position) chat.timerState = undefined;
}

/** Whether a wrong clock has dated a timer: it is over an hour after both a new message and the device's clock. */
function isAhead({ position }: Timers["timers"][number], time: number): boolean {
  return timeOf(position) > Math.max(time, Date.now()) + maxAheadMs;
}

/** The seconds of a last timer with a wrong date. They apply to a message of this time that arrives after the timer. */
export function timerAhead(chat: Timers, time: number): number | undefined {
  const last = chat.timers.at(-1);
  return last && isAhead(last, time) ? last.seconds : undefined;
}

/** Drops the timers that a wrong clock has dated after `time`, which would otherwise override a new timer. */
export function dropTimersAhead(chat: Timers, time: number): void {
  chat.timers = chat.timers.filter((timer) => !isAhead(timer, time));
}

/** Whether a message is a timer that `dropTimersAhead` has replaced. Another device would take it for the later one. */
export function isDroppedTimer(chat: Timers | undefined, { body, position }: Message): boolean {
  if (body.type !== "timer" || !chat?.timers[0]) return false;
  return position > chat.timers[0].position && !hasTimer(chat, clockOf(position)); // `maxTimers` drops older ones
}

export function hasTimer(chat: Timers, clock: string): boolean {
  return chat.timers.some(({ position }) => position.startsWith(clock));
}

/** The position whose timer applies to what the user writes now. */
function ownPosition(chat: (Timers & Marks) | undefined): string {
  return (hasMark(chat, "owner") ? chat?.ownerSince : undefined) ?? chatEnd;
}

/** Whether a name's next owner, whom the user has not accepted, has changed the timer. */
export function hasUnacceptedTimer(chat: Chat | undefined): boolean {
  return timerAt(chat) !== timerAt(chat, chatEnd);
}

/** The seconds after which a message at this position disappears, or 0. The default is for the user's next message. */
export function timerAt(chat: (Timers & Marks) | undefined, position = ownPosition(chat)): number {
  return lifetimeAt(chat, position)?.seconds ?? 0;
}

/**
 * Returns the `lifetime` field for a message at this position. For a timer from `adoptTimer`, the returned clock is the
 * timer's `setAt`. That timer's position is later than the actual change, so using the position would make the change
 * look too recent.
 */
export function lifetimeAt(chat: (Timers & Marks) | undefined, position = ownPosition(chat)): Lifetime | undefined {
  const timer = chat?.timers.findLast((other) => other.position < position);
  if (!timer) return undefined;
  const clock = hasOrder(timer.position) ? clockOf(timer.position) : timer.setAt;
  return { seconds: timer.seconds, ...(clock && { clock }) };
}

/** Whether a message's `lifetime` field reports a timer change that is newer than the one stored for this position. */
export function hasMissedTimer(chat: Chat, position: string, { seconds, clock }: Lifetime): boolean {
  if (!clock) return false;
  // A change that is dated after its message has a wrong timestamp, and may really be older than the known changes.
  if (clock >= clockOf(position) && chat.timers.length > 0) return false;
  const known = lifetimeAt(chat, position);
  return seconds !== (known?.seconds ?? 0) && clock > (known?.clock ?? "");
}

/**
 * Returns when a message disappears, according to the chat's timer or the message's `lifetime` field, whichever is
 * shorter. Notices never disappear, and an unsent message has no server time yet.
 */
export function expiryOf({ state, body, time, lifetime }: Message, timer: number): number | undefined {
  const limits = [timer, lifetime?.seconds ?? 0].filter((seconds) => seconds > 0);
  return limits.length === 0 || state || isNotice(body) ? undefined : time + Math.min(...limits) * 1000;
}

/** Corrects messages that were stored before their timer. */
export async function applyTimers(records: Records, chat: Timers, messages: Message[]): Promise<void> {
  for (const message of messages) {
    const expiresAt = expiryOf(message, timerAt(chat, message.position));
    if (expiresAt !== message.expiresAt) await records.put({ ...message, expiresAt });
  }
}

/** Makes the server's timer due, if this is the clock of the chat's first entry on this device. */
export function oweTimer(chat: Chat, clock: string): void {
  const toldByPeer = !isGroup(chat.id) && chat.timers.length > 0;
  if (!chat.timerKnown && !toldByPeer) chat.timerOwed ??= notBefore(clock, chat.newestEncrypted);
}

/** The timer may have changed while the user was no member. A row of an older release lacks `newestEncrypted`. */
export function oweTimerOnJoining(chat: Chat, clock: string): void {
  const last = chat.encrypted ? chat.last?.position.match(/^[0-9a-f]{16}/)?.[0] : undefined;
  chat.timerOwed ??= notBefore(clock, chat.newestEncrypted ?? last);
}

/** The server could backdate an entry to end encrypted messages. A timer is adopted one step before the result. */
function notBefore(clock: string, newestEncrypted = ""): string {
  return clock < newestEncrypted ? shiftClock(newestEncrypted, 2) : clock;
}

/** The server's timers that the chat lacks from the clock `from` on. */
export function missingTimers(chat: Chat, from: string, timers: GroupTimer[]): GroupTimer[] {
  // A direct chat's later timers all arrive as messages, which tell whether they may be forged.
  const later = isGroup(chat.id) ? timers.filter(({ clock }) => clock >= from && !hasTimer(chat, clock)) : [];
  const first = timers.findLast(({ clock }) => clock < from);
  if (!first || first.seconds === timerAt(chat, from)) return later;
  return [{ seconds: first.seconds, clock: shiftClock(from, -1) }, ...later];
}

/**
 * Records a timer change that this device learned of indirectly, from a later message or from the server. The change is
 * stored as a notice from the group or the peer, and applies to messages after the clock `from`.
 */
export async function adoptTimer(records: Records, chat: Chat, lifetime: Lifetime, from: string): Promise<void> {
  addTimer(chat, lifetime.seconds, from, lifetime.clock);
  const place = { chat: chat.id, order: 0, time: timeOf(from), position: from };
  const body = { type: "timer", seconds: lifetime.seconds } as const;
  await records.put({ ...place, id: adoptedId(from), from: chat.id, body, lifetime, revision: 0 });
}

/** Adopts the server's timers, and applies them to the messages that have arrived meanwhile. */
export async function adoptTimers(
  records: Records,
  chat: Chat,
  timers: GroupTimer[],
  arrived: Message[],
): Promise<void> {
  // The clock is omitted, so that the user's messages do not present the server's timer as if a member had set it.
  for (const { seconds, clock } of timers) await adoptTimer(records, chat, { seconds }, clock);
  await applyTimers(records, chat, arrived);
}

/** The server drops a change after its ttl, also from the history. So that follows the target's timer, not the chat's. */
export function ttlOfChange(chat: Timers | undefined, { state, time, expiresAt = time }: Message): number {
  return state ? timerAt(chat) : Math.ceil((expiresAt - time) / 1000);
}
