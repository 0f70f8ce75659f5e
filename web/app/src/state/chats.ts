// The conversations, as this tab sees them. The history is the source; this follows it.
import { batch, computed, signal } from "@preact/signals";
import { RookeryError, type Group, type StoredEvent } from "@rookery/client";
import { serverTime } from "../history/clock";
import { database, inTurn, onChange, write } from "../history/database";
import { changeMark, endRequest } from "../history/marks";
import { isGroup, type Chat, type Message } from "../history/model";
import { removeExpired } from "../history/queries";
import { record } from "../history/record";
import { localPosition, markGone, markSeen, timerAt } from "../history/rules";
import { adoptTimers, missingTimers, untoldTimer } from "../history/timers";
import { describeMessage } from "../text/describe";
import { t } from "../text/language";
import { attempt, toast } from "../ui/toast";
import { reportArrivals } from "./arrivals";
import { draftOf, updateDraft } from "./drafts";
import { coalesce, keyedSignals } from "./keyed";
import { gapKey } from "./lostDevice";
import { adoptConversations, listedKey, noteHistoryOff } from "./past";
import { mentionName, nameOf } from "./people";
import { noteRemovals, removeFromServer } from "./removal";
import { accountPrefix, client, deletionsKey, me, requireConnection, serverHistory } from "./session";

/** How many entries of each group's history a new device fetches, if the server keeps only its log. */
const backfillEntries = 500;
const backfilledKey = `${accountPrefix}backfilled`;

const chats = keyedSignals<Chat | undefined>(() => undefined);
const ids = signal<string[]>([]);

function hasContent(chat: Chat): boolean {
  return !chat.hidden && (chat.time > 0 || chat.group !== undefined);
}

