// Removes the server's copies of what the user has deleted. The server cannot read an encrypted deletion.
import { RookeryError, type StoredEvent } from "@rookery/client";
import { write, type Records } from "../history/database";
import { isGroup, type Chat } from "../history/model";
import { client, serverHistory } from "./session";

export function isFinal(error: unknown): boolean {
  return error instanceof RookeryError && ["not_found", "permission_denied", "failed_precondition", "invalid_argument"].includes(error.code);
}

/** Notes the deletions that this device has sent. Without history, only an admin's needs the server, and that of a group's plaintext, for those who have left. */
export async function noteRemovals(records: Records, events: StoredEvent[]): Promise<void> {
  for (const event of events) {
    if (event.type !== "sent" || event.message.content.type !== "delete") continue;
    const { conversation, replyTo = "" } = event.message;
    const target = await records.get(conversation, replyTo);
    if (serverHistory.peek() || target?.removed || (isGroup(conversation) && target?.protection !== "encrypted")) ((await records.chat(conversation)).unremoved ??= []).push(replyTo);
  }
}

export async function removeFromServer(known: Chat): Promise<void> {
  for (const [list, call] of [["unremoved", "remove"], ["uncleared", "clearMessage"]] as const) {
    for (const message of known[list] ?? []) {
      await client().history[call](known.id, message).catch((error: unknown) => {
        if (!isFinal(error)) throw error;
      });
      await write(async (writer) => {
        const chat = await writer.chat(known.id);
        chat[list] = chat[list]?.filter((other) => other !== message);
      });
    }
  }
}
