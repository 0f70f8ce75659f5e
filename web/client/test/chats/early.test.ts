// A change can reach a new device before the history that has its target.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StoredEvent } from "../../src/index.js";
import { dropExpiredChanges } from "../../src/chats/rules/early.js";
import { record } from "../../src/chats/rules/record.js";
import { newChat, type Chat, type Message } from "../../src/chats/rules/rows.js";
import { memoryStorage } from "../../src/chats/storage/memory.js";
import { storeStorage } from "../../src/chats/storage/store.js";
import { Writer } from "../../src/chats/storage/writer.js";
import { memoryStore } from "../../src/store.js";
import { FakeClient } from "./fake-client.js";
import { from, having, History, text } from "./testing.js";

const encrypted = (event: ReturnType<typeof from>) => having({ protection: "encrypted" }, event);
const edit = from("ann", 2, { type: "edit", text: "edited" }, "m1");
const deletion = from("ann", 3, { type: "delete" }, "m1");

async function imported(history: History) {
  const message = having({ protection: "encrypted", replaces: true }, from("ann", 1, text("secret")));
  await record(history, [message], "import");
  assert.ok(!(await history.chat("g_1")).earlyChanges?.some(({ replyTo }) => replyTo === "m1"));
  return history.message("m1");
}

async function after(...events: StoredEvent[]) {
  const history = new History();
  await history.add(...events);
  return history;
}

await test("a deletion, an edit and a reaction wait for the import of their target", async () => {
  assert.deepEqual((await imported(await after(encrypted(deletion)))).body, { type: "deleted" });

  const reaction = from("bob", 3, { type: "reaction", emoji: "👍" }, "m1");
  const { body, reactions } = await imported(await after(encrypted(edit), encrypted(reaction)));
  assert.deepEqual([body, reactions], [text("edited"), [{ user: "bob", emoji: "👍", order: 3 }]]);
});

await test("an early change needs the same right and protection as any other", async () => {
  const notByAuthor = encrypted(from("bob", 4, { type: "delete" }, "m1"));
  assert.deepEqual((await imported(await after(edit, deletion, notByAuthor))).body, text("secret"));
});

await test("the stored form of an early change", async () => {
  const stored = `[{"id":"m3","conversation":"g_1","from":{"user":"ann","device":1},"order":3,"time":3000,
    "clock":"000000000bb80000","replyTo":"m1","protection":"encrypted","content":{"type":"delete"}}]`;
  const history = new History();
  history.chats.set("g_1", { ...newChat("g_1"), earlyChanges: JSON.parse(stored) as Chat["earlyChanges"] });
  assert.deepEqual((await imported(history)).body, { type: "deleted" });
});

await test("the stored form of an early deletion", async () => {
  const stored = `{"chat":"g_1","id":"deletions/m1","from":"ann","order":0,"time":3000,"position":"~000000000bb80000",
    "revision":1,"body":{"type":"deleted"},"expiresAt":2592003000,"earlyDeletions":[{"id":"m3","conversation":"g_1",
    "from":{"user":"ann","device":1},"order":3,"time":3000,"clock":"000000000bb80000","replyTo":"m1",
    "protection":"encrypted","content":{"type":"delete"}}]}`;
  const history = new History();
  await history.put(JSON.parse(stored) as Message);
  assert.deepEqual((await imported(history)).body, { type: "deleted" });
  assert.equal(history.messages.size, 1);
});

await test("no number of later changes pushes an early deletion out", async () => {
  for (const content of [{ type: "delete" }, { type: "reaction", emoji: "👍" }] as const) {
    const later = Array.from({ length: 1000 }, (_, i) => from("ann", 4 + i, content, `other${i}`));
    assert.deepEqual((await imported(await after(encrypted(deletion), ...later))).body, { type: "deleted" });
  }
});

await test("a deletion without the right or the protection does not replace the author's", async () => {
  const repeated = Array.from({ length: 10 }, (_, i) => encrypted(from("bob", 4 + i, { type: "delete" }, "m1")));
  const history = await after(encrypted(deletion), ...repeated, from("ann", 20, { type: "delete" }, "m1"));
  assert.equal(history.message("deletions/m1").earlyDeletions?.length, 3);
  assert.deepEqual((await imported(history)).body, { type: "deleted" });
});

await test("an early deletion outlasts a timer that is newer than its target", async () => {
  const history = await after(from("ann", 2, { type: "timer", seconds: 60 }), encrypted(deletion));
  dropExpiredChanges(await history.chat("g_1"), 86_400_000);
  assert.deepEqual((await imported(history)).body, { type: "deleted" });
});

await test("a storage lists no early deletion, expires it after 30 days, and clears it with its chat", async () => {
  const store = memoryStore();
  for (const storage of [memoryStorage(), storeStorage(store)]) {
    await storage.write(async (tables) => {
      const writer = new Writer(tables, "me", () => 0);
      await record(writer, [from("ann", 2, text("shown")), deletion], "live");
      await writer.finish();
    });
    await storage.write(async (tables) => {
      const listed = [...(await tables.since("g_1", "")), await tables.findLast("g_1", () => true)];
      assert.deepEqual([listed.map((row) => row?.id), await tables.count("g_1", "", "~")], [["m2", "m2"], 1]);
      assert.equal(await tables.nextExpiry(), deletion.message.time + 30 * 86_400_000);
      tables.clear("g_1");
      assert.equal(await tables.message("g_1", "deletions/m1"), undefined);
    });
  }
  assert.doesNotMatch(JSON.stringify(await store.list("")), /deletions/);
});

await test("the text of an early edit goes with a deletion, with its timer, or after 30 days", async () => {
  const deleted = await (await after(edit, deletion, deletion)).chat("g_1");
  assert.equal(deleted.earlyChanges, undefined);

  const timer = from("ann", 1, { type: "timer", seconds: 60 });
  for (const [events, lifeMs] of [
    [[having({ id: "timer" }, timer), edit], 60_000],
    [[edit], 30 * 86_400_000],
  ] as const) {
    const chat = await (await after(...events)).chat("g_1");
    dropExpiredChanges(chat, edit.message.time + lifeMs - 1);
    assert.equal(chat.earlyChanges?.length, 1);
    dropExpiredChanges(chat, edit.message.time + lifeMs);
    assert.equal(chat.earlyChanges, undefined);
  }
});

await test("a chat keeps only its newest early edits and reactions", async () => {
  const large = [1, 2, 3].map((order) => from("ann", order, { type: "edit", text: "x".repeat(60_000) }, `t${order}`));
  const chat = await (await after(...large)).chat("g_1");
  assert.deepEqual(
    chat.earlyChanges?.map(({ id }) => id),
    ["m2", "m3"],
  );
});

await test("the model stores an early edit, and erases it when it has expired", async (t) => {
  const store = { ...memoryStore() }; // the model takes a copy for a store that lasts
  const isStored = async () => JSON.stringify(await store.list("")).includes("edited");
  const client = new FakeClient(store);
  t.after(() => client.close());
  await client.open();
  await client.deliver(edit);
  assert.equal(await isStored(), true);

  client.server.time = 31 * 86_400_000;
  await client.setState({});
  assert.equal(await isStored(), false);
});
