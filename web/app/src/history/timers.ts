// Gives a conversation the timer that was set before the user joined, or before this device first saw it.
// The server is asked once, and its answer never reaches back, so that it cannot end older messages.
import type { GroupTimer } from "@rookery/client";
import type { Records } from "./database";
import { adoptedPrefix, isGroup, isNotice, type Chat, type Message } from "./model";
import { addTimer, timerAt } from "./rules";

/** Notes an entry of a conversation. `joined` marks the user's own joining. */
export function oweTimer(chat: Chat, clock: string, joined = false): void {
  if (!isGroup(chat.id) && chat.timers.length > 0) return;
  if (chat.timerOwed !== undefined && (!joined || chat.timerOwed)) return;
  // The server chooses the clock, and may forge a joining. A timer is adopted one tick before `timerOwed`.
  const last = joined && chat.encrypted ? chat.last?.position.match(/^[0-9a-f]{16}/)?.[0] : undefined;
  const newest = chat.newestEncrypted ?? last ?? "";
  chat.timerOwed = clock && clock < newest ? (BigInt(`0x${newest}`) + 2n).toString(16).padStart(16, "0") : clock;
}

/** The server's timers that the conversation lacks from the clock `from` on. */
export function missingTimers(chat: Chat, from: string, timers: GroupTimer[]): GroupTimer[] {
  // A direct chat's later timers all arrive as messages, which tell whether they may be forged.
  const later = timers.filter(({ clock }) => isGroup(chat.id) && clock >= from && !chat.timers.some(({ position }) => position.startsWith(clock)));
  const first = timers.findLast(({ clock }) => clock < from);
  if (!first || first.seconds === timerAt(chat, from)) return later;
  return [{ seconds: first.seconds, clock: (BigInt(`0x${from}`) - 1n).toString(16).padStart(16, "0") }, ...later];
}

/** Stores timers as notices from the group or the peer, and applies them to the messages that have arrived meanwhile. */
export async function adoptTimers(records: Records, chat: Chat, timers: GroupTimer[], arrived: Message[]): Promise<void> {
  for (const { seconds, clock } of timers) {
    const id = `${adoptedPrefix}${clock.slice(0, 4)}-${clock.slice(4)}`; // as in the vault
    const time = parseInt(clock.slice(0, 12), 16);
    addTimer(chat, seconds, clock);
    await records.put({ chat: chat.id, id, from: chat.id, order: 0, time, position: clock, body: { type: "timer", seconds }, revision: 0 });
  }
  for (const message of arrived) {
    const seconds = message.state || isNotice(message.body) ? 0 : timerAt(chat, message.position);
    const expiresAt = seconds > 0 ? message.time + seconds * 1000 : undefined;
    if (expiresAt !== message.expiresAt) await records.put({ ...message, expiresAt });
  }
}

/** The seconds of a timer that someone lacks and cannot get from the server, or 0. */
export function untoldTimer(chat: Chat | undefined): number {
  return chat?.timerState === "untold" && !chat.group?.timers?.length ? timerAt(chat) : 0;
}
