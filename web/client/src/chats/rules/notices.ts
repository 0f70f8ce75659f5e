// The encryption's notices: changed keys, and new readers of a group or of status posts.
import type { ReadersEvent, TrustEvent } from "../../types.js";
import { localPosition } from "./positions.js";
import type { Body, Chat, Message, Records } from "./rows.js";

/** The id of the hidden chat that holds the notices about the readers of status posts. No user can have it. */
export const statusAudience = "status:audience";

/** Stores a notice at the present time, in place of any with its id. */
async function putNotice(records: Records, chat: string, id: string, from: string, body: Body): Promise<Message> {
  const time = records.serverTime();
  const revision = (await records.get(chat, id))?.revision ?? 0;
  const notice = { chat, id, from, order: 0, time, position: localPosition(time) + id, body, revision };
  await records.put(notice);
  return notice;
}

/** Adds a notice to the chat with the user. The user's own new devices are a matter of the account, not of a chat. */
export async function recordTrust(records: Records, event: TrustEvent): Promise<void> {
  const { change, user } = event;
  if (change === "approved" || change === "historyReceived") return;
  if (change === "unapprovedDevice" && user === records.me) return;

  const chat = await records.chat(user);
  const id = trustNoticeId(event, records.serverTime());
  if (change === "unapprovedDevice" && (await records.get(user, id))) return;
  if (change === "safetyNumberChanged" && endsWithKeyChange(chat)) return;

  const notice = await putNotice(records, user, id, user, { type: "trust", change });
  chat.trustNotices = { ...chat.trustNotices, [change]: notice };
  // The user may be only a member of a group.
  if (chat.time === 0) chat.hidden = true;
}

function trustNoticeId({ change, user, device }: TrustEvent, time: number): string {
  if (change === "unapprovedDevice") return `device:${user}/${device}`;
  return `${change === "certificateReplaced" ? "certificate" : "key"}:${user}/${time}`;
}

/** The event has no id, so a repeat shows only by following itself. */
function endsWithKeyChange({ last, trustNotices }: Chat): boolean {
  return last !== undefined && last.id === trustNotices?.safetyNumberChanged?.id;
}

export async function recordReaders(records: Records, { group, users, source, by = "" }: ReadersEvent): Promise<void> {
  const chat = await records.chat(group || statusAudience);
  if (!group) chat.hidden = true;
  else if (source === "unannounced") chat.hidden = false;

  const others: string[] = [];
  for (const user of users) {
    const corrected = source === "announced" ? await warningOf(records, chat, user) : undefined;
    const body: Body = { type: "readers", source, users: [user] };
    if (source === "unannounced") {
      await putNotice(records, chat.id, openWarning(chat, user, records.serverTime()), by, body);
    } else if (corrected) {
      forgetWarnings(chat, [user]);
      await records.put({ ...corrected, from: by, body });
    } else {
      others.push(user);
    }
  }
  if (others.length === 0) return;
  const id = `readers:${source}/${others.length}/${others[0]}`;
  await putNotice(records, chat.id, id, by, { type: "readers", source, users: others });
}

/** Each unannounced reader has a warning of its own, because an announcement may correct only one. It returns the id. */
function openWarning(chat: Chat, user: string, time: number): string {
  const known = chat.unannounced?.find((entry) => entry.user === user);
  if (known) return known.id;
  const id = `reader:${user}/${time}`;
  (chat.unannounced ??= []).push({ user, id });
  return id;
}

async function warningOf(records: Records, chat: Chat, user: string): Promise<Message | undefined> {
  const known = chat.unannounced?.find((entry) => entry.user === user);
  return known && records.get(chat.id, known.id);
}

/** The warnings about members who have left stay, because those members could read. */
export async function endWarnings(records: Records, chat: Chat, users: string[]): Promise<void> {
  for (const user of users) {
    const warning = await warningOf(records, chat, user);
    if (warning?.body.type === "readers") await records.put({ ...warning, body: { ...warning.body, left: true } });
  }
  forgetWarnings(chat, users);
}

/** Makes the warnings about these users final, so that a later announcement does not correct them. */
function forgetWarnings(chat: Chat, users: string[]): void {
  chat.unannounced &&= chat.unannounced.filter(({ user }) => !users.includes(user));
}
