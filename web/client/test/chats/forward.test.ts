// A forward is stored before the server is asked anything, so neither a failure nor a reload drops a part of it.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/node.js";
import { partsOf } from "../../src/chats/app.js";
import { newChat } from "../../src/chats/rules/rows.js";
import { readMessage } from "../../src/chats/storage/format.js";
import { storeStorage } from "../../src/chats/storage/store.js";
import { RookeryError } from "../../src/errors.js";
import type { Media, MediaContent } from "../../src/index.js";
import { FakeClient } from "./fake-client.js";
import { ownStore } from "./stores.js";
import { from, text } from "./testing.js";

const bytes = new Blob(["no format that is known to be clean"]);
const pointer = (id: string): Media => ({ id, sha256: "0".repeat(64), contentType: "", name: id, size: bytes.size });
const file = (type: MediaContent["type"], id: string): MediaContent => ({ type, media: pointer(id) });

async function open(t: TestContext, renew: (id: string) => Promise<void>, store = ownStore()) {
  const upload = async (_: Blob, { type }: MediaContent) => file(type, "m_new");
  const client = Object.assign(new FakeClient(store), { media: { renew, upload, download: async () => bytes } });
  t.after(() => client.close());
  const chats = await client.open();
  const { sender } = partsOf.get(chats) ?? assert.fail("no parts");
  const rows = (chat: string) => storeStorage(store).read((tables) => tables.since(chat, ""));
  return {
    client,
    chats,
    sender,
    rows,
    receive: (...contents: Parameters<typeof from>[2][]) =>
      client.deliver(...contents.map((content, i) => from("ann", i + 1, content, undefined, "ann"))),
    async queued(count: number) {
      await until(`${count} queued messages`, () => client.outbox.length >= count);
      return client.outbox.map(({ content }) => ("media" in content ? content.media.id : content.type));
    },
  };
}

const renewed = async () => undefined;

test("all copies are stored while the server is silent, and leave in order after a reload", async (t) => {
  const store = ownStore();
  const first = await open(t, () => new Promise(() => undefined), store);
  await first.receive(file("document", "m_1"), text("between"), file("document", "m_2"));
  await first.sender.forward((await first.rows("ann")).reverse(), "bob");
  assert.equal((await first.rows("bob")).length, 3);
  await first.client.close();

  const second = await open(t, renewed, store);
  assert.deepEqual(await second.queued(3), ["m_1", "text", "m_2"]);
  assert.ok(second.client.outbox.every(({ content }) => "forwarded" in content));
});

test("a copy's id has the time of the forward, not that of its storing, because albums are told by it", async (t) => {
  const { sender, rows, receive } = await open(t, () => new Promise(() => undefined));
  await receive(file("document", "m_1"));
  const originals = await rows("ann");
  const now = Date.now();
  const clock = t.mock.method(Date, "now", () => now);
  const first = sender.forward(originals, "bob");
  clock.mock.mockImplementation(() => now + 2000);
  await Promise.all([first, sender.forward(originals, "bob")]);
  const times = (await rows("bob")).map(({ id }) => parseInt(id.replace("-", "").slice(0, 12), 16));
  assert.deepEqual(times, [now, now + 2000]);
});

test("a request that fails is repeated, and a refused copy can be tried again", async (t) => {
  const failures = [
    new RookeryError("network", "cannot reach the server", { retryable: true }),
    undefined,
    new RookeryError("internal", "refused"),
  ];
  const { chats, sender, rows, receive, queued } = await open(t, async () => {
    const failure = failures.shift();
    if (failure) throw failure;
  });
  await receive(file("document", "m_1"), file("document", "m_2"), file("document", "m_3"));
  await sender.forward(await rows("ann"), "bob");
  assert.deepEqual(await queued(2), ["m_1", "m_3"]);

  const failed = (await rows("bob")).find(({ state }) => state === "failed") ?? assert.fail("no failed copy");
  await chats.timeline("bob").retry(failed.id);
  assert.deepEqual(await queued(3), ["m_1", "m_3", "m_2"]);
});

test("a copy has its own file, for an upload that has expired", async (t) => {
  const expired = () => Promise.reject(new RookeryError("not_found", "expired"));
  const { client, chats, sender, rows, receive, queued } = await open(t, expired);
  await receive(file("document", "m_1"));
  await chats.timeline("ann").file("m1");
  await client.setState({ status: "offline" });
  const [original = assert.fail()] = await rows("ann");
  await sender.forward([original], "bob");
  await client.deliver(from("ann", 2, { type: "delete" }, "m1", "ann"));
  await sender.forward([original], "bob"); // there is nothing left to forward
  assert.equal((await rows("bob")).length, 1);

  await client.setState({ status: "online" });
  assert.deepEqual(await queued(1), ["m_new"]);
});

test("a stored copy of a photo that may have its location is uploaded again", async (t) => {
  const store = ownStore();
  await (await open(t, renewed, store)).client.close();
  const place = { chat: "bob", id: "copy", from: "me", order: 0, time: 1, position: "w1", revision: 1 };
  const stored = { ...place, body: file("image", "m_1"), state: "uploading", uncheckedCopy: true } as const;
  await storeStorage(store).write(async (tables) => {
    tables.putMessage(readMessage(stored));
    tables.putChat(newChat("bob"));
  });
  const { sender, rows, receive, queued } = await open(t, renewed, store);
  await receive(file("image", "m_2"));
  await sender.forward(await rows("ann"), "bob");
  assert.deepEqual(await queued(2), ["m_new", "m_new"]);
});
