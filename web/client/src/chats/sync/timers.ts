// Compares the disappearing timers with the server's. It refuses if the user has left, or it keeps no timers.
import { isGroup } from "../../ids.js";
import type { Model } from "../model.js";
import type { Chat } from "../rules/rows.js";
import { adoptTimers, missingTimers, timerAt } from "../rules/timers.js";
import { ignoreFinal } from "../tasks.js";

/** Adopts the timers that a chat has had from the clock `from` on. */
export async function fetchTimers(model: Model, id: string, from: string): Promise<void> {
  const answer = await model.client.conversations.timers(id).catch(ignoreFinal);
  // The server has seen no timer of a direct chat since that became encrypted.
  const named = answer && from <= (answer.encryptedAt ?? from) ? answer.timers : [];
  const missing = missingTimers(await model.storedChat(id), from, named);
  for (const timer of missing) await model.client.recovery.adoptTimer(id, timer);

  await model.update(id, async (chat, writer) => {
    if (chat.timerOwed !== from) return; // another tab was faster
    chat.timerOwed = undefined;
    chat.timerKnown = true;
    if (missing.length === 0) return;
    await adoptTimers(writer, chat, missingTimers(chat, from, named), await writer.since(id, from));
  });
}

/** A timer may have been set before the server kept any. It never has that of an encrypted direct chat. */
export function serverMayLackTimer(chat: Chat): boolean {
  if (timerAt(chat) === 0) return false;
  return isGroup(chat.id) ? !chat.group?.timers?.length : !chat.encrypted;
}

/** Notes that the server lacks a chat's timer, unless another has been set meanwhile. */
export async function checkTimer(model: Model, { id, timers }: Chat): Promise<void> {
  const answer = await model.client.conversations.timers(id).catch(ignoreFinal);
  if (answer?.timers.length !== 0) return;
  await model.update(id, (chat) => {
    if (chat.timers.at(-1)?.position === timers.at(-1)?.position) chat.timerState ??= "untold";
  });
}
