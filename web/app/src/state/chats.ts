// The conversations, as this tab sees them: the SDK's model as signals.
import { batch, computed, signal } from "@preact/signals";
import type { StoredEvent } from "@rookery/client";
import * as deleting from "../../../client/src/chats/deleting";
import * as reading from "../../../client/src/chats/reading";
import * as requests from "../../../client/src/chats/requests";
import * as kinds from "../../../client/src/chats/rules/kinds";
import { start, type Started } from "../../../client/src/chats/start";
import * as groups from "../../../client/src/chats/sync/groups";
import { serverTime } from "../history/clock";
import { model, write } from "../history/database";
import { isGroup, isOnList, localPosition, maySend, type Chat, type Message } from "../history/model";
import { describeMessage } from "../text/describe";
import { t } from "../text/language";
import { attempt, toast } from "../ui/toast";
import { reportArrivals } from "./arrivals";
import { draftOf, updateDraft } from "./drafts";
import { keyedSignals } from "./keyed";
import { mentionName, nameOf } from "./people";
import { client, deletionsKey, me } from "./session";

const chats = keyedSignals<Chat | undefined>(() => undefined);
const ids = signal<string[]>([]);

/** The conversations of the list, newest first. Those that have only a draft come before all. */
export const chatList = computed(() => {
  const drafted = everyChat().filter((chat) => !isOnList(chat) && !chat.stranger && draftOf(chat.id).text.trim());
  return [...drafted, ...everyChat().filter(isOnList).sort((a, b) => b.time - a.time)];
});

/** The hidden conversations too. */
export function everyChat(): Chat[] {
  return ids.value.flatMap((id) => chats(id).value ?? []);
}

export function chatOf(id: string): Chat | undefined {
  return chats(id).value;
}

/** Reports whether the user has yet to accept another user or a group, who until then learns nothing of the user's reading or typing, and cannot call. */
export function isStranger(id: string): boolean {
  return kinds.isStranger(id, chatOf(id), me());
}

export function isChannel(id: string): boolean {
  return kinds.isChannel(chatOf(id));
}

export function chatTitle(id: string): string {
  if (!isGroup(id)) return id === me() ? t("{name} (you)", { name: nameOf(id) }) : nameOf(id);
  return chatOf(id)?.group?.name.trim() || (isChannel(id) ? t("Channel") : t("Group"));
}

export function chatSearchText(id: string): string {
  return isGroup(id) ? chatTitle(id) : `${chatTitle(id)} ${id}`;
}

/** A message as one line. */
export function summaryOf(message: Message): string {
  return describeMessage(message, { me: me(), nameOf, channel: isChannel(message.chat) }, mentionName);
}

/** Why the user cannot send to a group, or nothing. */
export function whyReadOnly(id: string): string | undefined {
  if (!isGroup(id)) return undefined;
  const chat = chatOf(id);
  if (!chat || chat.left) return isChannel(id) ? t("You are not a member of this channel.") : t("You are not a member of this group.");
  if (maySend(chat)) return undefined;
  return isChannel(id) ? t("Only admins post in this channel.") : t("Only admins can send messages to this group.");
}

function show(loaded: Chat[]): void {
  batch(() => {
    const added = loaded.filter((chat) => !chats(chat.id).peek()).map((chat) => chat.id);
    for (const chat of loaded) chats(chat.id).value = chat;
    if (added.length > 0) ids.value = [...ids.value, ...added];
  });
}

export const markAccepted = (users: string[]) => requests.markAccepted(model(), users);
export const markRead = (id: string) => reading.markRead(model(), id);
export const refreshGroup = (id: string) => groups.refreshGroup(model(), id);

export async function clearChat(id: string): Promise<void> {
  await deleting.clearChat(model(), id);
  // A draft would keep a deleted chat on the list.
  if (!isGroup(id) || chatOf(id)?.left) updateDraft(id, { text: "", replyTo: undefined, edit: undefined });
}

/** The oldest histories do not say what the user has deleted from them, so the server must add nothing to their past. */
async function closePast(): Promise<void> {
  await write(async (writer) => {
    for (const { id } of await writer.tables.chats()) (await writer.chat(id)).clearedAt ??= localPosition(serverTime());
  });
  localStorage.setItem(deletionsKey, "yes");
}

/** Loads the conversations, and stores what arrives. The callbacks run in the one tab that holds the connection, `onStored` before the ack. */
export async function startChats(onStored: (events: StoredEvent[]) => void, onUnread: (message: Message) => void): Promise<Started> {
  model().loaded.add(show);
  if (!localStorage.getItem(deletionsKey)) await closePast();
  client().on("skipped", () => toast(t("This device was away for so long that some messages reached only your other devices.")));

  return start(model(), (events, unread) => {
    onStored(events);
    reportArrivals(unread);
    // A later event of the batch may have deleted a message, or marked it as read.
    const stillUnread = ({ chat, order }: Message) => chats(chat).peek()?.unread.includes(order);
    attempt(model().refresh().then(() => unread.filter(stillUnread).forEach(onUnread)));
  });
}
