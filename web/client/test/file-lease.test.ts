// Clients of one fileStore that cannot reach each other's sockets: on two machines, in two containers, and through a hard link.

import assert from "node:assert/strict";
import fs from "node:fs";
import { link, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import os from "node:os";
import { basename, dirname, join } from "node:path";
import { after, mock, test, type TestContext } from "node:test";
import { FileLog } from "../src/file-log.js";
import { fileStore } from "../src/node.js";
import type { Store } from "../src/store.js";

const root = fs.realpathSync(await mkdtemp(join(os.tmpdir(), "rookery-lease-")));
after(() => rm(root, { recursive: true, force: true }));

const locked = { code: "store", reason: "store_locked" };
const recordsOf = async (path: string) => Object.fromEntries(await fileStore(path).list(""));

/** Where the next client opens. Tests change this. */
const place = { kernel: "first", hostname: "first", hasSockets: true };
/** The kernels on which the sockets listen, by name. */
const kernels = new Map<string, string>();

const { readFile } = fs.promises;
const { connect } = net;
const { listen } = net.Server.prototype;
mock.method(fs.promises, "readFile", (path: string, encoding: "utf8") => (String(path).endsWith("boot_id") ? Promise.resolve(place.kernel) : readFile(path, encoding)));
// A renewal is synchronous here, so that a busy machine cannot delay it beyond the lease.
mock.method(fs.promises, "utimes", (folder: string, time: Date) => Promise.resolve(fs.utimesSync(folder, time, time)));
mock.method(os, "hostname", () => place.hostname);
mock.method(net, "connect", (path: string) => connect(kernels.get(basename(path)) === place.kernel ? path : join(root, "no socket")));
mock.method(net.Server.prototype, "listen", function (this: net.Server, options: { path: string }) {
  if (!place.hasSockets && basename(fs.realpathSync(dirname(options.path))) === "lock") throw Object.assign(new Error("no sockets"), { code: "EPERM" });
  kernels.set(basename(options.path), place.kernel);
  return listen.call(this, options as never);
});
syncBuiltinESMExports();

/** Returns a new store's path. Time stands still from here on, except in `meanwhile`. */
async function begin(t: TestContext, hasSockets = true): Promise<string> {
  Object.assign(place, { kernel: "first", hostname: "first", hasSockets });
  process.env.TMPDIR = await mkdtemp(join(root, "t"));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  return mkdtemp(join(root, "s"));
}

/** Ends each wait of the work at once. No lease is renewed meanwhile, unless `step` does that. */
async function meanwhile<T>(t: TestContext, work: Promise<T>, step?: () => unknown): Promise<T> {
  const state = { ended: false };
  void Promise.allSettled([work]).then(() => (state.ended = true));
  while (!state.ended) {
    await step?.();
    await new Promise(setImmediate);
    t.mock.timers.tick(250);
  }
  return work;
}

/** The client renews its lease only when the test calls `renew`, and at its writes. */
async function open(t: TestContext, path: string): Promise<Store & { renew(): void; close(): Promise<void> }> {
  let renew = (): void => undefined;
  const intervals = t.mock.method(globalThis, "setInterval", (run: () => void) => ((renew = run), { unref: () => undefined }));
  const store = fileStore(path);
  const release = await store.claim?.().finally(() => intervals.mock.restore());
  let closed: Promise<void> | undefined;
  const close = async () => (closed ??= release?.(Promise.resolve()));
  t.after(close);
  return { ...store, renew, close };
}

const moves: [string, boolean, () => Promise<unknown>][] = [
  ["machine", true, () => Promise.resolve((place.kernel = "second"))],
  ["container without sockets", false, async () => (process.env.TMPDIR = await mkdtemp(join(root, "t")))],
];

for (const [other, hasSockets, move] of moves) {
  test(`a client in another ${other} is refused while the holder lives`, async (t) => {
    const path = await begin(t, hasSockets);
    const [home, holder] = [process.env.TMPDIR, await open(t, path)];
    await move();
    await assert.rejects(meanwhile(t, open(t, path), holder.renew), locked);

    // The refused client has left the holder's socket alone.
    [place.kernel, process.env.TMPDIR] = ["first", home];
    await assert.rejects(meanwhile(t, open(t, path)), locked);
    await holder.write({ a: "1" }, true);
  });

  test(`a client in another ${other} takes over from a silent holder, which then writes nothing`, async (t) => {
    const path = await begin(t, hasSockets);
    const holder = await open(t, path);
    await holder.write({ a: "first", b: "first" }, true);
    await move();
    const next = await meanwhile(t, open(t, path));
    await next.write({ a: "second" }, true);

    for (const durable of [true, false]) await assert.rejects(holder.write({ b: "late" }, durable), locked);
    await holder.close();
    await next.close();
    assert.deepEqual(await recordsOf(path), { a: "second", b: "first" });
    assert.deepEqual(await readdir(join(path, "lock")), []);
  });
}

const large = "x".repeat(5 << 20);
const suspensions: [string, "sync" | "close", Record<string, string | undefined>][] = [
  ["before a sync", "sync", { a: "late" }],
  ["before a compaction's rename", "close", { large: undefined }],
  ["before it removes its empty log", "close", { a: undefined, large: undefined }],
];

for (const [when, method, changes] of suspensions) {
  test(`a holder that is suspended ${when} fails, and leaves the new holder's records alone`, async (t) => {
    const path = await begin(t);
    const holder = await open(t, path);
    await holder.write({ a: "first", large }, true);

    const original = FileLog.prototype[method];
    const suspended = t.mock.method(FileLog.prototype, method, async function (this: FileLog) {
      suspended.mock.restore();
      if (method === "close") await original.call(this);
      place.kernel = "second";
      const next = await meanwhile(t, open(t, path));
      await next.write({ a: undefined, b: "second", large: undefined }, true);
      await next.close();
      if (method === "sync") await original.call(this);
    });
    await assert.rejects(holder.write(changes, true), { code: "store" });
    await holder.close();
    assert.deepEqual(await recordsOf(path), { b: "second" });
  });
}

test("a container that restarts after a crash, with a new hostname, opens its store without a wait", async (t) => {
  const path = await begin(t);
  await (await open(t, path)).write({ a: "1" }, true);
  kernels.clear();
  place.hostname = "second";
  assert.deepEqual(await recordsOf(path), { a: "1" });
});

test("a store with a hard link opens, and the link's client writes to a copy", async (t) => {
  const [path, backup] = [await begin(t), await mkdtemp(join(root, "s"))];
  await fileStore(path).write({ a: "both" }, true);
  await link(join(path, "journal"), join(backup, "journal"));

  const [first, second] = [await open(t, path), await open(t, backup)];
  await Promise.all([first.list(""), second.list("")]);
  await first.write({ a: "first" }, true);
  await second.write({ b: "second" }, true);
  await Promise.all([first.close(), second.close()]);
  assert.deepEqual([await recordsOf(path), await recordsOf(backup)], [{ a: "first" }, { a: "both", b: "second" }]);
});

test("a client whose store was moved stops, and leaves a new store of that name alone", async (t) => {
  const path = await begin(t);
  const holder = await open(t, path);
  await holder.list("");
  await rename(path, `${path}-moved`);
  await fileStore(path).write({ a: "new" }, true);
  await assert.rejects(holder.write({ a: "late" }, true), { message: /moved/ });
  await holder.close();
  assert.deepEqual(await recordsOf(path), { a: "new" });
});
