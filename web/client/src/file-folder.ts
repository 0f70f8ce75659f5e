// The folder of a fileStore: it opens the log, replaces it by a shorter one, and converts the files of releases before 0.9.

import { readFileSync } from "node:fs";
import { open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { FileLog, magic, type Change } from "./file-log.js";

/** Earlier releases have a file for each record, and a durable write that is under way in a file of this name. */
const logName = "journal";
const recordFile = /^([\da-f]+)\.(record|long)$/;
/** A crash may have left a part of a write, whose text no deletion would find. */
const leftover = /^(journal|[\da-f]+\.(record|long))\.new$/;
const batchCharacters = 1 << 20;

/** Opens or creates the log of a folder that the caller has locked. */
export async function openLog(folder: string): Promise<FileLog> {
  const path = join(folder, logName);
  const names = await readdir(folder);
  for (const name of names) if (leftover.test(name)) await rm(join(folder, name));

  const start = names.includes(logName) ? await startOf(path) : undefined;
  if (start !== magic) {
    if (start !== undefined && !start.startsWith("[")) throw new Error("its journal is damaged, or a later release has written it");
    await writeSuccessor(folder, earlierRecords(folder, names));
    await adoptSuccessor(folder);
  }

  const log = await FileLog.open(path);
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
export async function closeLog(folder: string, log: FileLog): Promise<void> {
  const path = join(folder, logName);
  const isNeedless = log.live === 0 && (await log.isAt(path));
  await log.close();
  if (isNeedless) await rm(path);
}

/** Writes the current records to a new log beside the old log. Returns false if that fails, as on a full disk. */
export async function prepareCompaction(folder: string, log: FileLog): Promise<boolean> {
  if (!(await log.isAt(join(folder, logName)))) return false;
  return writeSuccessor(folder, log.records("")).then(() => true, () => false);
}

/** The former log must be closed, because Windows cannot replace an open file. */
export async function adoptSuccessor(folder: string): Promise<void> {
  await rename(join(folder, `${logName}.new`), join(folder, logName));
  await syncFolder(folder);
}

async function writeSuccessor(folder: string, records: Iterable<Change>): Promise<void> {
  const path = join(folder, `${logName}.new`);
  try {
    const log = await FileLog.create(path);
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
