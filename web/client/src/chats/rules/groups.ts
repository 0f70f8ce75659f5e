// Records the changes of a group.
import type { Group, GroupEvent, GroupSettings } from "../../types.js";
import { beginRequest, endRequest, noteOutside } from "./marks.js";
import { endWarnings } from "./notices.js";
import { noteEncryptedSince } from "./plaintext.js";
import { clockOf, localPosition, positionAt } from "./positions.js";
import type { Chat, Message, Records, Source } from "./rows.js";
import { oweTimer, oweTimerOnJoining } from "./timers.js";
import { noteOrder } from "./undone.js";
import { markSeen } from "./unread.js";

/**
 * Only a live event changes the group, because one from the past may be out of date. The notice of such an event is
 * `fetched`, so that the event still takes effect if the mailbox brings it later.
 */
export async function recordGroupEvent(records: Records, event: GroupEvent, source: Source): Promise<void> {
  const { change, order, time, clock, by } = event;
  const chat = await records.chat(event.group);
  if (source === "live") await noteOrder(records, chat, by, event);
  // A server that has returned to a snapshot may have given the order to another event.
  const first = await records.get(chat.id, `event:${order}`);
  const id = `event:${order === 0 || (first && clockOf(first.position) !== clock) ? clock : order}`;
  if (change.type === "unknown" || isRepeated(await records.get(chat.id, id), source)) return;

  chat.noticedAt ??= records.serverTime();
  if (source === "live") await applyEvent(records, chat, event);
  if (change.type === "removed" && change.users.includes(records.me)) noteOutside(chat, time);
  chat.hidden = declinesRequest(chat, event, records.me);

  const position = positionAt(clock, order, by);
  const body = { type: "event", change } as const;
  const notice = { chat: chat.id, id, from: by, order, time, position, body, revision: 0 };
  await records.put(source === "live" ? notice : { ...notice, fetched: true });
}

function isRepeated(stored: Message | undefined, source: Source): boolean {
  return stored !== undefined && !(stored.fetched && source === "live");
}

/** Leaving a stranger's group takes it off the list. */
function declinesRequest({ stranger, left }: Chat, { by }: GroupEvent, me: string): boolean {
  return stranger === true && left === true && by === me;
}

async function applyEvent(records: Records, chat: Chat, event: GroupEvent): Promise<void> {
  const { change } = event;
  const namesUser = "members" in change && change.members.some(({ user }) => user === records.me);
  switch (change.type) {
    case "created":
      chat.timerKnown = true;
      takeSettings(chat, event, change.settings);
      if (namesUser) await decideRequest(records, chat, event);
      break;
    case "updated":
      takeSettings(chat, event, change.settings);
      break;
    case "added":
      if (namesUser) await join(records, chat, event);
      break;
    case "removed":
      await endWarnings(records, chat, change.users);
      if (change.users.includes(records.me)) leave(chat, event.by ? undefined : "removed");
      break;
    case "deleted":
      if (event.by) leave(chat, undefined);
      else leave(chat, change.closed ? "closed" : "deleted");
  }
  oweTimer(chat, event.clock);
}

/** Takes a group out of the counts, and with `how` off the list. The messages stay, because they may have no other copy. */
export function leave(chat: Chat, how: Chat["ended"]): void {
  chat.left = true;
  chat.ended = how;
  markSeen(chat, chat.received);
}

/** The server may have messages and timers from the time when the user was no member. */
async function join(records: Records, chat: Chat, event: GroupEvent): Promise<void> {
  if (chat.left) noteOutside(chat, event.time);
  chat.left = false;
  chat.ended = undefined;
  chat.spans = undefined;
  chat.timerState = "unsure";
  oweTimerOnJoining(chat, event.clock);
  await decideRequest(records, chat, event);
}

/** A group is a request if a stranger has added the user. `by` is empty if the application's backend has. */
async function decideRequest(records: Records, chat: Chat, { by, time }: GroupEvent): Promise<void> {
  if (by && by !== records.me && (await records.chat(by)).stranger) beginRequest(chat, by, time);
  else endRequest(chat);
}

/** This names the group until the server has been asked, and for good if the user has left by then. */
function takeSettings(chat: Chat, { channel, order }: GroupEvent, settings: GroupSettings): void {
  const assumed = {
    group: chat.id,
    type: channel ? "CHANNEL" : "GROUP",
    memberCount: 0,
    order,
    role: "MEMBER",
  } as const;
  setGroup(chat, { ...assumed, ...chat.group, ...settings, pastVisible: settings.pastVisible, data: settings.data });
}

/** Takes the server's description. Posts bypass the encryption, so an encrypted group must not become a channel. */
export function adoptGroup(chat: Chat, group: Group): void {
  setGroup(chat, chat.encrypted ? { ...group, type: "GROUP" } : group);
  if (group.encrypted) noteEncryptedSince(chat, localPosition(chat.time));
  if (group.closed) return leave(chat, "closed");
  chat.left = false;
  chat.ended = undefined;
  chat.hidden = false;
}

/** A past that becomes visible lies before the start that the device has fetched. */
function setGroup(chat: Chat, group: Group): void {
  if (group.pastVisible && !chat.group?.pastVisible) chat.spans = undefined;
  chat.group = group;
}
