// Moves the chat history between the user's devices, as an encrypted file.
import { decodeHistory, encodeHistory, newId, type Media } from "@rookery/client";
import { write } from "../history/database";
import { findMessages } from "../history/queries";
import { applyTimers, isGroup, lastingEntries, markEntries, recordMarks, restoreUnread, tickEntries, type Chat, type Entry } from "../history/model";
import { record } from "../../../client/src/chats/rules/record";
import { replay, replayTimers } from "../../../client/src/chats/rules/replay";
import { chatOf, everyChat, isChannel, refreshGroup } from "../state/chats";
import { patiently } from "../state/past";
import { client, me } from "../state/session";

/** New messages are stored between two transactions of this many. */
const batchSize = 200;

/** This device's history, as a history file. */
export async function storedHistory(marks = everyChat().flatMap(lastingEntries)): Promise<Blob> {
  const stored = (await findMessages((store) => store.getAll())).filter(({ chat }) => !isChannel(chat));
  return encodeHistory([...replayTimers(sharedChats(), stored), ...replay(stored, newId, { user: me(), chatOf })].sort((a, b) => a.time - b.time), undefined, marks);
}

function sharedChats(): Chat[] {
  return everyChat().filter(({ id, left }) => !isChannel(id) && !left);
}

/** The new device also asks for the marks, but this one may be closed by then. */
function allMarks(): Entry[] {
  return everyChat().flatMap((chat) => markEntries(chat, true));
}

export async function sendHistory(device: number): Promise<void> {
  await sendFile(device, await storedHistory([...everyChat().flatMap(tickEntries), ...allMarks()]));
}

/** A device that gets no history still needs the disappearing timers and the marks. */
export async function sendTimers(device: number): Promise<void> {
  const [timers, marks] = [replayTimers(sharedChats(), []), allMarks()];
  if (timers.length + marks.length > 0) await sendFile(device, encodeHistory(timers, undefined, marks));
}

async function sendFile(device: number, history: Blob): Promise<void> {
  const { media } = await client().media.upload(history, { type: "document", name: "history.jsonl" });
  await client().encryption.sendHistory(device, media);
}

export async function importHistory(media: Media): Promise<number> {
  const history = await (await client().media.download(media)).text();
  const skipped = await importText(history);
  // Messages may have overtaken the file that has their timer.
  await write(async (writer) => {
    for (const { id } of everyChat()) {
      const chat = await writer.chat(id);
      const last = chat.timers.at(-1);
      if (last?.seconds) await applyTimers(writer, chat, await writer.since(id, last.position));
    }
  });
  return skipped;
}

/** Adds the messages of a history file that this device lacks, and returns the number of damaged ones. */
export async function importText(history: string): Promise<number> {
  const { messages, skipped, marks } = decodeHistory(history);
  if (marks) await write((writer) => recordMarks(writer, JSON.stringify(marks)));
  for (let i = 0; i < messages.length; i += batchSize) {
    // An approved device vouches for these, so they replace placeholders, and its changes count.
    const events = messages.slice(i, i + batchSize).map((message) => ({ type: "message", message: { ...message, replaces: true } }) as const);
    await write((writer) => record(writer, events, "import"));
  }
  const imported = new Set(messages.map(({ conversation }) => conversation));
  if (imported.size > 0) await importUnread(imported);
  // This finds the groups that the user has left.
  for (const chat of imported) {
    if (isGroup(chat) && !chatOf(chat)?.group) await refreshGroup(chat);
  }
  return skipped;
}

async function importUnread(chats: Set<string>): Promise<void> {
  for (const summary of await patiently(() => client().conversations.list({ last: false }))) {
    const id = summary.conversation;
    if (summary.unread > 0 && chats.has(id)) await write(async (writer) => restoreUnread(await writer.chat(id), summary, await writer.since(id, ""), me()));
  }
}
