// A change can reach a new device before the history that has its target.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StoredEvent } from "../../src/index.js";
import { dropExpiredChanges } from "../../src/chats/rules/early.js";
import { record } from "../../src/chats/rules/record.js";
import { newChat, type Chat } from "../../src/chats/rules/rows.js";
import { memoryStore } from "../../src/store.js";
import { FakeClient } from "./fake-client.js";
import { from, having, History, text } from "./testing.js";

const encrypted = (event: ReturnType<typeof from>) => having({ protection: "encrypted" }, event);
const edit = from("ann", 2, { type: "edit", text: "edited" }, "m1");
const deletion = from("ann", 3, { type: "delete" }, "m1");

async function imported(history: History) {
  const message = having({ protection: "encrypted", replaces: true }, from("ann", 1, text("secret")));
  await record(history, [message], "import");
  assert.equal((await history.chat("g_1")).earlyChanges, undefined);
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

await test("the text of an early edit goes with a deletion, with its timer, or after 30 days", async () => {
  const deleted = await (await after(edit, deletion, deletion)).chat("g_1");
  assert.deepEqual(
    deleted.earlyChanges?.map(({ id }) => id),
    ["m3"],
  );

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

await test("a chat keeps only its newest early changes", async () => {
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
