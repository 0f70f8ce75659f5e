// Starts the model's work, and stores what arrives before the client acks it.
import { heldIds, receivers } from "../receivers.js";
import type { StoredEvent } from "../types.js";
import { noteRemovals, startExpiry } from "./deleting.js";
import type { Model } from "./model.js";
import { startDismissing } from "./reading.js";
import { changeMark } from "./rules/marks.js";
import { record } from "./rules/record.js";
import type { Chat, Message, Records } from "./rules/rows.js";
import { failOrphans, recordOutbox } from "./rules/unsent.js";
import { noteStoredCiphertext } from "./sending/plaintext.js";
import { Sender } from "./sending/sender.js";
import { Sync } from "./sync/sync.js";

/** Runs before the ack, in the one tab that is connected. `unread` are the messages that have become unread. */
export type OnStored = (events: StoredEvent[], unread: Message[]) => unknown;

export interface Started {
  sender: Sender;
  sync: Sync;
}

/** Loads the chats, which needs no connection, and takes the client's events from then on. */
export async function start(model: Model, onStored: OnStored): Promise<Started> {
  await startExpiry(model);
  await model.loadAll();
  if (model.notes.get("historyGap")) await noteSuccession(model);
  await noteStoredCiphertext(model);
  await model.refresh();

  const sender = new Sender(model);
  heldIds.set(model.client, (chat) => sender.heldIds(chat));
  const sync = new Sync(model);
  receivers.delete(model.client); // the claim of openChats would refuse this handler too
  model.client.receiveBatch(async (events) => {
    const unread = await inTurn(model, () => storeEvents(model, events));
    sync.follow(events);
    await onStored(events, unread);
  });
  receivers.set(model.client, "chats");
  startDismissing(model);
  await showOutbox(model).catch(model.onError);
  return { sender, sync };
}

/** The handler must be set by now. Otherwise it could miss a message's result, and the row would wait for ever. */
async function showOutbox(model: Model): Promise<void> {
  if (model.client.outbox.length === 0) return;
  await model.write((writer) => recordOutbox(writer, model.client.outbox));
  await model.refresh();
}

/** New events and a restored history take turns. A repaired edit could otherwise come before its target, and be dropped. */
export function inTurn<T>(model: Model, work: () => Promise<T>): Promise<T> {
  return model.storage.lock("storing", work);
}

function storeEvents(model: Model, events: StoredEvent[]): Promise<Message[]> {
  return model.write(async (writer) => {
    const unread = await record(writer, events, "live");
    await noteRemovals(writer, events, model.serverHistory);
    if (events.some(({ type }) => type === "skipped")) await noteSkipped(model, writer);
    return unread;
  });
}

/** The device has missed entries, among which may be a timer. */
function noteGap(chat: Chat): void {
  chat.timerState = "unsure";
  chat.spans = undefined;
}

/** A full mailbox may have dropped anything, marks too. */
async function noteSkipped(model: Model, records: Records): Promise<void> {
  for (const id of model.chats.keys()) noteGap(await records.chat(id));
  changeMark(await records.chat(model.me), `ask:${model.client.device}`, true, model.serverTime());
}

/** A former device's chats lack what came before this one was linked, so the server is asked as for a new device. */
async function noteSuccession(model: Model): Promise<void> {
  await model.write(async (writer) => {
    for (const id of model.chats.keys()) {
      const chat = await writer.chat(id);
      noteGap(chat);
      chat.timerOwed = chat.timerKnown = chat.listed = undefined;
      await failOrphans(writer, id, model.client.outbox);
    }
  });
  for (const note of ["listed", "ticksListed", "historyGap"] as const) model.notes.set(note, undefined);
}
