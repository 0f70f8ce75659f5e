// Fetches pages of the server's history.
import { hasCode } from "../../errors.js";
import { isGroup } from "../../ids.js";
import type { MessagePage } from "../../pages.js";
import type { Model } from "../model.js";
import { isChannel, isClosed } from "../rules/kinds.js";
import { recordPage, type Beside, type Side } from "../rules/pages.js";
import { chatEnd, chatStart } from "../rules/positions.js";
import type { Chat } from "../rules/rows.js";
import { spanAt } from "../rules/spans.js";
import { isGone } from "../tasks.js";
import { refreshGroup } from "./groups.js";
import { withoutReplacedTimers } from "./timers.js";

const pageSize = 100;
/** Bounds one step, because any number of pages may have nothing to show. */
const pagesAtOnce = 4;
const pageTimeoutMs = 15_000;

/** A channel's past comes through its subscription. */
export function hasPast(model: Model, chat: Chat | undefined): boolean {
  return model.serverHistory && (!chat?.left || isClosed(chat)) && !isChannel(chat);
}

/** Reports whether the server may have messages before a position that this device lacks. */
export function hasMoreOnServer(model: Model, chat: Chat | undefined, position = chatEnd): boolean {
  return hasPast(model, chat) && spanAt(chat?.spans, position)?.from !== chatStart;
}

/** Reports and notes that the history was turned off, which a connected device learns only from a refusal. */
export function noteHistoryOff(model: Model, error: unknown): boolean {
  const off = hasCode(error, "failed_precondition");
  if (off) model.serverHistory = false;
  return off;
}

/** Fetches until `count` messages on one side of a position have no gap. It does nothing while offline. */
export async function reach(model: Model, id: string, position: string, side: Side, count: number): Promise<void> {
  for (let pages = 0; pages < pagesAtOnce && model.serverHistory && model.online; pages++) {
    const chat = await model.storedChat(id);
    if (!hasPast(model, chat)) return;
    const span = spanAt(chat.spans, position);
    if (span) {
      if (!span[side]) return;
      const [from, to] = side === "before" ? [span.from, position] : [position, span.to];
      if (from < to && (await model.storage.read((tables) => tables.count(id, from, to))) > count) return;
    }
    await fetchPage(model, id, span && [span, side]);
  }
}

/** Fetches a message and its neighbours, if the server has it. */
export async function fetchAround(model: Model, chat: string, id: string): Promise<void> {
  if (!model.online || !hasPast(model, await model.storedChat(chat))) return;
  await fetchPage(model, chat, undefined, id).catch((error: unknown) => {
    if (!hasCode(error, "not_found")) throw error;
  });
}

/** A change that overtakes the page with its target is dropped, so the page is then fetched again. */
export async function fetchPage(model: Model, id: string, beside?: Beside, around?: string): Promise<void> {
  // A closed group is in no list. Load the group first, so that its messages get their timers and do not put the group on the list.
  if (isGroup(id) && !(await model.storedChat(id)).group) await refreshGroup(model, id);
  for (let tries = 0; tries < pagesAtOnce; tries++) {
    const { missedChanges } = await model.storedChat(id);
    const page = await requestPage(model, id, beside, around);
    const events = await withoutReplacedTimers(model, id, page.events);
    const current = await model.update(id, async (chat, writer) => {
      await recordPage(writer, chat, { ...page, events }, beside);
      return chat.missedChanges === missedChanges;
    });
    if (current) return;
  }
}

async function requestPage(model: Model, id: string, beside?: Beside, around?: string): Promise<MessagePage> {
  const [span, side] = beside ?? [];
  const place = span && side ? { [side]: span[side] } : { around };
  const signal = AbortSignal.timeout(pageTimeoutMs);
  try {
    return await model.client.history.page(id, { ...place, limit: pageSize, signal });
  } catch (error) {
    // No event reports that a closed group's history has ended.
    if (isGone(error) && isClosed(model.chats.get(id))) return { events: [] };
    noteHistoryOff(model, error);
    // A cursor may not outlast a restore of the server.
    if (beside && hasCode(error, "invalid_argument")) await model.update(id, (chat) => (chat.spans = undefined));
    throw error;
  }
}
