// The element's device. All elements and tabs of one site share one for each user.
import { Client, RookeryError, version, type Credentials } from "@rookery/client";
import { mayInherit, newChat, readMessages, saveChat, storeNames, tablesOf } from "../../../client/src/internal";
import { storage } from "../history/database";
import { draftPrefix } from "../state/drafts";
import { lostDevice } from "../state/lostDevice";
import { erasePictures } from "../state/pictureCache";
import { accountPrefix, deletionsKey, eraseAccount, followClient, isUnlinked, store } from "../state/session";
import type { Host } from "./contract";

const tokenTimeoutMs = 30_000;

async function fetchCredentials(host: Host): Promise<Credentials> {
  const { element, user } = host;
  let answer: Partial<Credentials & { detail: unknown }> | undefined;
  try {
    const late = new Promise<never>((_, reject) => setTimeout(reject, tokenTimeoutMs, `no answer within ${tokenTimeoutMs / 1000} s`));
    host.linking = element.getToken?.({ user }); // the page's own promise, because a removed frame settles none
    answer = await Promise.race([host.linking, late]);
  } catch (error) {
    throw new RookeryError("token", `the function getToken failed: ${String(error)}`);
  }
  const { device, token, refreshToken, expiresAt, serverId, detail } = answer ?? {};
  if (!token && typeof detail === "string") throw new RookeryError("token", `the function getToken returned an error: ${detail}`);
  if (typeof device !== "number" || typeof token !== "string" || typeof refreshToken !== "string") {
    throw new RookeryError("token", "the function getToken must return the answer of POST /v1/server/users/{id}/devices, with user, device, token and refreshToken");
  }
  if (answer?.user !== user) throw new RookeryError("token", `the function getToken returned a device of ${answer?.user}, but the element's user is ${user}`);
  return { user, device, token, refreshToken, expiresAt, serverId };
}

/** Gives work the number of the store's device, if any. The lock keeps two elements from linking one each. */
async function withDevice<T>(work: (device?: number) => Promise<T>): Promise<T> {
  const release = await store.tabs?.lock("link");
  try {
    const record = (await store.list("login")).at(0);
    return await work(record && (JSON.parse(record[1]) as Credentials).device);
  } finally {
    release?.();
  }
}

/** An unlinked device may be a stolen one, so its history goes. Drafts and unsent messages have no other copy, and stay. */
async function eraseDelivered(): Promise<void> {
  await storage.transact(storeNames, async (tx) => {
    const tables = tablesOf(tx);
    const unsent = await readMessages(tx.objectStore("messages").index("state").getAll());
    const kept = await Promise.all(unsent.map(async (message) => ({ message, file: await tables.file(message.chat, message.id), chat: await tables.chat(message.chat) })));
    for (const name of storeNames) tx.objectStore(name).clear();
    for (const { message, file, chat } of kept) {
      tables.putMessage(message);
      if (file) tables.putFile(message.chat, message.id, file);
      await saveChat(tables, { ...newChat(message.chat), stranger: false, timers: chat?.timers ?? [] });
    }
  });
  await erasePictures();
  for (const area of [localStorage, sessionStorage]) {
    for (const key of Object.keys(area)) {
      if (key.startsWith(accountPrefix) && !key.startsWith(draftPrefix)) area.removeItem(key);
    }
  }
}

export function eraseIfUnlinked(): Promise<void> {
  return withDevice(async (device) => {
    if (!device) await eraseDelivered();
  });
}

/** Opens the stored device or links a new one, and says which. */
export async function openDevice(host: Host): Promise<"stored" | "new"> {
  const open = (credentials?: Credentials, replaceDevice?: number) => Client.open({ url: host.url, clientName: `rookery-element/${version}`, store, failover: false, encrypt: host.encrypt, reportLost: true, logger: false, credentials, replaceDevice });
  const linked = await withDevice(async (device) => {
    if (device && device !== lostDevice()) return undefined;
    const wasUnlinked = !device && !lostDevice();
    if (wasUnlinked) await eraseDelivered();
    const credentials = await fetchCredentials(host);
    // The drafts and unsent messages may be those of a deleted account of the same name.
    if (wasUnlinked && !(await mayInherit(host.url, store, credentials))) await eraseAccount();
    localStorage.setItem(deletionsKey, "yes");
    if (credentials.device === device) throw new RookeryError("token", "the function getToken returned a device that the server has lost; link a new one");
    return open(credentials, device).catch(async (error: unknown) => {
      if (!isUnlinked(error)) throw error;
      // The lost device's account has been deleted, so these credentials are those of the name's next owner.
      await eraseAccount();
      localStorage.setItem(deletionsKey, "yes");
      return open(credentials);
    });
  });
  host.linking = undefined;
  followClient(linked ?? (await open()));
  return linked ? "new" : "stored";
}
