import { invalid, RookeryError } from "../errors.js";
import { keyListers, keys, type Changes, type Store } from "../store.js";

/** What is used of a database of expo-sqlite. */
export interface SQLiteDatabase {
  readonly databasePath: string;
  execAsync(sql: string): Promise<void>;
  runAsync(sql: string, parameters: string[]): Promise<unknown>;
  getAllAsync<Row>(sql: string, parameters: string[]): Promise<Row[]>;
}

// On iOS, only `fullfsync` makes a sync reach the disk.
const setUp = `
  PRAGMA busy_timeout = 5000;
  PRAGMA journal_mode = WAL;
  PRAGMA fullfsync = ON;
  PRAGMA secure_delete = ON;
  CREATE TABLE IF NOT EXISTS rookery_records (key TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS rookery_lease (id INTEGER PRIMARY KEY, token TEXT NOT NULL)`;

// Each statement takes all its rows as one JSON parameter, because every call crosses to another thread.
const deleteKeys = "DELETE FROM rookery_records WHERE key IN (SELECT value FROM json_each(?))";
const putRows = "INSERT OR REPLACE INTO rookery_records SELECT json_extract(value, '$[0]'), json_extract(value, '$[1]') FROM json_each(?)";

/** These records have a message's content. Deleting a message for everyone replaces its record, and always deletes its file's. */
const contentKeys = [keys.outbox, keys.botTask, `${keys.chats}message/`, `${keys.chats}file/`];

/** Sorts after every character of a stored key. */
const lastCharacter = "\ud7ff";

/** iOS cuts a text at a zero, and UTF-8 has no half of a surrogate pair. Such characters are stored as % and four hexadecimal digits. */
function toStored(text: string): string {
  return text.replace(/[\0%\ud7ff-\uffff]/g, (char) => `%${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

function fromStored(text: string): string {
  return text.replace(/%([\da-f]{4})/g, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
}

/** What the stores of one database file share. expo-sqlite gives them one connection, which has one transaction at a time. */
interface Shared {
  /** On Android, expo-sqlite closes the connection as soon as any of its handles is garbage collected. */
  handles: Set<SQLiteDatabase>;
  lastCall: Promise<unknown>;
  claimed: boolean;
  /** The token that this process stored last. */
  lease?: string;
  /** The next client waits for one that is closing, and is not refused. */
  closing?: Promise<void>;
}

const sharedByPath = new Map<string, Shared>();

/**
 * A store in a SQLite database that nothing else uses. While a client has it open, the app's other clients are refused.
 * A client in another process takes the store over, and the earlier client stops at its next write.
 */
export function sqliteStore(db: SQLiteDatabase): Store {
  if (typeof (db as Partial<SQLiteDatabase> | undefined)?.databasePath !== "string") throw invalid("db: must be the result of await openDatabaseAsync, of expo-sqlite");
  const shared = sharedByPath.get(db.databasePath) ?? { handles: new Set(), lastCall: Promise.resolve(), claimed: false };
  sharedByPath.set(db.databasePath, shared);
  shared.handles.add(db);
  let isSetUp = false;

  function inTurn<T>(run: () => Promise<T>): Promise<T> {
    const result = shared.lastCall.then(async () => {
      try {
        if (!isSetUp) await db.execAsync(setUp).then(() => emptyLog(db)); // the app may have been killed after a deletion
        isSetUp = true;
        return await run();
      } catch (cause) {
        throw cause instanceof RookeryError ? cause : new RookeryError("store", `the store ${db.databasePath} failed: ${String(cause)}`, { cause, reason: reasonOf(cause) });
      }
    });
    shared.lastCall = result.catch(() => undefined);
    return result;
  }

  const store: Store = {
    async claim() {
      await shared.closing;
      if (shared.claimed) throw new RookeryError("store", `another client is using the store ${db.databasePath}; close it, or use another store`, { reason: "store_locked" });
      shared.claimed = true;
      const release = (): void => void (shared.claimed = false);
      await inTurn(async () => (shared.lease = await takeLease(db))).catch((e: unknown) => {
        release();
        throw e;
      });
      return (lastUse) => (shared.closing = lastUse.then(release, release));
    },
    list: (prefix) => inTurn(() => list(db, prefix)),
    write: (changes, durable) => inTurn(async () => write(db, (shared.lease ??= await takeLease(db)), changes, durable)),
  };
  keyListers.set(store, (prefix) => inTurn(async () => (await select(db, ["key"], prefix)).map(({ key }) => fromStored(key))));
  return store;
}

function reasonOf(cause: unknown): string {
  if (String(cause).includes("disk is full")) return "storage_full";
  return String(cause).includes("database is locked") ? "store_locked" : "";
}

/**
 * Each client stores a new token before it reads, and each write checks the token in its transaction.
 * SQLite's exclusive lock would not do, because iOS ends a suspended app that holds a lock on a shared file.
 */
async function takeLease(db: SQLiteDatabase): Promise<string> {
  const token = `${Date.now()} ${Math.random()}`; // it is no secret
  await db.runAsync("INSERT OR REPLACE INTO rookery_lease VALUES (1, ?)", [token]);
  return token;
}

function select<Column extends "key" | "value">(db: SQLiteDatabase, columns: Column[], prefix: string): Promise<Record<Column, string>[]> {
  const first = toStored(prefix);
  return db.getAllAsync(`SELECT ${columns.join()} FROM rookery_records WHERE key >= ? AND key < ?`, [first, first + lastCharacter]);
}

async function list(db: SQLiteDatabase, prefix: string): Promise<[string, string][]> {
  const rows = await select(db, ["key", "value"], prefix);
  return rows.map(({ key, value }): [string, string] => [fromStored(key), fromStored(value)]).sort(([a], [b]) => (a < b ? -1 : 1));
}

async function write(db: SQLiteDatabase, lease: string, changes: Changes, durable: boolean): Promise<void> {
  const deleted: string[] = [];
  const rows: [string, string][] = [];
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) deleted.push(toStored(key));
    else rows.push([toStored(key), toStored(value)]);
  }

  await db.execAsync(`PRAGMA synchronous = ${durable ? "FULL" : "NORMAL"}; BEGIN IMMEDIATE`);
  try {
    const [current] = await db.getAllAsync<{ token: string }>("SELECT token FROM rookery_lease", []);
    if (current?.token !== lease) throw new RookeryError("store", `another process has taken over the store ${db.databasePath}; open the client again`, { reason: "store_locked" });
    if (deleted.length > 0) await db.runAsync(deleteKeys, [JSON.stringify(deleted)]);
    if (rows.length > 0) await db.runAsync(putRows, [JSON.stringify(rows)]);
    await db.execAsync("COMMIT");
  } catch (e) {
    await db.execAsync("ROLLBACK").catch(() => undefined); // after some errors, SQLite has rolled back by itself
    throw e;
  }

  const mayBeLogout = durable && rows.length === 0;
  const deletesContent = deleted.some((key) => contentKeys.some((prefix) => key.startsWith(prefix)));
  if (mayBeLogout || deletesContent) await emptyLog(db);
}

/** The write-ahead log keeps what was deleted. The writes have succeeded even if this fails. */
async function emptyLog(db: SQLiteDatabase): Promise<void> {
  await db.execAsync("PRAGMA wal_checkpoint(TRUNCATE)").catch(() => undefined);
}
