// Keeps out the clients that the socket of lock.ts cannot reach, such as those of another machine.
//
// A client's lease is a folder, whose time the client renews. Another client removes a lease that is not renewed. The former
// holder may only have been suspended, so three rules keep its late writes from the store:
//
//   - The new holder goes on with a copy of the log, which it makes after the removal.
//   - A holder renews its lease after each sync. If that succeeds, any later copy has the synced write.
//   - A holder replaces or removes the log only by a rename from or to its lease, which fails once the lease is gone.

import { utimesSync } from "node:fs";
import { mkdir, open, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { RookeryError } from "./errors.js";
import { detachLog, isSystemError, type FileLease } from "./file-folder.js";
import { sleep } from "./timer.js";

const renewalMs = 2000;
/** A lease expires after this many looks without a renewal, so the machines' clocks need not agree. */
const [looks, lookMs] = [40, 250];

export function storeLocked(store: string): RookeryError {
  return new RookeryError("store", `another client is using the store ${store}; close it, or use another store`, { reason: "store_locked" });
}

/** Returns nothing if another client has come at the same time. `hasEnded` recognises the ids of clients that are known to be dead. */
export async function takeLease(store: string, id: string, hasEnded: (id: string) => boolean): Promise<FileLease | undefined> {
  const locks = join(store, "lock");
  const idsOf = async (suffix: string): Promise<string[]> => (await readdir(locks)).flatMap((name) => (name.endsWith(suffix) ? name.slice(0, -suffix.length) : []));

  await mkdir(locks, { recursive: true, mode: 0o700 });
  for (const other of await idsOf(".lease")) {
    // The note outlasts a crash before the copy.
    if (!hasEnded(other) && (await expires(store, join(locks, `${other}.lease`)))) await writeFile(join(locks, `${other}.expired`), "");
    for (const name of [`${other}.lease`, other]) await rm(join(locks, name), { recursive: true, force: true, maxRetries: 3 });
  }

  const lease = await createLease(store, join(locks, `${id}.lease`));
  let taken = false;
  try {
    if ((await idsOf(".lease")).some((other) => other !== id)) return undefined;
    const expired = await idsOf(".expired");
    if (expired.length > 0) await detachLog(lease);
    for (const other of expired) await rm(join(locks, `${other}.expired`), { force: true });
    taken = true;
    return lease;
  } finally {
    if (!taken) await lease.release();
  }
}

async function createLease(store: string, folder: string): Promise<FileLease> {
  await mkdir(folder, { mode: 0o700 });
  // The next write reports a failure.
  const renewals = setInterval(() => void utimes(folder, new Date(), new Date()).catch(() => undefined), renewalMs).unref();
  return {
    store,
    folder,
    renew() {
      try {
        utimesSync(folder, new Date(), new Date());
      } catch (cause) {
        if (!isSystemError(cause, "ENOENT", "ESTALE")) throw cause;
        throw new RookeryError("store", `another client has taken over the store ${store}, or the store was moved or deleted`, { cause, reason: "store_locked" });
      }
    },
    release() {
      clearInterval(renewals);
      return rm(folder, { recursive: true, force: true }).catch(() => undefined); // the next client removes what is left
    },
  };
}

/** Watches a lease. Returns false if it is released, and throws if it is renewed. */
async function expires(store: string, folder: string): Promise<boolean> {
  const first = await renewedAt(folder);
  for (let look = 0; look < looks; look++) {
    await sleep(lookMs);
    const latest = await renewedAt(folder);
    if (latest === undefined) return false;
    if (latest !== first) throw storeLocked(store);
  }
  return true;
}

/** NFS may answer `stat` from its cache, but asks the server at `open`. */
async function renewedAt(folder: string): Promise<number | undefined> {
  try {
    const file = await open(folder);
    return (await file.stat().finally(() => file.close())).mtimeMs;
  } catch (e) {
    if (!isSystemError(e, "ENOENT", "ESTALE")) throw e;
    return undefined;
  }
}
