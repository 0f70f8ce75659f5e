// Turns the stored messages into those of a history file, and back. The vault and a newly linked device get such files.
import { isGroup, newId } from "../ids.js";
import type { Message as Accepted } from "../types.js";
import type { Model } from "./model.js";
import { isChannel } from "./rules/kinds.js";
import { recordMarks } from "./rules/marks.js";
import { chatStart } from "./rules/positions.js";
import { record } from "./rules/record.js";
import { replay, replayTimers } from "./rules/replay.js";
import type { Message } from "./rules/rows.js";
import { restoreUnread } from "./rules/unread.js";
import { refreshGroup } from "./sync/groups.js";
import { checkOwner } from "./sync/owners.js";
import { patiently } from "./tasks.js";

/** New messages are stored between two transactions of this many. */
const batchSize = 200;

/** The messages that may be passed on, each followed by its changes. */
export function exported({ me, chats }: Model, messages: Message[]): Accepted[] {
  const personal = messages.filter(({ chat }) => !isChannel(chats.get(chat)));
  return replay(personal, newId, { user: me, chatOf: (id) => chats.get(id) });
}

/** The running timers that are not among these messages. */
export function otherTimers(model: Model, messages: Message[]): Accepted[] {
  const chats = [...model.chats.values()].filter((chat) => !isChannel(chat) && !chat.left);
  return replayTimers(chats, messages);
}

/** Adds the messages that this device lacks. It reports the fraction that is done. */
export async function importMessages(
  model: Model,
  { messages, marks }: { messages: Accepted[]; marks?: unknown[] },
  onProgress?: (fraction: number) => void,
): Promise<void> {
  if (marks) await model.write((writer) => recordMarks(writer, JSON.stringify(marks)));
  for (let i = 0; i < messages.length; i += batchSize) {
    onProgress?.(i / messages.length);
    // An approved device vouches for these, so they replace placeholders, and its changes count.
    const events = messages
      .slice(i, i + batchSize)
      .map((message) => ({ type: "message", message: { ...message, replaces: true } }) as const);
    await model.write((writer) => record(writer, events, "import"));
    model.notes.set("vaultFilled", undefined);
  }
}

/** Asks the server what a history does not say: which messages are unread, and which groups the user has left. */
export async function completeImport(model: Model): Promise<void> {
  await model.refresh();
  for (const summary of await patiently(() => model.client.conversations.list({ last: false }))) {
    const known = model.chats.get(summary.conversation);
    if (summary.unread === 0 || !known?.last || isChannel(known)) continue;
    await model.update(known.id, async (chat, writer) => {
      restoreUnread(chat, summary, await writer.since(chat.id, chatStart), model.me);
    });
  }

  for (const { id, group, last } of [...model.chats.values()]) {
    if (isGroup(id) && last && !group) await patiently(() => refreshGroup(model, id));
  }
  // After a failure, the next sync asks again.
  for (const chat of [...model.chats.values()]) await patiently(() => checkOwner(model, chat)).catch(() => undefined);
  await model.refresh();
}
