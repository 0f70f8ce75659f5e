// The app's database, and the SDK's model on it.
import { signal } from "@preact/signals";
import { IndexedDBStorage, resultOf, type Model, type StoreName, type Writer, type Written } from "../../../client/src/internal";
import { scoped } from "../site";

/** This page found no history, and began one. */
export let createdHistory = false;
/** The browser has deleted the app's data under this page. Nothing may be stored, and so acked, from then on. */
export const dataCleared = signal(false);

export const storage = new IndexedDBStorage(scoped("rookery"), {
  created: () => (createdHistory = true),
  cleared: () => (dataCleared.value = true),
  outdated: () => location.reload(),
});

let current: Model | undefined;

export function model(): Model {
  if (!current) throw new Error("no user is logged in");
  return current;
}

export function setModel(opened: Model): void {
  current = opened;
}

/** Makes one request for which the model has no call. */
export async function request<T>(name: StoreName, make: (store: IDBObjectStore) => IDBRequest, mode?: IDBTransactionMode): Promise<T> {
  return resultOf(make((await storage.open()).transaction(name, mode).objectStore(name)) as IDBRequest<T>);
}

/** Asks for a new version of the history, on which every release of the app reloads. It keeps the old version, so that the server can be rolled back. */
export async function reloadOtherTabs(): Promise<void> {
  await new Promise((resolve) => {
    const opening = indexedDB.open(storage.name, Number.MAX_SAFE_INTEGER);
    opening.onupgradeneeded = () => opening.transaction?.abort();
    opening.onerror = (event) => {
      event.preventDefault();
      resolve(undefined);
    };
  });
}

/** Reports the conversations that any tab has changed. It returns a function that stops this. */
export function onChange(listener: (chats: Written) => void): () => void {
  return model().written.add(listener);
}

export function write<T>(work: (writer: Writer) => Promise<T>): Promise<T> {
  return model().write(work);
}
