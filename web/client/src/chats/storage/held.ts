// Counts the messages and changes of which the client's outbox has no copy.
import type { Unsent } from "../../receivers.js";
import { get, keys, type Store } from "../../store.js";
import { IndexedDBStorage } from "./indexeddb.js";
import type { Tables } from "./storage.js";
import { storeStorage } from "./store.js";

export async function countHeld(tables: Tables): Promise<Unsent> {
  const [messages, chats] = await Promise.all([tables.held(), tables.chats()]);
  const absent = new Set(chats.filter(({ absence }) => absence).map(({ id }) => id));
  const held = [
    ...messages.map(({ chat }) => chat),
    ...chats.flatMap(({ id, heldChanges = [] }) => heldChanges.map(() => id)),
  ];
  return { count: held.length, moving: held.filter((chat) => !absent.has(chat)).length };
}

/** For a client that has not opened its store's chats. */
export async function countStored(store: Store): Promise<number> {
  const name = await get(store, keys.database);
  return (await (name === undefined ? storeStorage(store) : new IndexedDBStorage(name)).read(countHeld)).count;
}
