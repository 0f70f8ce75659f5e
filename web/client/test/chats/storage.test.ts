// What the chats cost in a client's store, how they fail there, and what chats in memory refuse to keep.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test, type TestContext } from "node:test";
import type { Chats, ChatsOptions } from "../../src/chats/index.js";
import { decodeRow, encodeRow } from "../../src/chats/storage/encoding.js";
import { problem } from "../../src/errors.js";
import type { RookeryError, Store } from "../../src/index.js";
import { devices } from "../../src/login.js";
import { memoryStore } from "../../src/store.js";
import { FakeClient, settled } from "./fake-client.js";
import { ownStore } from "./stores.js";
import { from, stamp, text } from "./testing.js";

const says = (user: string, order: number) => from(user, order, text(`${user} ${order}`), undefined, user);
const loggedOut = problem("failed_precondition", "logged out", { reason: "no_readable_device" });
const document = { type: "document" } as const;
const offline = { state: { status: "offline", synced: false } };

async function open(t: TestContext, store: Store, fields: object = {}, options: ChatsOptions = {}) {
  const encryption = { safety: async () => ({ number: "1" }), hasReader: async () => false };
  const client = Object.assign(new FakeClient(store), { encryption }, fields);
  t.after(() => client.close());
  const errors: RookeryError[] = [];
  const chats = await client.open({ onError: (error) => errors.push(error as RookeryError), ...options });
  await settled();
  return { client, chats, errors };
}

async function shown(chats: Chats, chat: string) {
  const timeline = chats.timeline(chat);
  await settled();
  return timeline.getSnapshot().messages.map(({ text, tick, error }) => [text, tick, error?.reason].join(" ").trim());
}

test("a message writes three records, and a start reads no message", async (t) => {
  const store = ownStore();
  const { client } = await open(t, store);
  await client.deliver(...Array.from({ length: 100 }, (_, i) => says("ann", i + 1)), says("bob", 1));
  store.written.length = 0;
  await client.deliver(says("ann", 101));
  assert.deepEqual(store.written.map(Object.keys), [
    ['chats/message/"ann""m101"', 'chats/page/"ann""1"', 'chats/chat/"ann"'],
  ]);
  await client.close();

  store.listed.length = 0;
  const { chats } = await open(t, store, offline);
  assert.equal(chats.list.getSnapshot().length, 2);
  assert.deepEqual(await shown(chats, "bob"), ["bob 1"]);
  assert.deepEqual(
    store.listed.filter((key) => key.includes("/message/")),
    ['chats/message/"bob""m1"'],
  );
});

test("a write that fails is not acked, and leaves nothing behind", async (t) => {
  const records = memoryStore();
  const { client, chats } = await open(t, ownStore(records));
  const { mock } = t.mock.method(records, "write", () => Promise.reject(new Error("the disk is full")));
  await assert.rejects(client.deliver(says("ann", 1)), /the disk is full/);
  assert.deepEqual(await shown(chats, "ann"), []);

  mock.restore();
  await client.deliver(says("ann", 1));
  await client.close();
  assert.deepEqual(await shown((await open(t, ownStore(records))).chats, "ann"), ["ann 1"]);
});

test("a message disappears from a chat that is not opened after a restart", async (t) => {
  const store = ownStore();
  const { client } = await open(t, store);
  await client.deliver(from("ann", 1, { type: "timer", seconds: 60 }, undefined, "ann"), says("ann", 2));
  await client.close();
  assert.match(String(await store.list("")), /ann 2/);

  await open(t, store, { server: { ...client.server, time: 100_000 } });
  assert.doesNotMatch(String(await store.list("")), /ann 2|chats\/due/);
});

test("a file outlasts a restart, is read only when needed, and goes with its chat", async (t) => {
  const store = ownStore();
  const bytes = Uint8Array.from({ length: 30_001 }, (_, i) => i * 7);
  const first = await open(t, store, offline);
  const id = await first.chats.timeline("bob").sendFile(new Blob([bytes], { type: "application/x-test" }), document);
  await first.client.close();
  store.listed.length = 0;

  const uploads: Blob[] = [];
  const media = { id: "f1", sha256: "", name: "", contentType: "", size: bytes.length };
  const upload = async (file: Blob) => uploads.push(file) && { type: "document", media };
  const { client, chats } = await open(t, store, { ...offline, media: { upload } });
  assert.ok(!store.listed.some((key) => key.includes("/file/")));
  await client.setState({ status: "online" });
  assert.deepEqual([uploads[0]?.type, await uploads[0]?.bytes()], ["application/x-test", bytes]);

  const message = { ...client.outbox[0], ...stamp(1), id, order: 1, from: { user: "me", device: 1 } };
  await client.deliver({ type: "sent", message });
  assert.equal((await store.list("chats/file/")).length, 1);
  Object.assign(client.history, { clear: async () => undefined });
  Object.assign(client, { recovery: { forgetConversation: async () => undefined } });
  await chats.timeline("bob").clear();
  assert.doesNotMatch(String(await store.list("")), /chats\/(file|message|page)/);
});

