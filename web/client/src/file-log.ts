// The file of a fileStore. Each write is appended as one batch, so it needs at most one sync. Once a batch is on
// disk, the records that it has replaced or deleted are overwritten with zeros, so that their text leaves the file.
//
//   file:   `magic`, the settled length (6 bytes), batches
//   batch:  the index's checksum, the index, the new records
//   index:  the number of new records, the number of ended ones, each new one's size and checksum, each ended one's offset (6 bytes)
//   record: the key's size, the key, the value
//
// Other numbers have 4 bytes, and all are little-endian. Checksums are CRC-32. The batches within the settled length are
// on disk with their zeros, so a fault among them is damage. A later fault is a write that a crash has interrupted.

import { fdatasyncSync, fstatSync, ftruncateSync, readSync, writeSync } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { SortedKeys } from "./sorted.js";

/** Releases before 0.9 read a file of this name as JSON, so they fail, and their error quotes these first words. */
export const magic = "Needs 0.9 or later of Rookery's SDK.\n";
const firstBatch = magic.length + 6;
const batchHead = 12;
const zeros = Buffer.alloc(64 << 10);

/**
 * Small syncs block the program until they have taken this long together. For each such span, one sync then runs on another
 * thread. With every sync on another thread, a bot's burst cost twice the CPU.
 */
const blockingMs = 50;
const smallSyncBytes = 64 << 10;

/** A value of `undefined` deletes its key. */
export type Change = [key: string, value: string | undefined];

interface Place {
  at: number;
  size: number;
  checksum: number;
}

interface Batch {
  at: number;
  end: number;
  added: Place[];
  ended: number[];
}

type Read = (at: number, size: number) => Buffer;

/** It keeps only the keys in memory. One call must end before the next begins. */
export class FileLog {
  size = firstBatch;
  /** How many bytes the current records have. */
  live = 0;
  readonly #file: FileHandle;
  /** Throws if another client has taken over the store. */
  readonly #renewLease: () => void;
  readonly #places = new Map<string, Place>();
  readonly #keys = new SortedKeys();
  /** The records that become zeros after the next sync. */
  #ended: Place[] = [];
  #settled = firstBatch;
  #synced = 0;
  #blockedMs = 0;
  /** After a failed sync, the system may have dropped what was written. */
  #failure?: Error;

  private constructor(file: FileHandle, renewLease: () => void) {
    this.#file = file;
    this.#renewLease = renewLease;
  }

  static async create(path: string, renewLease: () => void): Promise<FileLog> {
    return FileLog.#start(await open(path, "w+", 0o600), renewLease, (log) => log.#write(Buffer.concat([Buffer.from(magic), offsetBytes(firstBatch)]), 0));
  }

  static async open(path: string, renewLease: () => void): Promise<FileLog> {
    return FileLog.#start(await open(path, "r+"), renewLease, (log) => log.#recover());
  }

