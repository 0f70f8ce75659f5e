// Erases one user's data without the app, whose files may be out of reach. It is part of the loader.
// It goes by the prefix that `scoped` gives every name, so that an old loader also erases what a newer app has stored.
import type { Credentials } from "../../../client/src/index.js";

/** How long to wait for the deletion of a database that is already empty. */
const deletionWaitMs = 1000;

export function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error ?? new Error("the request failed"));
  });
}

export function completionOf(tx: IDBTransaction): Promise<unknown> {
  return new Promise((resolve, reject) => {
    tx.oncomplete = resolve;
    tx.onabort = () => reject(tx.error ?? new Error("the transaction was aborted"));
  });
}

export async function databasesOf(prefix: string): Promise<string[]> {
  return (await indexedDB.databases()).flatMap(({ name }) => (name?.startsWith(prefix) ? name : []));
}

export function eraseKeys(storage: Storage, prefix: string): void {
  for (const key of Object.keys(storage)) if (key.startsWith(prefix)) storage.removeItem(key);
}

function loginIn(record: unknown): Credentials | undefined {
  return typeof record === "string" ? (JSON.parse(record) as Credentials) : undefined;
}

/** Reads from the table `records`, if the database has that table. */
export async function readRecord(name: string, key: string): Promise<unknown> {
  const opening = indexedDB.open(name);
  opening.onupgradeneeded = () => opening.transaction?.abort(); // the database was deleted meanwhile
  const db = await resultOf(opening);
  const record = db.objectStoreNames.contains("records") ? db.transaction("records").objectStore("records").get(key) : undefined;
  db.close(); // which lets the transaction finish
  return record && resultOf<unknown>(record);
}

export async function findLogin(prefix: string): Promise<Credentials | undefined> {
  const names = await databasesOf(prefix);
  return (await Promise.all(names.map((name) => readRecord(name, "login").then(loginIn).catch(() => undefined)))).find(Boolean);
}

/** Returns the login, if this was the SDK's store and had one. */
async function emptyAndClose(db: IDBDatabase): Promise<Credentials | undefined> {
  const tables = [...db.objectStoreNames];
  const tx = tables.length > 0 ? db.transaction(tables, "readwrite", { durability: "strict" }) : undefined;
  db.close(); // which lets the transaction finish
  if (!tx) return undefined;
  const login = tables.includes("records") ? tx.objectStore("records").get("login") : undefined;
  for (const table of tables) tx.objectStore(table).clear();
  await completionOf(tx);
  return loginIn(login?.result);
}

/** A tab that keeps a database open delays its deletion, but cannot keep it from being emptied. */
export async function eraseDatabase(name: string): Promise<Credentials | undefined> {
  const emptied = resultOf(indexedDB.open(name)).then(emptyAndClose);
  const deleted = resultOf(indexedDB.deleteDatabase(name));
  const waited = emptied.then(() => new Promise((resolve) => setTimeout(resolve, deletionWaitMs)));
  await Promise.race([deleted, waited]);
  return emptied;
}

async function eraseCaches(prefix: string): Promise<void> {
  // A page without https has no caches, and a private window may refuse them.
  const names = "caches" in globalThis ? await caches.keys().catch(() => []) : [];
  for (const name of names) if (name.startsWith(prefix)) await caches.delete(name);
}

/** Erases all whose name has the prefix, and returns the login that was among it. */
export async function erase(prefix: string): Promise<Credentials | undefined> {
  for (const storage of [localStorage, sessionStorage]) eraseKeys(storage, prefix);
  const names = await databasesOf(prefix);
  const logins = await Promise.all(names.map(eraseDatabase));
  await eraseCaches(prefix);
  eraseKeys(localStorage, prefix); // another tab may have written before it stopped
  return logins.find(Boolean);
}

/** A browser writes localStorage late, so a crash can bring back the drafts of a user whose databases are erased. */
export async function eraseStrayKeys(server: string): Promise<void> {
  const keys = Object.keys(localStorage).filter((key) => key.startsWith(`${server} `)); // first, because a login makes its database before its keys
  const names = await databasesOf(server);
  for (const key of keys) {
    const prefix = /^\S+ \S+ /.exec(key)?.[0];
    if (prefix && !names.some((name) => name.startsWith(prefix))) localStorage.removeItem(key);
  }
}

/** Erases the tokens and messages, and unlinks the device, if the page closes before the signal. A closing page cannot await, so this reads now. */
export async function eraseOnExit(prefix: string, unlink: (login: Credentials) => void, signal: AbortSignal): Promise<void> {
  const names = await databasesOf(prefix);
  addEventListener("pagehide", () => {
    for (const name of names) indexedDB.deleteDatabase(name);
    for (const storage of [localStorage, sessionStorage]) eraseKeys(storage, prefix);
  }, { signal });

  const login = await findLogin(prefix);
  if (login) addEventListener("pagehide", () => unlink(login), { signal });
}
