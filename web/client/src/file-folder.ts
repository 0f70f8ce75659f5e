// The folder of a fileStore: it opens the log, replaces it by a shorter one, and converts the files of releases before 0.9.

import { constants, readFileSync } from "node:fs";
import { copyFile, open, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { FileLog, magic, type Change } from "./file-log.js";

/** Earlier releases have a file for each record, and a durable write that is under way in a file of this name. */
const logName = "journal";
const recordFile = /^([\da-f]+)\.(record|long)$/;
/** A crash may have left a part of a write, whose text no deletion would find. */
const leftover = /^(journal|[\da-f]+\.(record|long))\.new$/;
const batchCharacters = 1 << 20;

/** The right to use a store; see file-lease.ts. */
export interface FileLease {
  /** The store's directory. */
  readonly store: string;
  /** The lease's own folder. */
  readonly folder: string;
  /** Throws if the lease is lost. */
  readonly renew: () => void;
  readonly release: () => Promise<void>;
}

/** Opens or creates the log of a folder that the caller has locked. */
export async function openLog(lease: FileLease): Promise<FileLog> {
  const folder = lease.store;
  const path = join(folder, logName);
  const names = await readdir(folder);
  for (const name of names) if (leftover.test(name)) await rm(join(folder, name));

  const start = names.includes(logName) ? await startOf(path) : undefined;
  if (start !== magic) {
    if (start !== undefined && !start.startsWith("[")) throw new Error("its journal is damaged, or a later release has written it");
    await writeSuccessor(lease, earlierRecords(folder, names));
    await adoptSuccessor(lease);
  }
  // A hard link in another folder has another lock.
  if ((await stat(path)).nlink > 1) await detachLog(lease);

  const log = await FileLog.open(path, lease.renew);
  try {
    const converted = names.filter((name) => recordFile.test(name));
    for (const name of converted) await rm(join(folder, name));
    if (converted.length > 0) await syncFolder(folder);
    return log;
  } catch (error) {
    await log.close();
    throw error;
  }
}

/** An empty store leaves no file. */
export async function closeLog(lease: FileLease, log: FileLog): Promise<void> {
  await log.close();
  if (log.live > 0) return;
  await rename(join(lease.store, logName), join(lease.folder, "empty"));
  await rm(join(lease.folder, "empty"));
}

/** Replaces the log by a copy, which neither a former holder nor a hard link can reach. */
export async function detachLog(lease: FileLease): Promise<void> {
  if (!(await readdir(lease.store)).includes(logName)) return;
  await copyFile(join(lease.store, logName), successorOf(lease), constants.COPYFILE_FICLONE);
  const copy = await open(successorOf(lease), "r+");
  await copy.sync().finally(() => copy.close());
  await adoptSuccessor(lease);
}

/** Writes the current records to a new log. Returns false if that fails, as on a full disk. */
export function prepareCompaction(lease: FileLease, log: FileLog): Promise<boolean> {
  return writeSuccessor(lease, log.records("")).then(() => true, () => false);
}

/** The former log must be closed, because Windows cannot replace an open file. */
export async function adoptSuccessor(lease: FileLease): Promise<void> {
  await rename(successorOf(lease), join(lease.store, logName));
  await syncFolder(lease.store);
}

function successorOf(lease: FileLease): string {
  return join(lease.folder, logName);
}

async function writeSuccessor(lease: FileLease, records: Iterable<Change>): Promise<void> {
  const path = successorOf(lease);
  try {
    const log = await FileLog.create(path, lease.renew);
    await fill(log, records).finally(() => log.close());
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

/** Each sync lets the rest of the program run. */
async function fill(log: FileLog, records: Iterable<Change>): Promise<void> {
  const batch = new Map<string, string | undefined>();
  let characters = 0;
  for (const [key, value] of records) {
    batch.set(key, value);
    characters += key.length + (value?.length ?? 0);
    if (characters < batchCharacters) continue;
    log.append([...batch]);
    await log.sync();
    batch.clear();
    characters = 0;
  }
  log.append([...batch]);
  await log.sync();
}

/** A file's name is its key in hexadecimal, or the hash of a long key. In the journal, `null` deletes. */
function* earlierRecords(folder: string, names: string[]): Generator<Change> {
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  for (const name of names) {
    const [, hex, type] = recordFile.exec(name) ?? [];
    if (type === "long") yield* Object.entries(JSON.parse(read(name)) as Record<string, string>);
    else if (hex) yield [Buffer.from(hex, "hex").toString(), read(name)];
  }
  if (!names.includes(logName)) return;
  for (const [key, value] of JSON.parse(read(logName)) as [string, string | null][]) yield [key, value ?? undefined];
}

async function startOf(path: string): Promise<string> {
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(magic.length), 0, magic.length, 0).finally(() => file.close());
  return buffer.toString();
}

async function syncFolder(folder: string): Promise<void> {
  if (process.platform === "win32") return;
  const file = await open(folder);
  await file.sync().finally(() => file.close());
}

export function isSystemError(thrown: unknown, ...codes: string[]): boolean {
  return codes.includes((thrown as NodeJS.ErrnoException).code ?? "");
}
