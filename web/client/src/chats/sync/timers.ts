// Compares the disappearing timers with the server's. It refuses if the user has left, or it keeps no timers.
import type { MessagePage } from "../../pages.js";
import type { Model } from "../model.js";
import { adoptTimers, missingTimers } from "../rules/timers.js";
import { ignoreFinal, patiently } from "../tasks.js";

type Entries = MessagePage["events"];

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

/**
 * Leaves out of fetched entries the timers that the server has taken off its list because of their wrong dates.
 * Such a timer would override those that followed it. The list is asked for last, so it has every valid timer from its first on.
 */
export async function withoutReplacedTimers(model: Model, id: string, events: Entries): Promise<Entries> {
  const clocks = events.map((event) =>
    event.type === "message" && event.message.content.type === "timer" && !event.message.protection
      ? event.message.clock
      : "",
  );
  if (!clocks.some(Boolean)) return events;

  const answer = await patiently(() => model.client.conversations.timers(id)).catch(ignoreFinal);
  const listed = answer?.timers.map(({ clock }) => clock) ?? [];
  const isReplaced = (clock = "") => clock > (listed[0] ?? clock) && !listed.includes(clock);
  return events.filter((_, i) => !isReplaced(clocks[i]));
}
