// The entry point @rookery/client/node, which browsers do not load.

import { mkdir, realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { RookeryError } from "./errors.js";
import { adoptSuccessor, closeLog, openLog, prepareCompaction, type FileLease } from "./file-folder.js";
import type { FileLog } from "./file-log.js";
import { lock } from "./lock.js";
import { keyListers, type Store } from "./store.js";

/** A write that is not durable reaches the disk after this time, and what it has deleted then leaves the file. */
const settleMs = 1000;
/** The log is compacted when it has twice the size of its records, and this many bytes more. */
const spareBytes = 4 << 20;

/** The clients of this process that are closing, by their store's directory. The next client waits for one, and is not refused. */
const closing = new Map<string, Promise<void>>();

/** Writes that wait for their turn together, and share one sync. */
interface Writes {
  changes: Map<string, string | undefined>;
  durable: boolean;
  done: Promise<void>;
}

/**
 * A store in a directory. While a client has it open, all others are refused.
 * It stays that directory if the working directory or a symbolic link changes later.
 */
export function fileStore(path: string): Store {
  let directory = path && resolve(path);
  /** Open only while the lock is held. */
  let log: FileLog | undefined;
  /** Set while a client holds the lock. Otherwise each call takes it. */
  let claimed: FileLease | undefined;
  let last: Promise<unknown> = Promise.resolve();
  /** Set while the last call is a write that has not begun. */
  let waiting: Writes | undefined;
  let settling: NodeJS.Timeout | undefined;
  /** After a compaction has failed, the next waits until the log has this size. */
  let retrySize = 0;

  async function locate(): Promise<void> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    directory = await realpath(directory);
  }

  function inTurn<T>(run: () => Promise<T>): Promise<T> {
    waiting = undefined;
    const result = last.then(run).catch((cause: unknown) => {
      throw cause instanceof RookeryError ? cause : new RookeryError("store", `the store ${directory} failed: ${String(cause)}`, { cause });
    });
    last = result.catch(() => undefined);
    return result;
  }

  function withLog<T>(run: (log: FileLog, lease: FileLease) => T | Promise<T>): Promise<T> {
    return inTurn(async () => {
      if (!claimed) await locate();
      const lease = claimed ?? (await lock(directory));
      try {
        log ??= await openLog(lease);
        return await run(log, lease);
      } finally {
        if (!claimed) await close(lease).finally(lease.release);
      }
    });
  }

  async function close(lease: FileLease): Promise<void> {
    const open = log;
    clearTimeout(settling);
    log = settling = undefined;
    if (open) await closeLog(lease, open);
  }

  function queueWrites(): Writes {
    const done = withLog(async (log, lease) => {
      if (waiting === writes) waiting = undefined;
      lease.renew();
      log.append([...writes.changes]);
      if (writes.durable) await log.sync();
      settling ??= setTimeout(settle, settleMs).unref();
      if (log.size > Math.max(2 * log.live + spareBytes, retrySize)) await compact(lease, log);
    });
    // The log may have failed to open.
    done.catch(() => waiting === writes && (waiting = undefined));
    const writes: Writes = { changes: new Map(), durable: false, done };
    return writes;
  }

  /** If the sync fails, the next write reports that. */
  function settle(): void {
    settling = undefined;
    inTurn(async () => log?.settle()).catch(() => undefined);
  }

  async function compact(lease: FileLease, full: FileLog): Promise<void> {
    retrySize = full.size + spareBytes;
    if (!(await prepareCompaction(lease, full))) return;
    await close(lease);
    await adoptSuccessor(lease);
    retrySize = 0;
  }

  function release(lease: FileLease): Promise<void> {
    return inTurn(async () => {
      claimed = undefined;
      await close(lease).catch(() => undefined); // every durable write is on disk, and the next start settles the log
      await lease.release();
      closing.delete(directory);
    });
  }

  const store: Store = {
    async claim() {
      await inTurn(locate);
      await closing.get(directory);
      const lease = await inTurn(async () => (claimed = await lock(directory)));
      return (lastUse) => {
        const released = lastUse.catch(() => undefined).then(() => release(lease));
        closing.set(directory, released);
        return released;
      };
    },
    list: (prefix) => withLog((log) => [...log.records(prefix)]),
    write(changes, durable) {
      const writes = waiting ?? queueWrites();
      waiting = writes;
      for (const [key, value] of Object.entries(changes)) writes.changes.set(key, value);
      writes.durable ||= durable;
      return writes.done;
    },
  };
  keyListers.set(store, (prefix) => withLog((log) => log.keys(prefix)));
  return store;
}
