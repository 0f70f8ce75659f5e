// Turns the client's events into rows. The client may repeat events after a crash, so each step is idempotent.
import type { Message as Accepted, StoredEvent } from "../../types.js";
import { recordGroupEvent } from "./groups.js";
import { recordMessage } from "./messages.js";
import { recordReaders, recordTrust } from "./notices.js";
import { recordReadability, recordReceipt } from "./receipts.js";
import type { Message, Records, Source } from "./rows.js";
import { recordRefusal } from "./unsent.js";

/** Stores the events, and returns the messages that have become unread. */
export async function record(records: Records, events: StoredEvent[], source: Source): Promise<Message[]> {
  const unread: Message[] = [];
  for (const event of events) {
    if (event.type === "message") {
      const message = await recordMessage(records, { ...event.message, source });
      if (message) unread.push(message);
    } else {
      await recordOther(records, event, source);
    }
  }
  return unread;
}

async function recordOther(records: Records, event: StoredEvent, source: Source): Promise<unknown> {
  switch (event.type) {
    case "sent":
      return recordMessage(records, { ...withOwnRemoval(event.message), source });
    case "failed":
      return recordRefusal(records, event.message, event.error);
    case "receipt":
      return recordReceipt(records, event);
    case "readability":
      return recordReadability(records, event);
    case "group":
      return recordGroupEvent(records, event, source);
    case "trust":
      return recordTrust(records, event);
    case "readers":
      return recordReaders(records, event);
    case "vault":
      (await records.chat(records.me)).vaultChange = { change: event.change, time: records.serverTime() };
  }
}

/** This device deletes another's message only as an admin, and the server's answer does not say so. */
function withOwnRemoval(sent: Accepted): Accepted {
  return sent.content.type === "delete" ? { ...sent, removedBy: sent.from.user } : sent;
}
