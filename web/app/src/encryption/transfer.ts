// Moves the chat history between the user's devices, as an encrypted file.
import { decodeHistory, encodeHistory, newId, type Media } from "@rookery/client";
import { database, write } from "../history/database";
import { isGroup } from "../history/model";
import { record } from "../history/record";
import { replay } from "../history/replay";
import { chatOf, isChannel, refreshGroup } from "../state/chats";
import { client, me } from "../state/session";

/** New messages are stored between two transactions of this many. */
const batchSize = 200;

/** This device's history, as a history file. */
export async function storedHistory(): Promise<Blob> {
  const stored = await (await database()).getAll("messages");
  return encodeHistory(replay(stored.filter(({ chat }) => !isChannel(chat)), newId));
}

export async function sendHistory(device: number): Promise<void> {
  const { media } = await client().media.upload(await storedHistory(), { type: "document", name: "history.jsonl" });
  await client().encryption.sendHistory(device, media);
}

export async function importHistory(media: Media): Promise<number> {
  return importText(await (await client().media.download(media)).text());
}

/** Adds the messages of a history file that this device lacks, and returns the number of damaged ones. */
export async function importText(history: string): Promise<number> {
  const { messages, skipped } = decodeHistory(history);
  for (let i = 0; i < messages.length; i += batchSize) {
    // An approved device vouches for these, so they replace placeholders, and its changes count.
    const events = messages.slice(i, i + batchSize).map((message) => ({ type: "message", message: { ...message, replaces: true } }) as const);
    await write((writer) => record(writer, events, me(), true));
  }
  // This finds the groups that the user has left.
  for (const chat of new Set(messages.map(({ conversation }) => conversation))) {
    if (isGroup(chat) && !chatOf(chat)?.group) await refreshGroup(chat);
  }
  return skipped;
}
