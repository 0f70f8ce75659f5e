// Takes from the server's list what a new device has missed: the names, the ticks and, with history, the chats themselves.
import type { ConversationSummary, GroupTimer, InboxItem } from "../../types.js";
import type { Model } from "../model.js";
import { peopleOf } from "../people.js";
import { recordFetched } from "../rules/pages.js";
import { chatStart } from "../rules/positions.js";
import { recordReceipt } from "../rules/receipts.js";
import type { Chat, Records } from "../rules/rows.js";
import { addTimer, applyTimers, hasTimer, oweTimer } from "../rules/timers.js";
import { adoptUnread } from "../rules/unread.js";
import { patiently } from "../tasks.js";
import { fetchPage } from "./past.js";

/** Each part is needed once for each login, because events keep the chats current from then on. */
export async function adoptConversations(model: Model): Promise<void> {
  const { client, notes } = model;
  const needsChats = client.state.history && !notes.get("listed");
  if (!needsChats && notes.get("ticksListed")) return;

  const { conversations } = await client.conversations.inbox();
  await peopleOf(model).adopt(conversations).catch(model.onError);
  await model.write((writer) => adoptTicks(writer, conversations));
  notes.set("ticksListed", "yes");
  if (!needsChats) return;

  // One chat that fails must not keep the others off the list.
  const failures: unknown[] = [];
  for (const summary of conversations) {
    await patiently(() => adoptChat(model, summary)).catch((error: unknown) => failures.push(error));
  }
  if (failures.length > 0) throw failures[0];
  notes.set("listed", "yes");
}

async function adoptTicks(records: Records, items: InboxItem[]): Promise<void> {
  for (const { conversation, receipt } of items) {
    if (receipt) await recordReceipt(records, { type: "receipt", conversation, by: conversation, ...receipt });
  }
}

async function adoptChat(model: Model, summary: ConversationSummary): Promise<void> {
  const { conversation: id, last } = summary;
  const known = await model.storedChat(id);
  if (known.listed || known.clearedAt || !last) return;

  const plain = !last.protection && !known.encrypted;
  const timers = plain ? (await model.client.conversations.timers(id)).timers : [];
  for (const timer of timers) await model.client.recovery.adoptTimer(id, timer);
  await model.update(id, async (chat, writer) => {
    await adoptAllTimers(writer, chat, timers);
    await recordFetched(writer, chat, [{ type: "message", message: last }]);
    if (!plain) oweTimer(chat, last.clock);
  });

  // This device must not report as read what it cannot show.
  const takesCount = plain && summary.unread > known.unread.length;
  const unreadInLast = last.from.user === model.me ? 0 : 1;
  if (takesCount && summary.unread > unreadInLast) await fetchPage(model, id);
  await model.update(id, async (chat, writer) => {
    if (takesCount) adoptUnread(chat, summary, await writer.since(id, chatStart), model.me);
    chat.listed = true;
  });
}

/** In a plain chat the server's timers may reach back, also over a backlog that has arrived without them. */
async function adoptAllTimers(records: Records, chat: Chat, timers: GroupTimer[]): Promise<void> {
  if (!timers[0]) return;
  for (const { seconds, clock } of timers) if (!hasTimer(chat, clock)) addTimer(chat, seconds, clock);
  const backlog = await records.since(chat.id, timers[0].clock);
  const lasting = backlog.filter(({ expiresAt, protection }) => !expiresAt && !protection);
  await applyTimers(records, chat, lasting);
}
