// The entry point @rookery/client/node, which browsers do not load.

import { createHash } from "node:crypto";
import { mkdir, open, readdir, readFile, realpath, rename, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { RookeryError } from "./errors.js";
import { lock, type Unlock } from "./lock.js";
import { SortedKeys } from "./sorted.js";
import { keyListers, keys, listKeys, memoryStore, type Changes, type Store } from "./store.js";

/** The longest key, in bytes, whose hexadecimal form fits a file name. */
const longestKey = 120;
const filesAtOnce = 16;

/** The clients of this process that are closing, by their store's directory. The next client waits for one, and is not refused. */
const closing = new Map<string, Promise<void>>();

/**
 * A store in a directory, with one file per record. While a client has it open, all others are refused.
 * It stays that directory if the working directory or a symbolic link changes later.
 */
export function fileStore(path: string): Store {
  let directory = path && resolve(path);
  /** Holds a durable write of several records while they are written. A start completes that write. */
  let journal = "";
  let cache = memoryStore();
  /** The keys of the chats, whose values may be many and large, and are not in the cache. */
  let uncached = new SortedKeys();
  let loaded = false;
  /** Set while a client holds the lock. Otherwise each call takes it. */
  let claimed = false;
  let last: Promise<unknown> = Promise.resolve();

  async function locate(): Promise<void> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    directory = await realpath(directory);
    journal = join(directory, "journal");
  }

  async function load(): Promise<void> {
    cache = memoryStore();
    uncached = new SortedKeys();
    if ((await readdir(directory)).includes("journal")) await complete(JSON.parse(await readFile(journal, "utf8")) as Entry[]);
    for (const entry of await readdir(directory, { withFileTypes: true })) {
      const { name } = entry;
      // A crash has left this part of a write, whose text no deletion would find.
      if (entry.isFile() && /^(journal|[\da-f]+\.(record|long))\.new$/.test(name)) await rm(join(directory, name));
      const [, hex, type] = /^([\da-f]+)\.(record|long)$/.exec(name) ?? [];
      if (!hex) continue;
      const read = (): Promise<string> => readFile(join(directory, name), "utf8");
      const key = Buffer.from(hex, "hex").toString();
      if (type === "long") await remember(JSON.parse(await read()) as Changes);
      else if (key.startsWith(keys.chats)) uncached.add(key);
      else await remember({ [key]: await read() });
    }
    loaded = true;
  }

  async function remember(changes: Changes): Promise<void> {
    for (const [key, value] of Object.entries(changes)) {
      if (!key.startsWith(keys.chats)) await cache.write({ [key]: value }, false);
      else if (value === undefined) uncached.delete(key);
      else uncached.add(key);
    }
  }

  async function list(prefix: string): Promise<[string, string][]> {
    const records = await cache.list(prefix);
    const wanted = uncached.withPrefix(prefix);
    for (let i = 0; i < wanted.length; i += filesAtOnce) records.push(...(await Promise.all(wanted.slice(i, i + filesAtOnce).map(readRecord))));
    return records.sort(([a], [b]) => (a < b ? -1 : 1));
  }

  async function readRecord(key: string): Promise<[string, string]> {
    const text = await readFile(pathOf(key), "utf8");
    return [key, isLong(key) ? ((JSON.parse(text) as Changes)[key] ?? "") : text];
  }

  /** Hexadecimal names stay distinct on a file system that ignores case. */
  function pathOf(key: string): string {
    return join(directory, isLong(key) ? `${createHash("sha256").update(key).digest("hex")}.long` : `${Buffer.from(key).toString("hex")}.record`);
  }

  async function put([key, value]: Entry): Promise<void> {
    if (typeof value === "string") await replace(pathOf(key), isLong(key) ? JSON.stringify({ [key]: value }) : value);
    else await rm(pathOf(key), { force: true });
  }

  async function complete(entries: Entry[]): Promise<void> {
    for (let i = 0; i < entries.length; i += filesAtOnce) {
      const writes = entries.slice(i, i + filesAtOnce).map(put);
      await Promise.allSettled(writes); // none may still run after a failure
      await Promise.all(writes);
    }
    await syncDirectory();
    await rm(journal);
    await syncDirectory(); // a journal that came back would undo later writes
  }

  async function syncDirectory(): Promise<void> {
    if (process.platform !== "win32") await sync(directory);
  }

  function inTurn<T>(run: () => Promise<T>): Promise<T> {
    const result = last.then(run).catch((cause: unknown) => {
      throw cause instanceof RookeryError ? cause : new RookeryError("store", `the store ${directory} failed: ${String(cause)}`, { cause });
    });
    last = result.catch(() => undefined);
    return result;
  }

  function withRecords<T>(run: () => Promise<T>): Promise<T> {
    return inTurn(async () => {
      if (!claimed) await locate();
      const unlock = claimed ? undefined : await lock(directory);
      try {
        if (!loaded) await load();
        return await run();
      } finally {
        await unlock?.();
      }
    });
  }

  function release(unlock: Unlock): Promise<void> {
    return inTurn(async () => {
      claimed = loaded = false;
      await unlock();
      closing.delete(directory);
    });
  }

  const store: Store = {
    async claim() {
      await inTurn(locate);
      await closing.get(directory);
      const unlock = await inTurn(async () => {
        const unlock = await lock(directory);
        claimed = true;
        loaded = false; // another process may have written meanwhile
        return unlock;
      });
      return (lastUse) => {
        const released = lastUse.catch(() => undefined).then(() => release(unlock));
        closing.set(directory, released);
        return released;
      };
    },
    list: (prefix) => withRecords(() => list(prefix)),
    write: (changes, durable) =>
      withRecords(async () => {
        const entries = Object.entries(changes);
        if (durable && entries.length > 1) {
          await replace(journal, JSON.stringify(entries));
          loaded = false; // after a failure, the next call completes the write
          await syncDirectory();
          await complete(entries);
          loaded = true;
        } else {
          for (const entry of entries) await put(entry);
          if (durable) await syncDirectory();
        }
        await remember(changes);
      }),
  };
  keyListers.set(store, (prefix) => withRecords(async () => [...(await listKeys(cache, prefix)), ...uncached.withPrefix(prefix)]));
  return store;
}

function isLong(key: string): boolean {
  return Buffer.byteLength(key) > longestKey;
}

/** A change. JSON turns a deletion's `undefined` into `null`. */
type Entry = [key: string, value: string | null | undefined];

/** Always syncs the file, so that a power cut cannot leave an empty one. */
async function replace(path: string, text: string): Promise<void> {
  await sync(`${path}.new`, text);
  await rename(`${path}.new`, path);
}

/** Syncs a directory, or writes a file and syncs it. */
async function sync(path: string, text?: string): Promise<void> {
  const file = await open(path, text === undefined ? "r" : "w", 0o600);
  try {
    if (text !== undefined) await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}