  static async #start(file: FileHandle, renewLease: () => void, prepare: (log: FileLog) => unknown): Promise<FileLog> {
    const log = new FileLog(file, renewLease);
    try {
      renewLease(); // after a takeover, the path leads to the new holder's file
      await prepare(log);
      return log;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async #recover(): Promise<void> {
    const length = fstatSync(this.#file.fd).size;
    const read = readerOf(this.#file, zeros.length);
    if (length < firstBatch) throw damaged(length);
    this.#settled = read(magic.length, 6).readUIntLE(0, 6);

    let batches = readBatches(read, length);
    let found = replay(batches, this.#settled);
    // Without a torn batch, the records that it has ended count again, and may be torn too.
    for (;;) {
      const torn = found.current.find((place) => place.at >= this.#settled && crc32(read(place.at, place.size)) !== place.checksum);
      if (!torn) break;
      batches = batches.filter(({ end }) => end <= torn.at);
      found = replay(batches, this.#settled);
    }
    this.size = batches.at(-1)?.end ?? firstBatch;
    if (this.size < this.#settled) throw damaged(this.size);

    for (const place of found.current) {
      const keySize = read(place.at, 4).readUInt32LE();
      if (keySize > place.size - 4) throw damaged(place.at);
      this.#places.set(read(place.at + 4, keySize).toString(), place);
      this.live += place.size;
    }
    for (const key of [...this.#places.keys()].sort()) this.#keys.add(key);
    this.#ended = found.ended;
    if (length > this.size) await this.#file.truncate(this.size).then(() => this.sync());
    await this.settle();
  }

  keys(prefix: string): string[] {
    return this.#keys.withPrefix(prefix);
  }

  *records(prefix: string): Generator<[key: string, value: string]> {
    const read = readerOf(this.#file, 0);
    for (const key of this.keys(prefix)) {
      const { at, size, checksum } = this.#places.get(key) as Place;
      const record = read(at, size);
      if (crc32(record) !== checksum) throw damaged(at);
      yield [key, record.toString("utf8", 4 + record.readUInt32LE())];
    }
  }

  /** Each key may occur once. A failure changes nothing. */
  append(changes: Change[]): void {
    if (this.#failure) throw this.#failure;
    const ended = changes.flatMap(([key]) => this.#places.get(key) ?? []);
    const added = changes.filter((change): change is [string, string] => change[1] !== undefined);
    if (added.length + ended.length === 0) return;

    const { bytes, places } = encodeBatch(this.size, added, ended);
    try {
      this.#write(bytes, this.size);
    } catch (error) {
      ftruncateSync(this.#file.fd, this.size);
      throw error;
    }
    this.size += bytes.length;

    for (const place of ended) {
      this.#ended.push(place);
      this.live -= place.size;
    }
    for (const [key, value] of changes) if (value === undefined && this.#places.delete(key)) this.#keys.delete(key);
    for (const [key, place] of places) {
      this.#places.set(key, place);
      this.#keys.add(key);
      this.live += place.size;
    }
  }

  /** Puts the batches on disk, and then overwrites the records that they have ended. */
  async sync(): Promise<void> {
    if (this.#failure) throw this.#failure;
    const [start, blocks] = [performance.now(), this.#blockedMs < blockingMs && this.size - this.#synced < smallSyncBytes];
    try {
      if (blocks) fdatasyncSync(this.#file.fd);
      else await this.#file.datasync();
      this.#renewLease(); // before the zeros, because a new holder's copy may lack the batches
    } catch (error) {
      throw (this.#failure = error as Error);
    }
    this.#blockedMs = blocks ? this.#blockedMs + performance.now() - start : Math.max(this.#blockedMs - blockingMs, 0);
    this.#synced = this.size;

    for (const { at, size } of this.#ended) {
      for (let done = 0; done < size; done += zeros.length) this.#write(zeros.subarray(0, size - done), at + done);
    }
    this.#ended = [];
  }

  /** Syncs the zeros that overwrite ended records, and marks the log as settled up to its present size. */
  async settle(): Promise<void> {
    if (this.#settled === this.size) return;
    if (this.#ended.length > 0) await this.sync();
    await this.sync();
    this.#write(offsetBytes(this.size), magic.length);
    this.#settled = this.size;
  }

  async close(): Promise<void> {
    await this.settle().finally(() => this.#file.close());
  }

  #write(bytes: Buffer, at: number): void {
    for (let done = 0; done < bytes.length; ) done += writeSync(this.#file.fd, bytes, done, bytes.length - done, at + done);
  }
}

function damaged(at: number): Error {
  return new Error(`its journal is damaged at byte ${at}`);
}

function offsetBytes(offset: number): Buffer {
  const bytes = Buffer.alloc(6);
  bytes.writeUIntLE(offset, 0, 6);
  return bytes;
}

/** The result reads at least `ahead` bytes at once, and returns fewer than asked at the file's end. */
function readerOf(file: FileHandle, ahead: number): Read {
  let [start, window] = [0, Buffer.alloc(0)];
  return (at, size) => {
    if (at < start || at + size > start + window.length) {
      const bytes = Buffer.allocUnsafe(Math.max(size, ahead));
      [start, window] = [at, bytes.subarray(0, readSync(file.fd, bytes, 0, bytes.length, at))];
    }
    return window.subarray(at - start, at - start + size);
  };
}

function encodeBatch(start: number, added: [string, string][], ended: Place[]): { bytes: Buffer; places: [string, Place][] } {
  const indexEnd = batchHead + 8 * added.length + 6 * ended.length;
  const bytes = Buffer.allocUnsafe(added.reduce((sum, [key, value]) => sum + 4 + Buffer.byteLength(key) + Buffer.byteLength(value), indexEnd));
  let inIndex = bytes.writeUInt32LE(ended.length, bytes.writeUInt32LE(added.length, 4));
  let at = indexEnd;

  const places = added.map(([key, value]): [string, Place] => {
    const keySize = bytes.write(key, at + 4);
    bytes.writeUInt32LE(keySize, at);
    const size = 4 + keySize + bytes.write(value, at + 4 + keySize);
    const place = { at: start + at, size, checksum: crc32(bytes.subarray(at, at + size)) };
    inIndex = bytes.writeUInt32LE(place.checksum, bytes.writeUInt32LE(size, inIndex));
    at += size;
    return [key, place];
  });
  for (const place of ended) inIndex = bytes.writeUIntLE(place.at, inIndex, 6);
  bytes.writeUInt32LE(crc32(bytes.subarray(4, indexEnd)));
  return { bytes, places };
}

/** Returns the batches before the first whose index is not whole, or that the file's end has cut off. */
function readBatches(read: Read, length: number): Batch[] {
  const batches: Batch[] = [];
  for (let at = firstBatch; at + batchHead <= length; ) {
    const head = read(at, batchHead);
    const addedEnd = batchHead + 8 * head.readUInt32LE(4);
    const indexEnd = addedEnd + 6 * head.readUInt32LE(8);
    if (at + indexEnd > length) break;
    const index = read(at, indexEnd);
    if (crc32(index.subarray(4)) !== index.readUInt32LE()) break;

    const batch: Batch = { at, end: at + indexEnd, added: [], ended: [] };
    for (let i = batchHead; i < addedEnd; i += 8) {
      const size = index.readUInt32LE(i);
      batch.added.push({ at: batch.end, size, checksum: index.readUInt32LE(i + 4) });
      batch.end += size;
    }
    for (let i = addedEnd; i < indexEnd; i += 6) batch.ended.push(index.readUIntLE(i, 6));
    if (batch.end > length) break;
    batches.push(batch);
    at = batch.end;
  }
  return batches;
}

/** Returns the current records in the file's order, and the ended ones that may not be zeros yet. */
function replay(batches: Batch[], settled: number): { current: Place[]; ended: Place[] } {
  const current = new Map<number, Place>();
  const ended: Place[] = [];
  for (const batch of batches) {
    for (const at of batch.ended) {
      const place = current.get(at);
      if (place && batch.at >= settled) ended.push(place);
      current.delete(at);
    }
    for (const place of batch.added) current.set(place.at, place);
  }
  return { current: [...current.values()], ended };
}
