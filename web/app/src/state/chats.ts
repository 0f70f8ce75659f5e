// The conversations, as this tab sees them: the SDK's chats as signals.
import { batch, computed, signal } from "@preact/signals";
import type { StoredEvent } from "@rookery/client";
import { openChats, type Chats, type ChatSummary } from "@rookery/client/chats";
import { appSetup, isGroup, isOnList, localPosition, maySend, partsOf, type AppOptions, type AppSetup, type AppTimeline, type Chat, type Message, type Model, type Parts } from "../../../client/src/internal";
import * as sdk from "../../../client/src/internal";
import { followClock, serverTime } from "../history/clock";
import { model, setModel, storage, write } from "../history/database";
import { countAlbum, describeMessage } from "../text/describe";
import { t } from "../text/language";
import { attempt, toast, toastError } from "../ui/toast";
import { reportArrivals } from "./arrivals";
import { blocked } from "./blocked";
import { draftOf, updateDraft } from "./drafts";
import { keyedSignals } from "./keyed";
import { mentionName, nameIn, nameOf, startPeople } from "./people";
import { client, deletionsKey, eraseAccount, me, notes } from "./session";

let opened: Chats | undefined;
const listed = signal<readonly ChatSummary[]>([]);
/** The stored rows, also of the conversations that are not listed. */
const chats = keyedSignals<Chat | undefined>(() => undefined);
const ids = signal<string[]>([]);

/** The conversations of the list, newest first. Those that have only a draft come before all. */
export const chatList = computed(() => {
  const drafted = everyChat().filter((chat) => !isOnList(chat) && !chat.stranger && !chat.ended && draftOf(chat.id).text.trim());
  return [...drafted, ...listed.value.flatMap(({ id }) => chatOf(id) ?? [])];
});

export function timelineOf(id: string): AppTimeline {
  if (!opened) throw new Error("no user is logged in");
  return opened.timeline(id) as AppTimeline;
}

/** For what the public API does not offer. */
export function parts(): Parts {
  const found = opened && partsOf.get(opened);
  if (!found) throw new Error("no user is logged in");
  return found;
}

/** The hidden conversations too. */
export function everyChat(): Chat[] {
  return ids.value.flatMap((id) => chats(id).value ?? []);
}

export function chatOf(id: string): Chat | undefined {
  return chats(id).value;
}

/** Reports whether the user has yet to accept another user or a group, who until then learns nothing of the user's reading or typing, and cannot call. */
export function isStranger(id: string): boolean {
  return sdk.isStranger(id, chatOf(id), me());
}

export function isChannel(id: string): boolean {
  return sdk.isChannel(chatOf(id));
}

export function isMuted(id: string): boolean {
  return chatOf(id)?.mute !== undefined;
}

export function chatTitle(id: string): string {
  if (!isGroup(id)) return id === me() ? t("{name} (you)", { name: nameOf(id) }) : nameOf(id);
  return chatOf(id)?.group?.name.trim() || (isChannel(id) ? t("Channel") : t("Group"));
}

export function chatSearchText(id: string): string {
  return isGroup(id) ? chatTitle(id) : `${chatTitle(id)} ${id}`;
}

/** A message as one line, or the album of `count` messages that it begins. */
export function summaryOf(message: Message, count = 1): string {
  if (count > 1 && !sdk.textOf(message.body)) return countAlbum(message, count, me());
  return describeMessage(message, { me: me(), nameOf: (user) => nameIn(message, user), channel: isChannel(message.chat) }, mentionName);
}

/** Returns why the user cannot send to a conversation, or undefined. */
export function whyReadOnly(id: string): string | undefined {
  if (!isGroup(id)) return blocked.value.includes(id) ? t("You have blocked this user.") : undefined;
  const chat = chatOf(id);
  if (sdk.isClosed(chat)) return t("This group is closed.");
  if (!chat || chat.left) return isChannel(id) ? t("You are not a member of this channel.") : t("You are not a member of this group.");
  if (maySend(chat)) return undefined;
  return isChannel(id) ? t("Only admins post in this channel.") : t("Only admins can send messages to this group.");
}

/** Whether the user may vote, and delete their own messages for everyone. */
export function mayVoteAndDelete(id: string): boolean {
  const chat = chatOf(id);
  return chat !== undefined && sdk.mayVoteAndDelete(chat);
}

function show(loaded: Chat[]): void {
  batch(() => {
    const added = loaded.filter((chat) => !chats(chat.id).peek()).map((chat) => chat.id);
    for (const chat of loaded) chats(chat.id).value = chat;
    if (added.length > 0) ids.value = [...ids.value, ...added];
  });
}

export const markAccepted = (users: string[]) => sdk.markAccepted(model(), users);
export const markRead = (id: string) => timelineOf(id).markRead();
export const refreshGroup = (id: string) => sdk.refreshGroup(model(), id);

export async function clearChat(id: string): Promise<void> {
  await timelineOf(id).clear();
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

async function prepare(created: Model): Promise<void> {
  setModel(created);
  followClock(created.serverTime);
  created.loaded.add(show);
  await startPeople();
  if (!localStorage.getItem(deletionsKey)) await closePast();
}

interface Callbacks extends Pick<AppSetup, "onListed" | "mayShareMarks" | "addContact"> {
  /** These two run in the one tab that holds the connection, `onStored` before the ack. */
  onStored: (events: StoredEvent[]) => void;
  onUnread: (message: Message) => void;
}

/** Loads the conversations, and stores what arrives. */
export async function startChats({ onStored, onUnread, ...callbacks }: Callbacks): Promise<void> {
  client().on("skipped", () => toast(t("This device was away for so long that some messages reached only your other devices.")));
  const followStored = (events: StoredEvent[], unread: Message[]) => {
    onStored(events);
    reportArrivals(unread);
    // A later event of the batch may have deleted a message, or marked it as read.
    const stillUnread = ({ chat, order }: Message) => chats(chat).peek()?.unread.includes(order);
    attempt(model().refresh().then(() => unread.filter(stillUnread).forEach(onUnread)));
  };

  const options: AppOptions = { onError: toastError, [appSetup]: { storage, notes, erase: eraseAccount, prepare, onStored: followStored, ...callbacks } };
  opened = await openChats(client(), options);
  const { list } = opened;
  list.subscribe(() => (listed.value = list.getSnapshot()));
  listed.value = list.getSnapshot();
}
