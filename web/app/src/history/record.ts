// Turns the client's events into history. The client may repeat events after a crash, so each step is idempotent.
import type { GroupEvent, Message as Accepted, Outgoing, StoredEvent, TrustEvent } from "@rookery/client";
import { describeError } from "../text/errors";
import { serverTime } from "./clock";
import type { Records } from "./database";
import { isAmendment, isNotice, isPlaceholder, isSuspect, type Message } from "./model";
import { forgetWarnings, recordReadability, recordReaders, takeEarlyReport } from "./readers";
import { addTimer, amend, applyReceipt, localPosition, markUnseen, timerAt } from "./rules";
import { oweTimer } from "./timers";

/**
 * Stores the events, and returns the messages that became unread. `past` marks
 * a group's history or another device's, which is neither unread nor covered by read marks.
 */
export async function record(records: Records, events: StoredEvent[], me: string, past = false): Promise<Message[]> {
  const unread: Message[] = [];
  for (const event of events) {
    if (event.type === "message" || event.type === "sent") {
      const message = await recordMessage(records, event.message, me, past);
      if (message) unread.push(message);
    } else if (event.type === "receipt") {
      applyReceipt(await records.chat(event.conversation), event, me);
    } else if (event.type === "group") {
      await recordGroupEvent(records, event, me, past);
    } else if (event.type === "trust") {
      await recordTrust(records, event, me);
    } else if (event.type === "readability") {
      await recordReadability(records, event, me);
    } else if (event.type === "readers") {
      await recordReaders(records, event);
    } else if (event.type === "vault") {
      (await records.chat(me)).vaultChange = { change: event.change, time: serverTime() };
    } else if (event.type === "failed") {
      const message = waitingMessage(event.message, me);
      const stored = await records.get(event.message.conversation, event.message.id);
      if (message && !stored?.order) await records.put(failed(stored ?? message, event.error));
    }
  }
  return unread;
}

/** The bubble of a message in the outbox. An amendment has none. */
export function waitingMessage({ conversation, id, content, replyTo, queuedAt }: Outgoing, me: string): Message | undefined {
  if (isAmendment(content)) return undefined;
  const time = serverTime(queuedAt);
  const position = `w${localPosition(queuedAt)}${id}`;
  return { chat: conversation, id, from: me, order: 0, time, position, body: content, replyTo, state: "queued", revision: 0 };
}

/** A message that was not sent stops sorting last, so that later ones appear below it. */
export function failed(message: Message, error: unknown): Message {
  return { ...message, state: "failed", error: describeError(error), position: localPosition(message.time) + message.id };
}

async function recordMessage(records: Records, accepted: Accepted, me: string, past: boolean): Promise<Message | undefined> {
  const { id, order, time, content, replyTo, protection } = accepted;
  const { user: from, device } = accepted.from;
  const chat = await records.chat(accepted.conversation);
  if (!past) oweTimer(chat, accepted.clock);
  const incoming = from !== me && !past;
  if (incoming) chat.received = Math.max(chat.received, order);
  if (protection === "encrypted") chat.encrypted = true;
  // The keys of a group's earlier messages are gone, so nothing would make these readable.
  if (past && content.type === "raw" && (content.kind === "ENCRYPTED" || content.kind === "CONTROL")) return undefined;

  const stored = await records.get(chat.id, id);
  const placeholder = stored && isPlaceholder(stored) && stored.from === from && (accepted.replaces || protection === "encrypted") ? stored : undefined;
  const changesOthers = isAmendment(content) || content.type === "timer";
  const unseen = placeholder && from !== me ? markUnseen(chat, placeholder.order) : order > chat.seen;
  if (protection === "unreadable" || (content.type === "timer" && isSuspect(protection))) chat.timerState = "unsure";
  if (placeholder && changesOthers) await records.remove(placeholder, me);
  if (isSuspect(protection) && (changesOthers || stored?.state)) return undefined;

  if (isAmendment(content)) {
    const target = replyTo ? await records.get(chat.id, replyTo) : undefined;
    if (target?.protection && !protection && !accepted.replaces) return undefined;
    const amended = target && amend(target, from, order, content);
    if (!amended || amended === target) return undefined;
    if (amended.body.type === "deleted") await records.release(amended, me);
    await records.put(amended);
    return undefined;
  }

  // Only a placeholder, or a waiting message of this user, gives way to another with its id.
  if (stored && !placeholder && !(stored.state && from === me)) return undefined;
  const place = placeholder ?? { order, time, position: positionOf(accepted, from), revision: stored?.revision ?? 0 };
  const message: Message = { ...place, chat: chat.id, id, from, device, protection, body: content, replyTo };
  const unreadableFor = from === me && (takeEarlyReport(chat, id) ?? stored?.unreadableFor ?? accepted.unreadableFor);
  if (unreadableFor) message.unreadableFor = unreadableFor;
  if (content.type === "timer") addTimer(chat, content.seconds, message.position);
  const seconds = isNotice(content) ? 0 : timerAt(chat, message.position);
  if (seconds > 0) message.expiresAt = message.time + seconds * 1000;
  chat.hidden = false;
  await records.put(message);
  if (!incoming || !unseen || isNotice(content)) return undefined;
  if (placeholder) chat.unread = [...new Set([...chat.unread, message.order])].sort((a, b) => a - b);
  else chat.unread.push(order);
  return message;
}

