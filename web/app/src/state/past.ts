// What the views need of the server's history.
import type { Message as Accepted } from "@rookery/client";
import { fetchedMessage, type Chat, type Message, type Side } from "../../../client/src/internal";
import * as past from "../../../client/src/internal";
import { model } from "../history/database";
import { client, online, serverHistory } from "./session";

export { patiently } from "../../../client/src/internal";

// These two read the signal, so that a view follows it.
export const hasPast = (chat: Chat | undefined) => serverHistory.value && past.hasPast(model(), chat);
export const hasMoreOnServer = (chat: Chat | undefined, position?: string) => serverHistory.value && past.hasMoreOnServer(model(), chat, position);

export const noteHistoryOff = (error: unknown) => past.noteHistoryOff(model(), error);
export const reach = (id: string, position: string, side: Side, count: number) => past.reach(model(), id, position, side, count);

/** Asks whether the history was turned on during this connection, so that a deletion also reaches the server's copy. */
export async function checkHistory(): Promise<void> {
  if (serverHistory.peek() || !online.peek()) return;
  const conversations = await client().conversations.list().catch(() => []);
  if (conversations.some((c) => c.last)) model().serverHistory = true;
}

/** The server's search results without those that this device has, and so searches itself, or has deleted. */
export async function unknownHits(hits: Accepted[]): Promise<Message[]> {
  const found = await Promise.all(hits.map(async (hit) => {
    if (await model().message(hit.conversation, hit.id)) return undefined;
    return fetchedMessage(model(), await model().storedChat(hit.conversation), hit);
  }));
  return found.filter((message) => message !== undefined);
}
