// Turns stored messages into those of a history file, and back.
import { newId, type decodeHistory, type Message as Accepted } from "@rookery/client";
import { record } from "../../../client/src/chats/rules/record";
import { replay, replayTimers } from "../../../client/src/chats/rules/replay";
import { model, write } from "../history/database";
import { isGroup, recordMarks, restoreUnread, type Message } from "../history/model";
import { chatOf, everyChat, isChannel, refreshGroup } from "../state/chats";
import { patiently } from "../state/past";
import { client, me } from "../state/session";
import { sendings } from "./state";

export type History = ReturnType<typeof decodeHistory>;

/** Names a history file that has only timers and marks. */
export const timersFile = "timers.jsonl";
/** New messages are stored between two transactions of this many. */
const batchSize = 200;

export const byTime = (a: { time: number }, b: { time: number }) => a.time - b.time;

/** The messages that may be passed on, each followed by its changes. */
export function exported(messages: Message[]): Accepted[] {
  return replay(messages.filter(({ chat }) => !isChannel(chat)), newId, { user: me(), chatOf });
}

/** The running timers that are not among these messages. */
export function otherTimers(messages: Message[]): Accepted[] {
  return replayTimers(everyChat().filter(({ id, left }) => !isChannel(id) && !left), messages);
}

/** Adds the messages that this device lacks. It reports the fraction that is done. */
export async function importMessages({ messages, marks }: History, onProgress: (fraction: number) => void): Promise<void> {
  // What other devices have confirmed does not cover the older messages that come now.
  for (const { device, finished } of sendings.all()) if (finished) sendings.set(device, undefined);

  if (marks) await write((writer) => recordMarks(writer, JSON.stringify(marks)));
  for (let i = 0; i < messages.length; i += batchSize) {
    onProgress(i / messages.length);
    // An approved device vouches for these, so they replace placeholders, and its changes count.
    const events = messages.slice(i, i + batchSize).map((message) => ({ type: "message", message: { ...message, replaces: true } }) as const);
    await write((writer) => record(writer, events, "import"));
  }
}

/** Asks the server what a history does not say: which messages are unread, and which groups the user has left. */
export async function completeImport(): Promise<void> {
  await model().refresh();
  for (const summary of await patiently(() => client().conversations.list({ last: false }))) {
    const id = summary.conversation;
    if (summary.unread === 0 || !chatOf(id)?.last || isChannel(id)) continue;
    await write(async (writer) => restoreUnread(await writer.chat(id), summary, await writer.since(id, ""), me()));
  }
  for (const { id, group, last } of everyChat()) {
    if (isGroup(id) && last && !group) await refreshGroup(id);
  }
}
