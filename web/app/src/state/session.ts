import { computed, signal } from "@preact/signals";
import { Client, indexedDBStore, RookeryError, type ConnectionState } from "@rookery/client";
import { followClock } from "../history/clock";
import { eraseHistory } from "../history/database";

/** Names the device that the local history belongs to. */
const ownerKey = "rookery.owner";
/** Starts the keys in localStorage and sessionStorage that are erased with the account. */
export const accountPrefix = "rookery.account.";
/** Holds, in sessionStorage, what the login page should say after a reload. */
export const noticeKey = "rookery.notice";
/** Holds how far the server's clock was ahead, for a start without a connection. */
const clockKey = `${accountPrefix}serverAhead`;

const store = indexedDBStore("rookery");
let current: Client | undefined;
let leaving = false;

export const connection = signal<ConnectionState>({ status: "connecting", synced: false });
export const online = computed(() => connection.value.status === "online");

export function client(): Client {
  if (!current) throw new Error("no user is logged in");
  return current;
}

export function me(): string {
  return client().user;
}

/** Call it before a step that would wait for the connection, and act long after the user has given up. */
export function requireConnection(): void {
  if (!online.peek()) throw new RookeryError("offline", "the client is not connected");
}

export interface Credentials {
  user: string;
  password: string;
  deviceName: string;
  replaceOldest: boolean;
}

/** Opens the stored device, or links a new one. */
export async function openSession(credentials?: Credentials): Promise<void> {
  const opened = await Client.open({ url: location.origin, store, failover: false, backlog: true, encrypt: true, ...credentials });
  const owner = `${opened.user}/${opened.device}`;
  if (localStorage.getItem(ownerKey) !== owner) {
    await eraseLocalData();
    localStorage.setItem(ownerKey, owner);
    // The history has no other copy, so the browser should not evict it when space is short.
    if (isSecureContext) void navigator.storage.persist();
  }
  current = opened;
  followClock(() => opened.serverAhead ?? Number(localStorage.getItem(clockKey)));
  opened.on("state", ({ state }) => followState(state));
  followState(opened.state);
}

function followState(state: ConnectionState): void {
  connection.value = state;
  if (state.status === "online" && !leaving) localStorage.setItem(clockKey, String(client().serverAhead ?? 0));
  // A suspension may be lifted, so it keeps the history. An unlinked device may be a lost one.
  if (state.status !== "closed" || state.error?.code !== "unauthenticated" || state.error.reason === "banned" || leaving) return;
  sessionStorage.setItem(noticeKey, "This device was logged out.");
  void forgetAccount();
}

// Another tab has logged in.
addEventListener("storage", (event) => {
  if (event.key === ownerKey && event.newValue && !current) location.reload();
});

async function eraseLocalData(): Promise<void> {
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage)) {
      if (key === ownerKey || key.startsWith(accountPrefix)) storage.removeItem(key);
    }
  }
  await eraseHistory();
}

/** Unlinks this device, and returns to the login. It rejects, and keeps everything, if the server cannot be told. */
export async function logout(): Promise<void> {
  leaving = true;
  try {
    await client().logout();
  } catch (error) {
    leaving = false;
    throw error;
  }
  await forgetAccount();
}

/** Erases the account from this browser, and returns to the login. */
export async function forgetAccount(): Promise<void> {
  leaving = true;
  await current?.close();
  // The client keeps its outbox when the device is unlinked from elsewhere.
  const records = await store.list("");
  await store.write(Object.fromEntries(records.map(([key]) => [key, undefined])), true);
  await eraseLocalData();
  history.replaceState(null, "", location.pathname);
  location.reload();
}
