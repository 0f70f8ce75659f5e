// Takes from the server's list what a new device has missed: the names, the ticks and, with history, the chats themselves.
import { isGroup } from "../../ids.js";
import type { ConversationSummary, GroupTimer, InboxItem } from "../../types.js";
import type { Model } from "../model.js";
import { peopleOf } from "../people.js";
import { endRequest, hasMark } from "../rules/marks.js";
import { recordFetched } from "../rules/pages.js";
import { chatStart } from "../rules/positions.js";
import { recordReceipt } from "../rules/receipts.js";
import type { Chat, Records } from "../rules/rows.js";
import { addTimer, applyTimers, hasTimer, oweTimer } from "../rules/timers.js";
import { adoptUnread, estimateUnread, hasEstimates, restoreUnread } from "../rules/unread.js";
import { patiently } from "../tasks.js";
import { fetchPage } from "./past.js";
import { withoutReplacedTimers } from "./timers.js";

/** Each part is needed once for each login, because events keep the chats current from then on. */
export async function adoptConversations(model: Model): Promise<void> {
  const { client, notes } = model;
  const needsChats = client.state.history && !notes.get("listed");
  if (!needsChats && notes.get("ticksListed")) return noteListed(model);

  const { conversations } = await client.conversations.inbox();
  await peopleOf(model).adopt(conversations).catch(model.onError);
  await model.write((writer) => adoptTicks(writer, conversations));
  if (!client.state.history) await model.write((writer) => adoptCountsOfLogs(writer, conversations));
  if (!needsChats) return noteListed(model);

  const replaced = await endInReplacedTimers(model, conversations);
  const incomplete = await model.write((writer) => adoptList(writer, conversations, replaced));
  await noteListed(model);
  await completeAll(model, incomplete);
  notes.set("listed", "yes");
}

/** Ends the list's `loading`, once this tab shows what any tab has stored. */
async function noteListed(model: Model): Promise<void> {
  await model.refresh();
  model.notes.set("ticksListed", "yes");
  model.listed.emit(undefined);
}

/** Without history, a group's messages have come from its log, which does not say what is unread. */
async function adoptCountsOfLogs(records: Records, summaries: ConversationSummary[]): Promise<void> {
  for (const summary of summaries.filter(({ conversation, unread }) => isGroup(conversation) && unread > 0)) {
    const chat = await records.chat(summary.conversation);
    // This device must not report as read what it cannot show.
    if (!chat.group || chat.group.encrypted || chat.encrypted) continue;
    restoreUnread(chat, summary, await records.since(chat.id, chatStart), records.me);
    // The server also counts what has expired from the log.
    chat.received = Math.max(chat.received, Math.min(summary.order, chat.group.order));
  }
}

async function adoptTicks(records: Records, items: InboxItem[]): Promise<void> {
  for (const { conversation, receipt } of items) {
    if (receipt) await recordReceipt(records, { type: "receipt", conversation, by: conversation, ...receipt });
  }
}

/** Returns the chats whose last message is a timer that no longer counts. */
async function endInReplacedTimers(model: Model, summaries: ConversationSummary[]): Promise<Set<string>> {
  const ids = new Set<string>();
  for (const { conversation: id, last } of summaries) {
    if (!last) continue;
    // One chat that fails must not hold up the list.
    const kept = await withoutReplacedTimers(model, id, [{ type: "message", message: last }]).catch(() => undefined);
    if (kept?.length === 0) ids.add(id);
  }
  return ids;
}

/** Stores each chat's last message and count, which takes no request. It returns the chats that need `complete`. */
async function adoptList(
  records: Records,
  summaries: ConversationSummary[],
  replaced: Set<string>,
): Promise<ConversationSummary[]> {
  const incomplete: ConversationSummary[] = [];
  for (const summary of summaries) {
    const { conversation, last, accepted } = summary;
    if (!last) continue;
    const chat = await records.chat(conversation);
    if (chat.listed || chat.clearedAt) continue;

    const plain = !last.protection && !chat.encrypted;
    const { timers } = chat;
    await recordFetched(records, chat, [{ type: "message", message: last }]);
    if (replaced.has(conversation)) chat.timers = timers; // the notice still puts the chat on the list
    // The debt is stored with the message, so the message disappears even if `complete` never runs.
    oweTimer(chat, last.clock);
    if (accepted && chat.stranger && !hasMark(chat, "owner")) endRequest(chat);

    // This device must not report as read what it cannot show.
    if (plain && summary.unread > chat.unread.length) estimateUnread(chat, summary);
    if (plain) incomplete.push(summary);
    else chat.listed = true;
  }
  return incomplete;
}

/** One request at a time leaves most of the device's rate limit to the user. A chat that the user has opened goes first. */
async function completeAll(model: Model, summaries: ConversationSummary[]): Promise<void> {
  const failures: unknown[] = [];
  const waiting = [...summaries];
  while (waiting.length > 0) {
    const opened = waiting.findIndex(({ conversation }) => model.chats.get(conversation)?.spans);
    const [summary] = waiting.splice(Math.max(opened, 0), 1) as [ConversationSummary];
    // One chat that fails must not hold up the others.
    await patiently(() => complete(model, summary)).catch((error: unknown) => failures.push(error));
  }
  if (failures.length > 0) throw failures[0];
}

/** Fetches a plain chat's timers, and the unread messages whose orders are estimates. */
async function complete(model: Model, summary: ConversationSummary): Promise<void> {
  const { conversation: id, last } = summary;
  const { timers } = await model.client.conversations.timers(id);
  if (!(await model.storedChat(id)).encrypted) {
    for (const timer of timers) await model.client.recovery.adoptTimer(id, timer);
  }
  const needsPage = await model.update(id, async (chat, writer) => {
    // If the chat has become encrypted meanwhile, the server's word counts only for the timer that is owed.
    if (!chat.encrypted) {
      await adoptAllTimers(writer, chat, timers);
      if (chat.timerOwed === last?.clock) [chat.timerOwed, chat.timerKnown] = [undefined, true];
    }
    chat.listed = !hasEstimates(chat, summary, await writer.since(id, chatStart), model.me);
    return !chat.listed;
  });
  if (!needsPage) return;

  await fetchPage(model, id);
  await model.update(id, async (chat, writer) => {
    adoptUnread(chat, summary, await writer.since(id, chatStart), model.me);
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
