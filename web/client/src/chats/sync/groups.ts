// Fetches the user's groups, and their logs for a new device.
import type { HistoryPage } from "../../groups.js";
import type { Group } from "../../types.js";
import type { Model } from "../model.js";
import { adoptGroup, leave } from "../rules/groups.js";
import { isChannel } from "../rules/kinds.js";
import { record } from "../rules/record.js";
import type { Chat } from "../rules/rows.js";
import { isGone, patiently } from "../tasks.js";
import { withoutReplacedTimers } from "./timers.js";

type Entries = HistoryPage["events"];

/** How many entries of each group's log a new device fetches. */
const backfillEntries = 500;
const groupsAtOnce = 8;

export async function storeGroups(model: Model, groups: Group[]): Promise<void> {
  await model.write(async (writer) => {
    for (const group of groups) adoptGroup(await writer.chat(group.group), group);
  });
  await model.refresh();
  for (const { group } of groups) if (isChannel(model.chats.get(group))) await model.client.subscribe(group);
}

/** Fetches a group's settings and the user's role, and subscribes if it is a channel. */
export async function refreshGroup(model: Model, id: string): Promise<void> {
  try {
    await storeGroups(model, [await model.client.groups.get(id)]);
  } catch (error) {
    if (!isGone(error)) throw error;
    if (model.chats.has(id)) await model.update(id, (chat) => leave(chat, chat.ended));
  }
}

/** On a server without history, a group's log is all of its past that a new device can get. */
export async function backfillOnce(model: Model, groups: Group[]): Promise<void> {
  if (model.notes.get("backfilled")) return;
  const waiting = groups.filter(({ type }) => type === "GROUP" && !model.serverHistory);
  while (waiting.length > 0) await Promise.all(waiting.splice(0, groupsAtOnce).map((group) => backfill(model, group)));
  model.notes.set("backfilled", "yes");
}

async function backfill(model: Model, { group, order, timers }: Group): Promise<void> {
  let encrypted = false;
  for (let after = Math.max(0, order - backfillEntries); after < order;) {
    const { events, end, next } = await patiently(() => model.client.groups.history(group, after, 256));
    encrypted = warnOfPlaintext(events, encrypted);
    const valid = await withoutReplacedTimers(model, group, events);
    await model.update(group, (chat, writer) => {
      if (timers && !chat.encrypted) oweTimerFromFirst(chat, events);
      return record(writer, chat.encrypted ? withoutTimers(events) : valid, "import");
    });
    if (end) return;
    after = next;
  }
}

/** A group stays encrypted, so later plaintext gets the warning that it would have got live. It returns the new state. */
function warnOfPlaintext(events: Entries, encrypted: boolean): boolean {
  for (const event of events) {
    if (event.type !== "message") continue;
    if (event.message.protection) encrypted = true;
    else if (encrypted) event.message.protection = "downgraded";
  }
  return encrypted;
}

/** The server may have held a page back until the device has encrypted messages for an old timer to delete. */
function withoutTimers(events: Entries): Entries {
  return events.filter((event) => event.type !== "message" || event.message.content.type !== "timer");
}

/** The timer of these entries may have been set before them. */
function oweTimerFromFirst(chat: Chat, [first]: Entries): void {
  if (!first) return;
  const { clock } = first.type === "message" ? first.message : first;
  if (!chat.timerOwed || clock < chat.timerOwed) chat.timerOwed = clock;
}
