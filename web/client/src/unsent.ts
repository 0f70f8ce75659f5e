// Finds what would be lost with a store, and gives it time to be sent.

import { problemOf, RookeryError } from "./errors.js";
import type { OutboxRecord } from "./outbox-record.js";
import { heldByChats, heldIds, type Unsent } from "./receivers.js";
import { keys, listKeys, type Store } from "./store.js";
import { sleep } from "./timer.js";
import type { ConnectionState, Outgoing } from "./types.js";

const pollInterval = 50;
/** A client that has been woken reconnects within this time, if its server is up. */
const reconnectTime = 1500;

interface Wakeable {
  state: ConnectionState;
  wake(): void;
}

export function unsentError(message: string): RookeryError {
  return new RookeryError("failed_precondition", message, { reason: "unsent" });
}

/** The outbox also has the results that no handler has taken yet. A refusal among them counts, because nobody knows of it. */
export async function unsentRecords(store: Store): Promise<OutboxRecord[]> {
  return (await store.list(keys.outbox)).map(([, value]) => JSON.parse(value) as OutboxRecord).filter(({ sent }) => !sent);
}

async function countUnsent(client: object, store: Store): Promise<Unsent> {
  // A message moves between the outbox and the chats in both directions, so the outbox is read twice.
  const before = await unsentRecords(store);
  const held = await (heldByChats.get(client)?.count() ?? countInClosedChats(store));
  const queued = Math.max(before.length, (await unsentRecords(store)).length);
  return { ...held, count: held.count + queued, moving: held.moving + queued };
}

async function countInClosedChats(store: Store): Promise<Unsent> {
  const hasChats = (await listKeys(store, keys.database)).length + (await listKeys(store, `${keys.chats}note/`)).length > 0;
  return hasChats ? (await import("./chats/storage/held.js")).countStored(store) : { count: 0, moving: 0, failed: 0 };
}

/** Polls until `isBusy` is false, the signal aborts, or the client cannot connect. */
export async function waitWhile(isBusy: () => Promise<boolean>, client: Wakeable, signal: AbortSignal): Promise<void> {
  const began = Date.now();
  if (client.state.status === "offline") client.wake();
  const isHopeless = (): boolean => client.state.status === "closed" || (client.state.status === "offline" && Date.now() - began > reconnectTime);
  while (!signal.aborted && !isHopeless() && (await isBusy())) await sleep(pollInterval, signal);
}

/** Sends what waits and saves the vault, with this time for each, and throws if something is left. */
export async function finishWork(client: Wakeable & { recovery: { flush(options: { signal: AbortSignal }): Promise<void> } }, store: Store, ms: number): Promise<void> {
  await waitWhile(async () => (await countUnsent(client, store)).moving > 0, client, AbortSignal.timeout(ms));
  const failure = await client.recovery.flush({ signal: AbortSignal.timeout(ms) }).then(() => undefined, problemOf);

  const { count, failed } = await countUnsent(client, store);
  if (count > 0) throw unsentError(`messages are not sent yet (${count}); try again, or log out with discard`);
  if (failed > 0) throw unsentError(`messages have failed in some chats (${failed}); retry or delete them, or log out with discard`);
  if (failure && (await hasUnsavedMessages(store))) throw unsentError(`messages are not in the vault yet (${failure.message}); try again, or log out with discard`);
}

/** The records of the pending list of client/internal/vault, under the prefix that `cipherKeys` gives. */
async function hasUnsavedMessages(store: Store): Promise<boolean> {
  return (await listKeys(store, keys.cipher)).some((key) => /^e2ee\/[^/]+\/\d+\/m\/vault\/pending\//.test(key));
}

/**
 * The longest time that `awaitEarlier` waits. The wait is limited so that a stuck message cannot keep an admin from
 * banning someone.
 */
const earlierWaitMs = 10_000;

/** Waits for the results of the messages that the user has sent to a conversation so far. */
export async function awaitEarlier(client: { readonly outbox: Outgoing[] }, to: string): Promise<void> {
  // Read the held messages first and the outbox last, so that a message that moves to the outbox in between is not
  // missed.
  const unsent = async (): Promise<string[]> => [
    ...((await heldIds.get(client)?.(to).catch(() => undefined)) ?? []),
    ...client.outbox.filter(({ conversation }) => conversation === to).map(({ id }) => id),
  ];
  const earlier = new Set(await unsent());
  const deadline = performance.now() + earlierWaitMs;
  while (earlier.size > 0 && performance.now() < deadline && (await unsent()).some((id) => earlier.has(id))) {
    await sleep(pollInterval);
  }
}
