// Locks a directory, in Node, which has no flock. The holder listens on a socket, so the lock ends with its process.
// A process id would not do: in a container, the next process gets the same one.

import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RookeryError } from "./errors.js";
import { sleep } from "./timer.js";

/** With a socket's name, this fits the 103 bytes of macOS. The system would cut a longer path silently. */
const longestFolder = 94;
/** Two processes that come at once may both step back. */
const attempts = 4;

export type Unlock = () => Promise<void>;

/** Takes the lock of a directory, given by its real path, or throws if another client has it. */
export async function lock(directory: string): Promise<Unlock> {
  for (let attempt = 1; ; attempt++) {
    const unlock = await tryLock(directory);
    if (unlock) return unlock;
    if (attempt === attempts) {
      throw new RookeryError("store", `another client is using the store ${directory}; close it, or use another store`, { reason: "store_locked" });
    }
    await sleep(Math.random() * 100);
  }
}

async function tryLock(directory: string): Promise<Unlock | undefined> {
  const name = `rookery-${createHash("sha256").update(directory).digest("hex").slice(0, 24)}`;
  if (process.platform === "win32") return listen(`\\\\.\\pipe\\${name}`).catch((e: unknown) => rethrowUnless(e, "EADDRINUSE"));

  // Inside the store, the lock also holds against other containers.
  const [inside, outside] = [join(directory, "lock"), join(tmpdir(), name)];
  return tryLockIn(inside).catch((e: unknown) => {
    rethrowUnless(e, "ENOTSUP", "EOPNOTSUPP", "EPERM", "EINVAL"); // a file system without sockets
    return tryLockIn(outside);
  });
}

/** A folder whose path is too long for a socket is reached through a link, which is needed only while the lock is taken. */
async function tryLockIn(folder: string): Promise<Unlock | undefined> {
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
async function listenAlone(folder: string): Promise<Unlock | undefined> {
  const own = randomBytes(4).toString("hex");
  const unlock = await listen(join(folder, own));

  let alone = false;
  try {
    for (const other of await readdir(folder)) {
      if (other === own) continue;
      if (await isListening(join(folder, other))) return undefined;
      await rm(join(folder, other), { force: true });
    }
    alone = true;
    return unlock;
  } finally {
    if (!alone) await unlock();
  }
}

async function listen(path: string): Promise<Unlock> {
  const server = createServer((socket) => socket.destroy()).unref();
  // Without `exclusive`, the primary of a cluster would listen for its worker.
  await once(server.listen({ path, exclusive: true }), "listening");
  return async () => void (await once(server.close(), "close"));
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

function isSystemError(thrown: unknown, ...codes: string[]): boolean {
  return codes.includes((thrown as NodeJS.ErrnoException).code ?? "");
}

function rethrowUnless(thrown: unknown, ...codes: string[]): undefined {
  if (!isSystemError(thrown, ...codes)) throw thrown;
}
