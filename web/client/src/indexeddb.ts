import { RookeryError, storageReason } from "./errors.js";
import { keys as names, type Store } from "./store.js";

const table = "records";

/** A store in the browser's IndexedDB. All tabs that use one name share one device and one connection. */
export function indexedDBStore(name: string): Store {
  let opened: Promise<IDBDatabase> | undefined;
  let interrupted = false;

  async function open(): Promise<IDBDatabase> {
    const request = indexedDB.open(name, 1);
    request.onupgradeneeded = () => request.result.createObjectStore(table);
    const db = await resultOf(request);
    db.onclose = db.onversionchange = () => {
      db.close();
      opened = undefined;
      interrupted = true;
    };
    return db;
  }

  async function transact<T>(mode: IDBTransactionMode, durable: boolean, run: (records: IDBObjectStore) => T): Promise<T> {
    try {
      const tx = (await (opened ??= open())).transaction(table, mode, { durability: durable ? "strict" : "relaxed" });
      const result = run(tx.objectStore(table));
      await new Promise((resolve, reject) => {
        tx.oncomplete = resolve;
        tx.onabort = () => reject(tx.error ?? new Error("the transaction was aborted"));
      });
      return result;
    } catch (cause) {
      throw new RookeryError("store", `IndexedDB failed: ${String(cause)}`, { cause, reason: storageReason(cause) });
    }
  }

  return {
    async list(prefix) {
      const [keys, values] = await transact("readonly", false, (records) => {
        const range = IDBKeyRange.bound(prefix, prefix + "\uffff");
        return [records.getAllKeys(range), records.getAll(range)] as const;
      });
      return keys.result.map((key, i) => [key as string, values.result[i] as string]);
    },
    async write(changes, durable) {
      // The browser may have deleted the database. What a client went on to store and ack there would be lost at the next login.
      const needsOwner = interrupted && !(names.owner in changes) && Object.values(changes).some((value) => value !== undefined);
      const owners = await transact("readwrite", durable, (records) => {
        for (const [key, value] of Object.entries(changes)) {
          if (value === undefined) records.delete(key);
          else records.put(value, key);
        }
        return needsOwner ? records.count(names.owner) : undefined;
      });
      if (owners?.result === 0) throw new RookeryError("store", "the browser has deleted this device's data; log in again", { reason: "storage_cleared" });
    },
    tabs: {
      lock: (lock) => ("locks" in navigator ? webLock : databaseLock)(`${name}.${lock}`),
      join(listener) {
        const channel = new BroadcastChannel(`${name}.tabs`);
        channel.onmessage = (event) => listener(event.data);
        return { post: (message) => channel.postMessage(message), leave: () => channel.close() };
      },
    },
  };
}

export function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error ?? new Error("the request failed"));
  });
}

function webLock(name: string): Promise<() => void> {
  return new Promise((granted, reject) => {
    navigator.locks.request(name, () => new Promise<void>((release) => granted(release))).catch(reject);
  });
}

/**
 * Locks on a page without https, which has no Web Locks. The holder is the tab that created
 * an empty database and keeps it open. Another tab's deletion waits until it is closed.
 */
async function databaseLock(name: string): Promise<() => void> {
  for (;;) {
    indexedDB.deleteDatabase(name);
    const request = indexedDB.open(name, 1);
    const outcome = { created: false };
    request.onupgradeneeded = () => (outcome.created = true);
    const db = await resultOf(request);
    if (outcome.created) return () => db.close();
    db.close();
  }
}
