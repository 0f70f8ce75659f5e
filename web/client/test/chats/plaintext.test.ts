// A client without encryption writes no plaintext into a chat that others encrypt, unless the app allows it.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { ChatsOptions } from "../../src/chats/index.js";
import type { Group } from "../../src/index.js";
import { FakeClient, settled } from "./fake-client.js";
import { ownStore } from "./stores.js";
import { from, sealed, text } from "./testing.js";

const refusal = { code: "failed_precondition", reason: "encrypted" };
const mine = (order: number) => from("me", order, text("mine"), undefined, "ann");
const ciphertext = from("ann", 2, sealed, undefined, "ann");

async function open(t: TestContext, options: ChatsOptions = {}, store = ownStore()) {
  const client = new FakeClient(store);
  client.encryption.enabled = false;
  t.after(() => client.close());
  const chats = await client.open(options);
  const timeline = chats.timeline("ann");
  const summary = () => chats.list.getSnapshot()[0];
  return { client, chats, store, timeline, summary, messages: () => timeline.getSnapshot().messages };
}

for (const allowPlaintext of [false, true]) {
  test(`changes are neither offered nor sent, with allowPlaintext ${allowPlaintext}`, async (t) => {
    const { client, timeline, messages } = await open(t, { allowPlaintext });
    const offers = () => [messages()[0].canEdit, messages()[0].canDelete, messages()[0].canReact];
    await client.deliver(mine(1));
    assert.deepEqual(offers(), [true, true, true]);

    await client.deliver(ciphertext);
    assert.deepEqual(offers(), [false, false, false]);
    await assert.rejects(timeline.edit("m1", "new"), refusal);
    await assert.rejects(timeline.delete("m1"), refusal);
    await assert.rejects(timeline.react("m2", "👍"), refusal);
    await assert.rejects(timeline.send({ type: "timer", seconds: 60 }), refusal);
    assert.deepEqual(client.outbox, []);
  });
}

test("texts and files are refused, also a file that has waited, but an app's own ciphertext is not", async (t) => {
  const { client, timeline, summary, messages } = await open(t);
  const sendFile = () => timeline.sendFile(Uint8Array.of(1), { type: "document" });
  await client.setState({ status: "offline" });
  const waiting = await sendFile();
  await client.deliver(ciphertext);
  assert.deepEqual([summary().canSend, summary().cannotSend?.reason], [false, "encrypted"]);
  await assert.rejects(sendFile(), refusal);

  await client.setState({ status: "online" });
  assert.equal(messages().find(({ id }) => id === waiting)?.error?.reason, "encrypted");
  await assert.rejects(timeline.retry(waiting), refusal);
  await assert.rejects(timeline.send("hello"), refusal);
  assert.equal(client.outbox.length, 0);

  await timeline.send(sealed);
  assert.equal(client.outbox.length, 1);
});

test("a reconnect shows that a group has become encrypted", async (t) => {
  const { client, summary } = await open(t);
  const group = { group: "g_1", type: "GROUP", memberCount: 2, order: 1 } as Group;
  client.server.groups = [group];
  await client.setState({ synced: true });
  await client.deliver(from("me", 1, text("mine"), undefined, "g_1"));
  assert.equal(summary().canSend, true);

  client.server.groups = [{ ...group, encrypted: true }];
  await client.setState({ status: "offline", synced: false });
  await client.setState({ status: "online", synced: true });
  assert.equal(summary().canSend, false);
});

test("allowed plaintext has a warning, and what came before the encryption has none", async (t) => {
  const { client, timeline, summary, messages } = await open(t, { allowPlaintext: true });
  await client.deliver(mine(1), ciphertext, mine(3));
  await timeline.send("hello");
  assert.equal(summary().canSend, true);
  assert.deepEqual(
    messages().map(({ protection }) => protection),
    [undefined, undefined, "downgraded", "downgraded"],
  );
});

test("ciphertext in the server's history counts", async (t) => {
  const { client, timeline } = await open(t);
  await client.deliverPage([ciphertext]);
  await assert.rejects(timeline.send("hello"), refusal);
});

test("ciphertext that release 0.6 has stored counts", async (t) => {
  const { client, store } = await open(t);
  await client.deliver(ciphertext, mine(3));
  await client.close();
  const [[key, row]] = await store.list("chats/chat/");
  const released = JSON.stringify({ ...JSON.parse(row), encryptedSince: undefined });
  await store.write({ [key]: released, "chats/note/ciphertextNoted": undefined }, true);
  assert.equal((await open(t, {}, store)).summary().canSend, false);
});

test("marks stay out of the user's own encrypted chat", async (t) => {
  const { client, timeline } = await open(t);
  const send = t.mock.fn();
  Object.assign(client, { send });
  Object.assign(client.account, { devices: async () => [1, 2] });
  Object.assign(client.conversations, { mute: async () => undefined });
  await client.setState({ synced: true });
  await timeline.mute().then(settled);
  assert.equal(send.mock.callCount(), 1);

  await client.deliver(from("me", 1, sealed, undefined, "me"));
  await timeline.mute().then(settled);
  assert.equal(send.mock.callCount(), 1);
});