/** The conversations of the list, newest first. Those that have only a draft come before all. */
export const chatList = computed(() => {
  const drafted = everyChat().filter((chat) => !hasContent(chat) && !chat.stranger && draftOf(chat.id).text.trim());
  return [...drafted, ...everyChat().filter(hasContent).sort((a, b) => b.time - a.time)];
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
  const chat = chatOf(id);
  return id !== me() && (chat ? Boolean(chat.stranger) : !isGroup(id));
}

/** Notes on this device that these users or groups are accepted. */
export async function markAccepted(users: string[]): Promise<void> {
  const strangers = users.filter(isStranger);
  if (strangers.length === 0) return;
  await write(async (writer) => {
    for (const user of strangers) endRequest(await writer.chat(user));
  });
  await loadChanged();
}

export function isChannel(id: string): boolean {
  return chatOf(id)?.group?.type === "CHANNEL";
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
  if (chat.group?.whoMaySend !== "ADMINS" || chat.group.role !== "MEMBER") return undefined;
  return isChannel(id) ? t("Only admins post in this channel.") : t("Only admins can send messages to this group.");
}

function show(loaded: Chat[]): void {
  batch(() => {
    const added = loaded.filter((chat) => !chats(chat.id).peek()).map((chat) => chat.id);
    for (const chat of loaded) {
      // An unchanged group keeps its identity, so that views can depend on it.
      const old = chats(chat.id).peek()?.group;
      if (JSON.stringify(old) === JSON.stringify(chat.group)) chat.group = old;
      chats(chat.id).value = chat;
    }
    if (added.length > 0) ids.value = [...ids.value, ...added];
  });
}

const changed = new Set<string>();
const loadChanged = coalesce(async () => {
  const store = (await database()).transaction("chats").store;
  const reads = [...changed].map((id) => store.get(id));
  changed.clear();
  show((await Promise.all(reads)).filter((chat) => chat !== undefined));
});

let expiryTimer: ReturnType<typeof setTimeout> | undefined;
const expire = coalesce(async () => {
  // The device's clock may have changed since it was last compared.
  if (client().state.status === "connecting") return;
  const next = await removeExpired(me());
  clearTimeout(expiryTimer);
  // Timers stand still while a computer sleeps, so a long wait is taken in steps.
  if (next) expiryTimer = setTimeout(() => attempt(expire()), Math.min(next - serverTime(), 10_000));
});

let goneTimer: ReturnType<typeof setTimeout> | undefined;

/** Tells the server which unread messages are gone, so that its counts and the badges agree with this list. */
const reportGone = coalesce(async () => {
  clearTimeout(goneTimer);
  if (!client().state.synced) return;
  try {
    for (const id of ids.peek()) {
      const gone = chats(id).peek()?.gone;
      if (!gone?.length) continue;
      await client().conversations.dismiss(id, gone).catch((error: unknown) => {
        // A cluster that is not fully upgraded keeps counting them.
        if (!(error instanceof RookeryError && ["not_found", "failed_precondition"].includes(error.code))) throw error;
      });
      await write(async (writer) => {
        const chat = await writer.chat(id);
        chat.gone = chat.gone?.filter((order) => !gone.includes(order));
      });
      await loadChanged();
    }
  } catch {
    goneTimer = setTimeout(() => void reportGone(), 3000);
  }
});

/** Marks everything that has arrived in a conversation as read. */
export async function markRead(id: string): Promise<void> {
  const chat = chats(id).peek();
  if (!chat || chat.received <= chat.seen || isStranger(id)) return;
  await write(async (writer) => markSeen(await writer.chat(id), chat.received));
  // This comes second, so that it covers a placeholder that was replaced before the write.
  if (chat.group?.type !== "CHANNEL" && !chat.left) client().read(id, chat.received);
}

/** Deletes a conversation's messages from this device, the vault and the server's history, and takes it off the list unless it is one of the user's groups. */
export async function clearChat(id: string): Promise<void> {
  if (serverHistory.peek() && !isChannel(id)) {
    requireConnection();
    await client().history.clear(id).catch((error: unknown) => {
      if (!isGone(error) && !noteHistoryOff(error)) throw error;
    });
  }
  await client().recovery.forgetConversation(id);
  // A draft would keep a deleted chat on the list.
  if (!isGroup(id) || chatOf(id)?.left) updateDraft(id, { text: "", replyTo: undefined, edit: undefined });
  await write(async (writer) => {
    const chat = await writer.chat(id);
    if (chat.stranger) for (const order of chat.unread) markGone(chat, order);
    await writer.removeAll(id);
    chat.hidden = !isGroup(id) || chat.left === true;
    Object.assign(chat, { clearedAt: localPosition(Math.max(serverTime(), chat.time)), forgotten: undefined, sealed: undefined, spans: [{ from: "", to: "~" }] });
  });
}

async function storeGroups(groups: Group[]): Promise<void> {
  await write(async (writer) => {
    for (const group of groups) {
      const chat = await writer.chat(group.group);
      // Posts bypass the encryption, so the server must not turn an encrypted group into a channel.
      if (chat.encrypted) group.type = "GROUP";
      if (group.pastVisible && !chat.group?.pastVisible) chat.spans = undefined;
      Object.assign(chat, { group, left: false, hidden: false });
    }
  });
  await loadChanged();
  for (const { group, type } of groups) {
    if (type === "CHANNEL") await client().subscribe(group);
  }
}

function isGone(error: unknown): boolean {
  return error instanceof RookeryError && ["not_found", "permission_denied"].includes(error.code);
}

/** Returns nothing if the user has left, or the server keeps no timers. */
function askTimers(id: string) {
  return client().conversations.timers(id).catch((error: unknown) => {
    if (!isGone(error) && !(error instanceof RookeryError && ["failed_precondition", "invalid_argument"].includes(error.code))) throw error;
    return undefined;
  });
}

/** The conversations that had a timer when this page was loaded, with its position. */
const uncheckedTimers = new Map<string, string | undefined>();

/** The groups whose timer the server lacks. */
export const untoldGroups = signal<Group[]>([]);

/** Finds the timers that were set before the server kept any. */
async function checkTimers(): Promise<void> {
  for (const [id, position] of uncheckedTimers) {
    if ((await askTimers(id))?.timers.length === 0) {
      await write(async (writer) => {
        const chat = await writer.chat(id);
        if (chat.timers.at(-1)?.position === position) chat.timerState ??= "untold";
      });
    }
    uncheckedTimers.delete(id);
  }
}

/** Asks which timers a conversation has had from the clock `from` on. */
async function fetchTimers(id: string, from: string): Promise<void> {
  const answer = await askTimers(id);
  const named = answer && from <= (answer.encryptedAt ?? from) ? answer.timers : [];
  await loadChanged();
  const known = chats(id).peek();
  const timers = known ? missingTimers(known, from, named) : [];
  for (const timer of timers) await client().recovery.adoptTimer(id, timer);
  await write(async (writer) => {
    const chat = await writer.chat(id);
    if (chat.timerOwed !== from) return;
    chat.timerOwed = "";
    if (timers.length > 0) await adoptTimers(writer, chat, missingTimers(chat, from, named), await writer.since(id, from));
  });
}

/** Fetches a group's settings and the user's role, and subscribes if it is a channel. */
export async function refreshGroup(id: string): Promise<void> {
  try {
    await storeGroups([await client().groups.get(id)]);
  } catch (error) {
    if (!isGone(error)) throw error;
    if (chats(id).peek()) await write(async (writer) => ((await writer.chat(id)).left = true));
  }
}

const staleGroups = new Set<string>();
let allGroupsStale = true;
let syncTimer: ReturnType<typeof setTimeout> | undefined;

export const syncChats = coalesce(async () => {
  clearTimeout(syncTimer);
  if (!client().state.synced) return;
  try {
    if (allGroupsStale) await loadAllGroups();
    allGroupsStale = false;
    for (const id of [...staleGroups]) {
      staleGroups.delete(id);
      await refreshGroup(id).catch((error: unknown) => {
        staleGroups.add(id);
        skipQuarantined(error);
      });
    }
    await adoptConversations().finally(finishRequests);
  } catch {
    syncAfter(3000);
  }
});

function syncAfter(ms: number): void {
  clearTimeout(syncTimer);
  syncTimer = setTimeout(() => void syncChats(), ms);
}

/** Leaves a quarantined conversation to a later sync, so that this one goes on with the others. */
function skipQuarantined(error: unknown): void {
  if (!(error instanceof RookeryError) || error.reason !== "quarantined") throw error;
  syncAfter(30_000);
}

/** Makes the requests that the stored conversations still need. */
async function finishRequests(): Promise<void> {
  await loadChanged();
  for (const chat of everyChat()) {
    if (chat.timerOwed) await fetchTimers(chat.id, chat.timerOwed).catch(skipQuarantined);
    await removeFromServer(chat).catch(skipQuarantined);
  }
  await checkTimers().catch(skipQuarantined);
  await loadChanged();
  untoldGroups.value = everyChat().flatMap((chat) => (chat.group && untoldTimer(chat) ? chat.group : []));
}

async function loadAllGroups(): Promise<void> {
  const groups = await client().groups.list();
  const listed = new Set(groups.map((group) => group.group));
  for (const id of ids.peek()) {
    if (isGroup(id) && !listed.has(id) && !chats(id).peek()?.left) staleGroups.add(id);
  }
  await storeGroups(groups);
  if (localStorage.getItem(backfilledKey)) return;
  for (const group of groups) {
    if (group.type === "GROUP" && !serverHistory.peek()) await backfill(group);
  }
  localStorage.setItem(backfilledKey, "yes");
}

async function backfill({ group, order, timers }: Group): Promise<void> {
  let encrypted = false;
  for (let after = Math.max(0, order - backfillEntries); after < order; ) {
    const page = await client().groups.history(group, after, 256);
    // A group stays encrypted, so plaintext after an encrypted entry gets the warning that it would have got on arrival.
    for (const event of page.events) {
      if (event.type !== "message") continue;
      if (event.message.protection) encrypted = true;
      else if (encrypted) event.message.protection = "downgraded";
    }
    const [first] = page.events.map((event) => (event.type === "message" ? event.message : event).clock);
    await write(async (writer) => {
      const chat = await writer.chat(group);
      // The server may have held this page back until the device has messages for an old timer to delete.
      const events = page.events.filter((event) => !(chat.encrypted && event.type === "message" && event.message.content.type === "timer"));
      if (timers && first && !chat.encrypted && (!chat.timerOwed || first < chat.timerOwed)) chat.timerOwed = first;
      await record(writer, events, me(), true);
    });
    if (page.end) return;
    after = page.next;
  }
}

/** The history is a former device's, and lacks what came before this one was linked. The server is asked as for a new device. */
async function noteGap(): Promise<void> {
  await write(async (writer) => {
    for (const id of ids.peek()) Object.assign(await writer.chat(id), { timerState: "unsure", timerOwed: undefined, spans: undefined, listed: undefined });
  });
  localStorage.removeItem(listedKey);
  localStorage.removeItem(gapKey);
}

/** Loads the conversations, and stores what arrives. The callbacks run in the one tab that holds the connection, `onStored` before the ack. */
export async function startChats(onStored: (events: StoredEvent[]) => void, onUnread: (message: Message) => void): Promise<void> {
  onChange((chats) => {
    for (const id of chats) changed.add(id);
    attempt(loadChanged().then(reportGone));
    attempt(expire());
  });
  client().on("state", () => attempt(expire()));
  await expire();
  show(await (await database()).getAll("chats"));
  if (!localStorage.getItem(deletionsKey)) {
    // This history does not say what the user has deleted from it, so the server must add nothing to its past.
    await write(async (writer) => {
      for (const id of ids.peek()) (await writer.chat(id)).clearedAt ??= localPosition(serverTime());
    });
    localStorage.setItem(deletionsKey, "yes");
  }
  if (localStorage.getItem(gapKey)) await noteGap();
  for (const chat of everyChat()) {
    const serverMayLack = isGroup(chat.id) ? !chat.group?.timers?.length : !chat.encrypted;
    if (serverMayLack && timerAt(chat) > 0) uncheckedTimers.set(chat.id, chat.timers.at(-1)?.position);
  }

  client().receiveBatch(async (events: StoredEvent[]) => {
    const unread = await inTurn(() => write(async (writer) => {
      const unread = await record(writer, events, me());
      await noteRemovals(writer, events);
      if (events.some(({ type }) => type === "skipped")) {
        for (const id of ids.peek()) Object.assign(await writer.chat(id), { timerState: "unsure", spans: undefined });
        changeMark(await writer.chat(me()), `ask:${client().device}`, true);
      }
      return unread;
    }));
    onStored(events);
    reportArrivals(unread);
    for (const event of events) {
      if (event.type === "group" || event.type === "unsubscribed") staleGroups.add(event.group);
      const message = event.type === "message" || event.type === "sent" ? event.message : undefined;
      if (message?.content.type === "timer" && isGroup(message.conversation)) staleGroups.add(message.conversation);
      if (event.type === "skipped") allGroupsStale = true;
    }
    void syncChats();
    // A later event of the batch may have deleted a message, or marked it as read.
    const stillUnread = ({ chat, order }: Message) => chats(chat).peek()?.unread.includes(order);
    attempt(loadChanged().then(() => unread.filter(stillUnread).forEach(onUnread)));
  });
  client().on("skipped", () => toast(t("This device was away for so long that some messages reached only your other devices.")));
  client().on("state", () => void syncChats());
  client().on("state", () => void reportGone());
  void syncChats();
  void reportGone();
}
