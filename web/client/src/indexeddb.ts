import { RookeryError, storageReason } from "./errors.js";
import { newId } from "./ids.js";
import { lastingLease, leasingStores, type Lease } from "./lease.js";
import { get, keys as names, type Changes, type Store } from "./store.js";
import { tabLock } from "./tab-lock.js";

const table = "records";

/** The names that the results of `indexedDBStore` were given. */
export const namesOfStores = new WeakMap<Store, string>();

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
      await completionOf(tx);
      return result;
    } catch (cause) {
      throw new RookeryError("store", `IndexedDB failed: ${String(cause)}`, { cause, reason: storageReason(cause) });
    }
  }

  async function write(changes: Changes, durable: boolean): Promise<void> {
    // The browser may have deleted the database. What a client went on to store and ack there would be lost at the next login.
    const needsOwner = interrupted && !(names.owner in changes) && Object.values(changes).some((value) => value !== undefined);
    const owners = await transact("readwrite", durable, (records) => {
      apply(records, changes);
      return needsOwner ? records.count(names.owner) : undefined;
    });
    if (owners?.result === 0) throw cleared();
  }

  /** Writes only if a record passes the test, and reports whether it did. */
  async function writeIf(key: string, test: (value: unknown) => boolean, changes: Changes, durable: boolean): Promise<boolean> {
    const outcome = { passed: true };
    await transact("readwrite", durable, (records) => {
      const record = records.get(key);
      record.onsuccess = () => {
        outcome.passed = test(record.result);
        if (!outcome.passed) records.transaction.abort();
      };
      apply(records, changes);
    }).catch((e: unknown) => {
      if (outcome.passed) throw e;
    });
    return outcome.passed;
  }

  async function takeLease(lost: () => void, signal: AbortSignal): Promise<Lease> {
    const release = await tabLock(`${name}.connection`, lost, signal);
    if (signal.aborted) return lastingLease(store, release);

    const id = newId();
    const loggedIn = await writeIf(names.login, Boolean, { [names.lease]: id }, false).catch((e: unknown) => {
      release();
      throw e;
    });
    // After a logout the store stays empty, and the engine stops at its start.
    if (!loggedIn) return lastingLease(store, release);

    return {
      release,
      async write(changes, durable) {
        // The engine reports this error only if the lease is not lost, which means that its record is gone.
        if (!(await writeIf(names.lease, (holder) => holder === id, changes, durable))) throw cleared();
      },
      async isLost() {
        const holder = (await get(store, names.lease).catch(() => undefined)) ?? id;
        if (holder !== id) lost();
        return holder !== id;
      },
    };
  }

  const store: Store = {
    async list(prefix) {
      const [keys, values] = await transact("readonly", false, (records) => {
        const range = IDBKeyRange.bound(prefix, prefix + "\uffff");
        return [records.getAllKeys(range), records.getAll(range)] as const;
      });
      return keys.result.map((key, i) => [key as string, values.result[i] as string]);
    },
    write,
    tabs: {
      lock: (lock) => ("locks" in navigator ? webLock : databaseLock)(`${name}.${lock}`),
      join(listener) {
        const channel = new BroadcastChannel(`${name}.tabs`);
        channel.onmessage = (event) => listener(event.data);
        return { post: (message) => channel.postMessage(message), leave: () => channel.close() };
      },
    },
  };
  if (typeof navigator !== "undefined" && "locks" in navigator) leasingStores.set(store, takeLease);
  namesOfStores.set(store, name);
  return store;
}

/** Deletes a database's records, if it exists. A deletion of the database itself would wait for every tab that has it open. */
export async function emptyDatabase(name: string): Promise<void> {
  const request = indexedDB.open(name);
  request.onupgradeneeded = () => request.transaction?.abort();
  const db = await resultOf(request).catch((e: unknown) => {
    if (request.error?.name !== "AbortError") throw e;
  });
  if (!db) return;
  const tables = [...db.objectStoreNames];
  const tx = db.transaction(tables, "readwrite", { durability: "strict" });
  db.close(); // which lets the transaction finish
  for (const table of tables) tx.objectStore(table).clear();
  await completionOf(tx);
}

function completionOf(tx: IDBTransaction): Promise<unknown> {
  return new Promise((resolve, reject) => {
    tx.oncomplete = resolve;
    tx.onabort = () => reject(tx.error ?? new Error("the transaction was aborted"));
  });
}

function apply(records: IDBObjectStore, changes: Changes): void {
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) records.delete(key);
    else records.put(value, key);
  }
}

function cleared(): RookeryError {
  return new RookeryError("store", "the browser has deleted this device's data; log in again", { reason: "storage_cleared" });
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
