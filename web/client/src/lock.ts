// Locks a directory, in Node, which has no flock. The holder listens on a socket, so the lock ends with its process.
// A process id would not do: in a container, the next process gets the same one.
// The holder also takes a lease, for the clients that cannot reach its socket.

import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { isSystemError, type FileLease } from "./file-folder.js";
import { storeLocked, takeLease } from "./file-lease.js";
import { sleep } from "./timer.js";

/** With a socket's name, this fits the 103 bytes of macOS. The system would cut a longer path silently. */
const longestFolder = 82;
/** Two processes that come at once may both step back. */
const attempts = 4;

/** A client's id begins with its scope, which all clients share that reach each other's sockets. */
const scopeLength = 12;

interface Listener {
  id: string;
  close: () => Promise<void>;
}

/** Takes the lock of a directory, given by its real path, or throws if another client has it. */
export async function lock(directory: string): Promise<FileLease> {
  for (let attempt = 1; ; attempt++) {
    const lease = await tryLock(directory);
    if (lease) return lease;
    if (attempt === attempts) throw storeLocked(directory);
    await sleep(Math.random() * 100);
  }
}

async function tryLock(directory: string): Promise<FileLease | undefined> {
  const listener = await tryListen(directory);
  if (!listener) return undefined;

  try {
    const lease = await takeLease(directory, listener.id, (other) => isSameScope(other, listener.id));
    if (lease) return { ...lease, release: () => lease.release().finally(listener.close) };
  } catch (e) {
    await listener.close();
    throw e;
  }
  await listener.close();
  return undefined;
}

async function tryListen(directory: string): Promise<Listener | undefined> {
  const name = `rookery-${createHash("sha256").update(directory).digest("hex").slice(0, 24)}`;
  if (process.platform === "win32") return listen(`\\\\.\\pipe\\${name}`, await newId(name)).catch((e: unknown) => rethrowUnless(e, "EADDRINUSE"));

  // Inside the store, the socket also reaches other containers.
  return tryListenIn(join(directory, "lock")).catch((e: unknown) => {
    rethrowUnless(e, "ENOTSUP", "EOPNOTSUPP", "EPERM", "EINVAL"); // a file system without sockets
    return tryListenIn(join(tmpdir(), name));
  });
}

/** A folder whose path is too long for a socket is reached through a link, which is needed only while the lock is taken. */
async function tryListenIn(folder: string): Promise<Listener | undefined> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if (Buffer.byteLength(folder) <= longestFolder) return listenAlone(folder);

  const links = await mkdtemp(join(Buffer.byteLength(tmpdir()) < longestFolder - 20 ? tmpdir() : "/tmp", "rookery-"));
  try {
    await symlink(folder, join(links, "l"));
    return await listenAlone(join(links, "l"));
  } finally {
    await rm(links, { recursive: true, force: true });
  }
}

/** Listens first, and then looks for others. Of two processes, the later one therefore always sees the earlier. */
async function listenAlone(folder: string): Promise<Listener | undefined> {
  const { dev, ino } = await stat(folder, { bigint: true });
  const own = await newId(`${dev} ${ino}`);
  const listener = await listen(join(folder, own), own);

  let alone = false;
  try {
    for (const other of await readdir(folder)) {
      if (other === own || other.includes(".")) continue; // the names of file-lease.ts have a dot
      if (await isListening(join(folder, other))) return undefined;
      // A socket of another scope refuses even while its client lives.
      if (isSameScope(other, own)) await rm(join(folder, other), { force: true });
    }
    alone = true;
    return listener;
  } finally {
    if (!alone) await listener.close();
  }
}

/** On Linux, the scope names the running kernel, which containers share whatever their hostnames are. */
async function newId(placeOfSocket: string): Promise<string> {
  const machine = await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(hostname);
  return createHash("sha256").update(`${machine} ${placeOfSocket}`).digest("hex").slice(0, scopeLength) + randomBytes(4).toString("hex");
}

function isSameScope(a: string, b: string): boolean {
  return a.slice(0, scopeLength) === b.slice(0, scopeLength);
}

async function listen(path: string, id: string): Promise<Listener> {
  const server = createServer((socket) => socket.destroy()).unref();
  // Without `exclusive`, the primary of a cluster would listen for its worker.
  await once(server.listen({ path, exclusive: true }), "listening");
  return { id, close: async () => void (await once(server.close(), "close")) };
}

/** A doubt counts as yes, such as the full backlog of a process that is suspended. */
async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (e) {
    return !isSystemError(e, "ECONNREFUSED", "ENOENT", "ENOTSOCK");
  } finally {
    socket.destroy();
  }
}

function rethrowUnless(thrown: unknown, ...codes: string[]): undefined {
  if (!isSystemError(thrown, ...codes)) throw thrown;
}
