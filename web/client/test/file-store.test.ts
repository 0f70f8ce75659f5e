// The file of a fileStore: crashes, damage, erasure, and the stores of earlier releases.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test, type TestContext } from "node:test";
import { until } from "../../test/node.js";
import { FileLog } from "../src/file-log.js";
import { fileStore } from "../src/node.js";
import type { Store } from "../src/store.js";

const root = await mkdtemp(join(tmpdir(), "rookery-file-store-"));
after(() => rm(root, { recursive: true, force: true }));

const journalOf = (name: string): Promise<Buffer> => readFile(join(root, name, "journal"));
const recordsOf = async (name: string) => Object.fromEntries(await fileStore(join(root, name)).list(""));

async function claimed(t: TestContext, name: string): Promise<Store> {
  const store = fileStore(join(root, name));
  const release = await store.claim?.();
  t.after(() => release?.(Promise.resolve()));
  return store;
}

async function plant(name: string, files: Record<string, string | Buffer>): Promise<void> {
  await mkdir(join(root, name), { recursive: true });
  for (const [file, content] of Object.entries(files)) await writeFile(join(root, name, file), content);
}

// These files are fixtures. Never write them again.
const fixtures = JSON.parse(await readFile(new URL("testdata/file-store.json", import.meta.url), "utf8")) as Record<"files" | "records", Record<string, string>> & { log: string };

test("a store of 0.8 opens whole, with its interrupted write, and 0.8 cannot take the result for an empty store", async () => {
  await plant("old", fixtures.files);
  assert.deepEqual(await recordsOf("old"), fixtures.records);
  assert.deepEqual((await readdir(join(root, "old"))).sort(), ["journal", "lock"]);
  const journal = String(await journalOf("old"));
  assert.throws(() => JSON.parse(journal), /Needs 0\.9/);

  // A crash has ended the conversion before the old files were gone.
  await plant("old", Object.fromEntries(Object.entries(fixtures.files).filter(([name]) => name !== "journal")));
  assert.deepEqual(await recordsOf("old"), fixtures.records);
  assert.deepEqual((await readdir(join(root, "old"))).sort(), ["journal", "lock"]);
});

test("a store of 0.9 opens whole", async () => {
  await plant("log", { journal: Buffer.from(fixtures.log, "base64") });
  assert.deepEqual(await recordsOf("log"), fixtures.records);
});

test("a power cut anywhere in a write leaves all of the write or none, and no text that is gone", async (t) => {
  const store = await claimed(t, "cut");
  await store.write({ a: "old a", b: "old b" }, true);
  const before = await journalOf("cut");
  await store.write({ a: "new a", b: undefined, c: "new c" }, false);
  const written = await journalOf("cut");

  for (let at = before.length; at < written.length; at += 5) {
    const flipped = Buffer.from(written).fill(written.readUInt8(at) ^ 1, at, at + 1);
    for (const journal of [written.subarray(0, at), flipped]) {
      await plant("cut-copy", { journal });
      assert.deepEqual(await recordsOf("cut-copy"), { a: "old a", b: "old b" });
      assert.doesNotMatch(String(await journalOf("cut-copy")), /new/);
    }
  }
  await plant("cut-copy", { journal: written });
  assert.deepEqual(await recordsOf("cut-copy"), { a: "new a", c: "new c" });
  assert.doesNotMatch(String(await journalOf("cut-copy")), /old/);
});

test("damage is refused, and the file stays as it is", async () => {
  await fileStore(join(root, "damaged")).write({ a: "a text" }, true);
  const whole = await journalOf("damaged");
  const changedAt = (at: number) => Buffer.from(whole).fill("?", at, at + 1);
  for (const journal of [whole.subarray(0, -1), changedAt(0), changedAt(whole.length - 1), changedAt(whole.length - 14), Buffer.alloc(0)]) {
    await plant("damaged", { journal });
    await assert.rejects(recordsOf("damaged"), { code: "store", message: /damaged/ });
    assert.deepEqual(await journalOf("damaged"), journal);
  }
});

test("a deleted key and a replaced value leave the file while the store is open", async (t) => {
  const store = await claimed(t, "erased");
  await store.write({ "a regret": "1", b: "a regret", c: "a secret" }, true);
  await store.write({ "a regret": undefined, b: "deleted" }, true);
  assert.doesNotMatch(String(await journalOf("erased")), /regret/);
  await store.write({ c: undefined }, false);
  await until("the erasure", async () => !(await journalOf("erased")).includes("secret"));
});

test("writes that wait together share a sync, and keep their order with a list", async (t) => {
  const store = await claimed(t, "shared");
  await store.list("");
  const syncs = t.mock.method(FileLog.prototype, "sync");

  const writes = ["1", "2", "3"].map((a) => store.write({ a }, true));
  const listed = store.list("");
  await Promise.all([...writes, store.write({ a: "4" }, false)]);
  assert.deepEqual([await listed, await store.list(""), syncs.mock.callCount()], [[["a", "3"]], [["a", "4"]], 1]);
});

test("a long row of durable writes lets the rest of the program run", async (t) => {
  const store = await claimed(t, "row");
  await store.list("");
  const turn = { taken: false };
  setImmediate(() => (turn.taken = true));
  for (let i = 0; !turn.taken; i++) {
    assert.ok(i < 200_000);
    await store.write({ a: String(i) }, true);
  }
});

test("the file shrinks, and a compaction that fails loses nothing", async (t) => {
  const store = await claimed(t, "shrinks");
  const large = "x".repeat(1 << 20);
  const rewrite = async () => {
    for (let i = 0; i < 12; i++) await store.write({ large: large + i }, false);
    assert.deepEqual(await store.list(""), [["kept", "1"], ["large", `${large}11`]]);
    return (await stat(join(root, "shrinks", "journal"))).size >> 20;
  };
  await store.write({ kept: "1" }, true);
  const create = t.mock.method(FileLog, "create", () => Promise.reject(new Error("the disk is full")));
  assert.equal(await rewrite(), 12);
  create.mock.restore();
  assert.ok((await rewrite()) <= 6);
});

test("kill -9 loses no write that has resolved, also during a compaction", async () => {
  const program = `
    import { writeSync } from "node:fs";
    import { fileStore } from ${JSON.stringify(new URL("../src/node.ts", import.meta.url).href)};
    const store = fileStore(${JSON.stringify(join(root, "killed"))});
    await store.claim();
    for (let n = (await store.list("n/")).length + 1; n < 5000; n++) {
      await store.write({ ["n/" + n]: "", last: String(n), large: String(n).padEnd(500_000) }, n % 3 === 0);
      writeSync(1, n + " ");
    }`;
  for (const writes of [3, 10, 20]) {
    const child = spawn(process.execPath, ["--import", "tsx", "--input-type=module", "-e", program], { stdio: ["ignore", "pipe", "inherit"] });
    const resolved: string[] = [];
    child.stdout.on("data", (text: Buffer) => resolved.push(...String(text).trim().split(" ")) >= writes && child.kill("SIGKILL"));
    assert.deepEqual(await once(child, "close"), [null, "SIGKILL"]);

    const { last = "", large = "", ...numbers } = await recordsOf("killed");
    assert.ok(Number(last) >= Number(resolved.at(-1)), `${last} is stored, and ${resolved.at(-1)} has resolved`);
    assert.deepEqual([large.trim(), Object.keys(numbers).length], [last, Number(last)]);
  }
});
