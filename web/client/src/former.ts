// What a store keeps of a device that has ended, and which later device may inherit the kept data.

import { hasCode } from "./errors.js";
import { Http, jsonRequest } from "./http.js";
import { emptyDatabase } from "./indexeddb.js";
import { clear, get, isForSuccessor, keys, listKeys, type Store } from "./store.js";

export interface DeviceName {
  device: number;
  serverId?: string;
}

interface NewDevice extends DeviceName {
  user: string;
  token: string;
}

/** The record `former`. `reason` is that of the refusal which has ended the login. */
export interface Former extends DeviceName {
  reason?: string;
  /**
   * The device's last tokens, which are kept unless the device is known to be unlinked. The client uses them to ask the
   * server whether the device has been unlinked since. If so, the client erases the device's chats.
   */
  token?: string;
  refreshToken?: string;
}

export async function formerOf(store: Store): Promise<Former | undefined> {
  const text = await get(store, keys.former);
  return text === undefined ? undefined : (JSON.parse(text) as Former);
}

export function isSameServer(a: { serverId?: string }, b: { serverId?: string }): boolean {
  return !a.serverId || !b.serverId || a.serverId === b.serverId;
}

/** `foreign` is a device of another account: of another name, of another server, or of the name's earlier owner. */
export type Relation = "same" | "linked" | "ended" | "foreign";

/** Asks the server what the store's last device is to a new one. */
export async function relationOf(http: Http, store: Store, last: Former | undefined, next: NewDevice): Promise<Relation> {
  if ((await get(store, keys.owner)) !== next.user || (last && !isSameServer(last, next))) return "foreign";
  // The device may have lacked only a token. But a server that has gone back in time can give a number out again.
  if (last?.device === next.device) return [undefined, "device_lost", "device_unlinked"].includes(last.reason) ? "ended" : "same";

  const headers = { Authorization: `Bearer ${next.token}` };
  const { devices, firstDevice } = await http.send(jsonRequest<{ devices: DeviceName[]; firstDevice: number }>("GET", "/v1/devices", undefined, { headers }));
  // The numbers go on rising for a name's next owner. Release 0.8 did not note the last one, which is then only known to be lower.
  if ((last?.device ?? next.device - 1) < firstDevice) return "foreign";
  return devices.some(({ device }) => device === last?.device) ? "linked" : "ended";
}

/** For an app that keeps data beside a store which has no device. */
export async function mayInherit(url: string, store: Store, next: NewDevice): Promise<boolean> {
  return (await relationOf(new Http(url, false), store, await formerOf(store), next)) !== "foreign";
}

export function tokenPath({ serverId }: { serverId?: string }, reportLost: boolean): string {
  const query = [serverId && `serverId=${encodeURIComponent(serverId)}`, reportLost && "reportLost=true"].filter(Boolean).join("&");
  return query ? `/v1/tokens?${query}` : "/v1/tokens";
}

/**
 * Asks the server whether the store's previous device has been unlinked in the meantime. This applies if the device's
 * login ended with `device_lost`, or with a refusal from its token source. If there is no response, the next `open`
 * retries.
 */
export async function checkLostDevice(http: Http, store: Store): Promise<void> {
  const former = await formerOf(store);
  if (!former?.refreshToken) return;
  const { device, serverId, token, refreshToken } = former;
  const request = jsonRequest("POST", tokenPath(former, true), { refreshToken }, { headers: { Authorization: `Bearer ${token}` } });
  const reason = await http.send(request).then(() => undefined, (e: unknown) => hasCode(e, "unauthenticated") && e.reason);
  if (reason === "device_unlinked") await store.write({ [keys.former]: JSON.stringify({ device, serverId, reason } satisfies Former) }, true);
}

/** An unlinked device may be a stolen one, so its chats and keys go. Its outbox has no other copy, and waits for the account's next device. */
export async function eraseIfUnlinked(store: Store): Promise<void> {
  if ((await formerOf(store))?.reason !== "device_unlinked") return;
  await eraseDatabases(store);
  const erased = (await listKeys(store, "")).filter((key) => key.startsWith(keys.chats) || !isForSuccessor(key));
  if (erased.length > 0) await store.write(Object.fromEntries(erased.map((key) => [key, undefined])), true);
}

export async function eraseAll(store: Store): Promise<void> {
  await eraseDatabases(store);
  await clear(store);
}

async function eraseDatabases(store: Store): Promise<void> {
  const name = await get(store, keys.database);
  if (name !== undefined) for (const part of ["history", "notes"]) await emptyDatabase(`${name}-${part}`);
}