async function recordGroupEvent(records: Records, event: GroupEvent, me: string, past: boolean): Promise<void> {
  const { change, order, time, by } = event;
  const chat = await records.chat(event.group);
  const id = `event:${order || event.clock}`;
  if (change.type === "unknown" || (await records.get(chat.id, id))) return;
  chat.noticedAt ??= serverTime();
  if (!past) {
    if (change.type === "removed") forgetWarnings(chat, change.users);
    if (change.type === "deleted" || (change.type === "removed" && change.users.includes(me))) chat.left = true;
    const joined = change.type === "added" && change.members.some((member) => member.user === me);
    if (joined) chat.left = false;
    if (change.type === "added") chat.timerState = joined ? "unsure" : (chat.timerState ?? "untold");
    oweTimer(chat, change.type === "created" ? "" : event.clock, joined);
    // This names the group until the server has been asked, and for good if the user has left by then.
    if (change.type === "created" || change.type === "updated") {
      const type = event.channel ? "CHANNEL" : "GROUP";
      chat.group = { group: chat.id, type, memberCount: 0, order, role: "MEMBER", ...chat.group, ...change.settings };
    }
  }
  chat.hidden = false;
  await records.put({ chat: chat.id, id, from: by, order, time, position: positionOf(event, by), body: { type: "event", change }, revision: 0 });
}

/** Adds a notice to the chat with the user. It does not bring that chat onto the list, because the user may be only a member of a group. */
async function recordTrust(records: Records, { change, user, device }: TrustEvent, me: string): Promise<void> {
  // A banner announces this user's own new devices.
  if (change === "approved" || change === "historyReceived" || (change === "unapprovedDevice" && user === me)) return;
  const chat = await records.chat(user);
  const time = serverTime();
  const id = { unapprovedDevice: `device:${user}/${device}`, certificateReplaced: `certificate:${user}/${time}`, safetyNumberChanged: `key:${user}/${time}` }[change];
  const repeated = change === "unapprovedDevice" ? await records.get(user, id) : change === "safetyNumberChanged" && chat.last && chat.last.id === chat.trustNotices?.[change]?.id;
  if (repeated) return;
  if (change === "safetyNumberChanged" && user !== me) chat.timerState ??= "untold";
  const notice: Message = { chat: user, id, from: user, order: 0, time, position: localPosition(time) + id, body: { type: "trust", change }, revision: 0 };
  chat.trustNotices = { ...chat.trustNotices, [change]: notice };
  if (chat.time === 0) chat.hidden = true;
  await records.put(notice);
}

function positionOf({ clock, order }: { clock: string; order: number }, from: string): string {
  return clock + order.toString(16).padStart(12, "0") + from;
}
