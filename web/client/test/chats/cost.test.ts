// A change costs what it changes, however many messages are shown, and a timeline that nobody uses costs nothing.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Model } from "../../src/chats/model.js";
import { chatStart } from "../../src/chats/rules/positions.js";
import { record } from "../../src/chats/rules/record.js";
import { Sender } from "../../src/chats/sending/sender.js";
import { RowCache } from "../../src/chats/storage/cache.js";
import { memoryStorage } from "../../src/chats/storage/memory.js";
import type { Storage, Tables, Written } from "../../src/chats/storage/storage.js";
import { openTimeline } from "../../src/chats/timeline.js";
import { Timelines } from "../../src/chats/timelines.js";
import type { Client, StoredEvent } from "../../src/index.js";
import { FakeClient, settled } from "./fake-client.js";
import { from, said } from "./testing.js";

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** Tabs on one storage, which counts the messages that are read from it outside of writes. */
function browser(t: TestContext) {
  const shared = memoryStorage();
  const listeners = new Set<(written: Written) => void>();
  const count = { rows: 0 };
  const counting = (tables: Tables): Tables => ({
    ...tables,
    message: (...args) => tables.message(...args).finally(() => count.rows++),
    since: (...args) => tables.since(...args).then((rows) => ((count.rows += rows.length), rows)),
  });

  /** `encode` gives what the tab posts to the others. */
  function openTab(encode = (written: Written): Written => structuredClone(written)) {
    const storage: Storage = {
      ...shared,
      read: (work) => shared.read((tables) => work(counting(tables))),
      join(own) {
        listeners.add(own);
        const post = (written: Written) => listeners.forEach((other) => other !== own && other(encode(written)));
        return { post, leave: () => listeners.delete(own) };
      },
    };
    const notes = { get: () => undefined, set: () => undefined };
    const model = new Model(new FakeClient() as unknown as Client, storage, notes, assert.ifError);
    t.after(() => model.close());
    const sender = new Sender(model);
    const timelines = new Timelines(model, (feed) => openTimeline(model, sender, () => undefined, feed));
    const store = (...events: StoredEvent[]) => model.write((writer) => record(writer, events, "live")).then(settled);
    return { model, timelines, store };
  }

  async function rowsReadBy(work: () => Promise<unknown>): Promise<number> {
    count.rows = 0;
    await work();
    await settled();
    return count.rows;
  }
  return { openTab, rowsReadBy };
}

test("with 3,000 messages shown, a change reads only its own rows, in every tab", async (t) => {
  const { openTab, rowsReadBy } = browser(t);
  const [shown, other, olderRelease] = [openTab(), openTab(), openTab((written) => [...written])];
  await shown.store(...range(1, 3000).map(said));
  const timeline = shown.timelines.get("g_1");
  const messages = () => timeline.getSnapshot().messages;

  const paging = await rowsReadBy(async () => {
    do await timeline.loadOlder();
    while (timeline.getSnapshot().hasOlder);
  });
  assert.equal(messages().length, 3000);
  assert.ok(paging < 3100, `paging has read ${paging} rows`);

  const [first] = messages();
  assert.equal(await rowsReadBy(() => shown.store(said(3001)).then(() => timeline.markRead())), 1);
  assert.equal(await rowsReadBy(() => other.store(said(3002))), 1);
  assert.equal(await rowsReadBy(() => other.store(from("ann", 3003, { type: "edit", text: "new" }, "m2"))), 1);
  assert.deepEqual([messages().length, messages()[1]?.text], [3002, "new"]);

  // That tab does not say which messages it has changed.
  await olderRelease.store(from("ann", 3004, { type: "edit", text: "newer" }, "m2"));
  assert.equal(messages()[1]?.text, "newer");
  assert.equal(messages()[0], first);

  await other.model.update("g_1", (_, writer) => writer.tables.clear("g_1")).then(settled);
  assert.deepEqual(messages(), []);
});

test("a cache gives the stored rows after any changes and moves", async () => {
  let state = 1;
  const random = (n: number) => Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * n);
  const position = (id = "") => String(random(50)).padStart(2, "0") + id;
  const storage = memoryStorage();
  const cache = new RowCache("ann");

  for (let revision = 1; revision < 2000; revision++) {
    await storage.write(async (tables) => {
      const ids = range(1, random(4)).map(() => `m${random(40)}`);
      for (const id of ids) {
        const row = { chat: "ann", id, from: "ann", order: 0, time: 0, position: position(id), revision };
        if (random(3) === 0) tables.deleteMessage("ann", id);
        else tables.putMessage({ ...row, body: { type: "deleted" } });
      }
      cache.invalidate(random(20) === 0 ? undefined : ids);

      const start = random(5) === 0 ? chatStart : position();
      const limit = random(15) || undefined;
      assert.deepEqual(await cache.since(tables, start, limit), await tables.since("ann", start, limit));
    });
  }
});

test("a timeline is released unless the program holds or watches it", async (t) => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const client = new FakeClient();
  t.after(() => client.close());
  const chats = await client.open();

  let changes = 0;
  const { getSnapshot } = chats.timeline("held");
  chats.timeline("watched").subscribe(() => changes++);
  chats.timeline("left").subscribe(() => undefined)();
  const ids = ["held", "watched", "left", "unused"];
  const references = ids.map((id) => new WeakRef(chats.timeline(id)));
  await settled();
  t.mock.timers.tick(30_000);
  await settled();
  collectGarbage();
  assert.deepEqual(
    ids.filter((_, i) => references[i]?.deref()),
    ["held", "watched"],
  );

  changes = 0;
  await client.deliver(...ids.map((id) => from(id, 1, { type: "text", text: "hello" }, undefined, id)));
  const reopened = chats.timeline("left");
  await settled();
  assert.ok(changes > 0);
  for (const { messages } of [getSnapshot(), reopened.getSnapshot()]) assert.equal(messages[0]?.text, "hello");
});