test("bytes, and texts that look like stored bytes, come back as they were", () => {
  const row = { bytes: Uint8Array.of(0, 255), none: new Uint8Array(), texts: ["$", "$$", "$AP8=", '"$', "\ud800"] };
  assert.deepEqual(decodeRow(encodeRow(row)), row);
  assert.deepEqual(decodeRow(encodeRow([Buffer.of(1)])), [Uint8Array.of(1)]);
});

// The fixture has the records that its commit wrote. Never write it again.
test("the stored records of the first format open", async (t) => {
  const store = ownStore();
  await store.write(JSON.parse(readFileSync(new URL("testdata/store.json", import.meta.url), "utf8")), true);
  const { chats, client } = await open(t, store, offline);
  assert.deepEqual(await shown(chats, "ann"), ["ann 1", "$5", ""]);
  assert.deepEqual(chats.list.getSnapshot().at(-1)?.last?.content, {
    type: "raw",
    kind: "CUSTOM",
    payload: Uint8Array.of(1, 2),
  });

  const uploads: Blob[] = [];
  Object.assign(client, { media: { upload: (file: Blob) => new Promise(() => uploads.push(file)) } });
  await client.setState({ status: "online" });
  assert.equal(await uploads[0]?.text(), "a file");
});

// This fixture is never written again either.
test("the stored records with an index open, and are not indexed again", async (t) => {
  const store = ownStore();
  await store.write(JSON.parse(readFileSync(new URL("testdata/store-order.json", import.meta.url), "utf8")), true);
  const { chats } = await open(t, store, offline);
  assert.doesNotMatch(store.listed.join(), /\/message\//);
  assert.deepEqual(await shown(chats, "ann"), ["", "ann 2", ""]);
  assert.deepEqual(await shown(chats, "bob"), ["first failed recipient_cannot_decrypt", "second waiting"]);
  assert.equal(chats.list.getSnapshot().find(({ id }) => id === "ann")?.canSend, false);
});

/** Returns a store whose chats have a message that waits for a logged-out user. */
async function withWaitingMessage(t: TestContext, store: Store = ownStore()) {
  const tab = await open(t, store);
  await tab.chats.timeline("bob").send("later").then(settled);
  await tab.client.deliver({ type: "failed", message: tab.client.outbox[0], error: loggedOut });
  return { ...tab, store };
}

test("chats that were another account's are deleted, and onError hears of what was unsent", async (t) => {
  const { store, client } = await withWaitingMessage(t);
  await client.close();
  const next = (firstDevice: () => Promise<number>) => open(t, store, { device: 2, firstDevice });

  await assert.rejects(
    next(() => Promise.reject(new Error("no network"))),
    /no network/,
  );
  assert.match(String(await store.list("")), /later/);

  const { errors } = await next(async () => 2);
  assert.deepEqual(
    errors.map(({ reason }) => reason),
    ["unsent_lost"],
  );
  assert.doesNotMatch(String(await store.list("")), /later/);
});

test("the account's next device keeps the chats, and the same number on another server does not", async (t) => {
  const store = ownStore();
  async function countChats(device: number, facts: object) {
    const client = Object.assign(new FakeClient(), { device });
    devices.set(client, { store, firstDevice: async () => 1, ...facts });
    const count = (await client.open()).list.getSnapshot().length;
    t.after(() => client.close());
    await client.deliver(says("ann", 1));
    await client.close();
    return count;
  }
  assert.equal(await countChats(1, {}), 0);
  assert.equal(await countChats(1, { serverId: "a" }), 1);
  assert.equal(await countChats(2, { serverId: "a" }), 1);
  assert.equal(await countChats(2, { serverId: "b" }), 0);
});

test("a message fails if it has ended with a former device's outbox", async (t) => {
  const store = ownStore();
  const { client, chats } = await open(t, store);
  for (const text of ["lost", "kept"]) await chats.timeline("bob").send(text);
  await settled();
  await client.close();
  const next = await open(t, store, { device: 2, outbox: client.outbox.slice(1) });
  assert.deepEqual(await shown(next.chats, "bob"), ["lost failed unsent_lost", "kept waiting"]);
});

test("where everything is in memory, a message waits, and closing reports it", async (t) => {
  const { client, chats, errors } = await withWaitingMessage(t, memoryStore());
  assert.deepEqual(await shown(chats, "bob"), ["later waiting"]);
  await client.close();
  assert.deepEqual(
    errors.map(({ reason }) => reason),
    ["unsent_lost"],
  );
});

test("a store that lasts refuses chats in memory", async (t) => {
  await assert.rejects(open(t, ownStore(), {}, { database: false }), { code: "invalid_argument", message: /database/ });
});

test("a message that is only in the outbox shows at the start, and once", async (t) => {
  const outgoing = { conversation: "bob", id: "m1", content: text("hello"), queuedAt: 1 };
  const { client, chats } = await open(t, ownStore(), { ...offline, outbox: [outgoing] });
  assert.deepEqual(await shown(chats, "bob"), ["hello waiting"]);
  await client.deliver({ ...from("me", 1, text("hello"), undefined, "bob"), type: "sent" });
  assert.deepEqual(await shown(chats, "bob"), ["hello sent"]);
});
