// Counts the messages and changes of which the client's outbox has no copy.
import type { Unsent } from "../../receivers.js";
import { get, keys, type Store } from "../../store.js";
import { IndexedDBStorage } from "./indexeddb.js";
import type { Tables } from "./storage.js";
import { storeStorage } from "./store.js";

/** After this time, a failed message no longer stops a logout. */
const failureLifetime = 86_400_000;

export async function countHeld(tables: Tables): Promise<Unsent> {
  const [messages, chats] = await Promise.all([tables.held(), tables.chats()]);
  const absent = new Set(chats.filter(({ absence }) => absence).map(({ id }) => id));
  const held = [
    ...messages.map(({ chat }) => chat),
    ...chats.flatMap(({ id, heldChanges = [] }) => heldChanges.map(() => id)),
  ];

  let failed = 0;
  for (const { id, failedAt = 0 } of chats) {
    if (Date.now() - failedAt < failureLifetime && (await tables.findLast(id, (m) => m.state === "failed"))) failed++;
  }
  return { count: held.length, moving: held.filter((chat) => !absent.has(chat)).length, failed };
}

/** For a client that has not opened its store's chats. */
export async function countStored(store: Store): Promise<Unsent> {
  const name = await get(store, keys.database);
  const storage = name === undefined ? storeStorage(store) : new IndexedDBStorage(name);
  return { ...(await storage.read(countHeld)), moving: 0 };
}
