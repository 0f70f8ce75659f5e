// The public API of the model of a chat, against real nodes.
import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { startNode, until, type TestNode } from "../../test/node.js";
import { baselineJpeg } from "../../test/samples.js";
import { openChats, type Timeline } from "../src/chats/index.js";
import { Client, memoryStore, register } from "../src/index.js";
import { followAppState } from "../src/native/index.js";

const password = "correct horse";
let plain: TestNode;
let keeping: TestNode;

before(async () => {
  const args = ["--shards", "2", "--rate-login", "1000/1000"];
  plain = await startNode({ args });
  keeping = await startNode({ args: [...args, "--history", "24h"] });
});
after(() => Promise.all([plain.stop(), keeping.stop()]));

async function logIn(t: TestContext, { url }: TestNode, user: string, encrypt = false) {
  const client = await Client.open({ url, user, password, encrypt, store: memoryStore() });
  t.after(() => client.close());
  const chats = await openChats(client, { onError: assert.ifError });
  await until("the backlog", () => client.state.synced);
  if (encrypt) await client.encryption.status();
  return { ...chats, client, user, first: () => chats.list.getSnapshot()[0] };
}

async function signUp(t: TestContext, node: TestNode, user: string, encrypt = false) {
  await register({ url: node.url, user, password });
  return logIn(t, node, user, encrypt);
}

const last = (timeline: Timeline) => timeline.getSnapshot().messages.at(-1);

for (const [history, encrypt] of [
  [false, false],
  [true, false],
  [true, true],
]) {
  test(`two users chat, with history ${history} and encryption ${encrypt}`, async (t) => {
    const node = history ? keeping : plain;
    const [ann, bob] = [
      await signUp(t, node, `ann-${encrypt}`, encrypt),
      await signUp(t, node, `bob-${encrypt}`, encrypt),
    ];
    const [hers, his] = [ann.timeline(bob.user), bob.timeline(ann.user)];

    const id = await hers.send("at seven");
    assert.equal(last(hers)?.text, "at seven");
    await until("the delivery", () => last(hers)?.tick === "delivered");
    await his.markRead();
    assert.deepEqual([bob.first()?.request, bob.first()?.unread], [true, 1]);
    assert.equal(last(his)?.protection, encrypt ? "encrypted" : undefined);
    await his.accept();
    await until("the blue ticks", () => last(hers)?.tick === "read");

    await assert.rejects(his.edit(id, "never"), { code: "failed_precondition" });
    await assert.rejects(his.delete("unknown"), { code: "not_found" });
    await hers.edit(id, "at eight");
    assert.equal(last(hers)?.text, "at eight");
    await his.react(id, "👍");
    await until("both changes", () => last(his)?.edited && last(hers)?.reactions[0]?.emoji === "👍");

    const unchanged = last(his);
    await hers.delete(await hers.send("oops"));
    await until("the deletion", () => last(his)?.content.type === "deleted" && bob.first()?.unread === 0);
    assert.equal(his.getSnapshot().messages.at(-2), unchanged);
  });
}

test("a contact's chat is no request, and a new device gets its ticks and older pages", async (t) => {
  const [cat, dan] = [await signUp(t, keeping, "cat"), await signUp(t, keeping, "dan")];
  await dan.client.contacts.add("cat");
  const texts = Array.from({ length: 120 }, (_, i) => String(i));
  await Promise.all(texts.map((text) => cat.timeline("dan").send(text)));
  await until("all messages", () => dan.first()?.unread === texts.length && !dan.first()?.request);
  await dan.timeline("cat").markRead();
  await until("the blue ticks", () => cat.first()?.last?.tick === "read");

  const tablet = await logIn(t, keeping, "cat");
  await until("the ticks on the new device", () => tablet.first()?.last?.tick === "read");
  const timeline = tablet.timeline("dan");
  await until("the newest page", () => !timeline.getSnapshot().loading);
  assert.ok(timeline.getSnapshot().hasOlder);
  await timeline.loadOlder();
  const { messages, hasOlder } = timeline.getSnapshot();
  assert.deepEqual([messages.map(({ text }) => text), hasOlder], [texts, false]);
});

test("a refused message says why, and can be sent again", async (t) => {
  const timeline = (await signUp(t, plain, "eve")).timeline("fay");
  const id = await timeline.send("hello");
  await until("the refusal", () => last(timeline)?.tick === "failed");
  assert.equal(last(timeline)?.error?.code, "not_found");

  await signUp(t, plain, "fay");
  await timeline.retry(id);
  await until("the delivery", () => last(timeline)?.tick === "delivered");
  assert.equal(timeline.getSnapshot().messages.length, 1);
});

test("the model and a handler cannot take the events from each other", async (t) => {
  const refusal = { code: "invalid_argument", message: /onEvents/ };
  const ignore = () => undefined;
  const { client } = await signUp(t, plain, "gus");
  assert.throws(() => client.receive(ignore), refusal);
  assert.throws(() => client.receiveBatch(ignore), refusal);
  await assert.rejects(client.run(ignore), refusal);

  const open = () => Client.open({ url: plain.url, user: "gus", password });
  const [handled, opening] = [await open(), await open()];
  t.after(() => Promise.all([handled.close(), opening.close()]));
  handled.receive(ignore);
  await assert.rejects(openChats(handled), refusal);
  handled.receive(ignore);

  const chats = openChats(opening);
  assert.throws(() => opening.receive(ignore), refusal);
  await chats;
});

test("onError gets an edit that is too large", async (t) => {
  await register({ url: plain.url, user: "hal", password });
  const client = await Client.open({ url: plain.url, user: "hal", password });
  t.after(() => client.close());
  const errors: unknown[] = [];
  const timeline = (await openChats(client, { onError: (error) => errors.push(error) })).timeline("hal");
  const id = await timeline.send("hello");
  await until("the server's answer", () => last(timeline)?.canEdit);

  await timeline.edit(id, "x".repeat(200_000));
  await until("the old text", () => last(timeline)?.text === "hello");
  assert.match(String(errors), /the edit for the message .* was not sent/);
});

test("a client without encryption writes nothing into a new encrypted group, unless it says allowPlaintext", async (t) => {
  const [ida, phone] = [await signUp(t, keeping, "ida", true), await signUp(t, keeping, "jon")];
  const stopFollowing = followAppState(phone.client, {
    currentState: "background",
    addEventListener: () => ({ remove: () => undefined }),
  });
  await until("the sleep", () => phone.client.state.status === "offline");
  const { group } = await ida.client.groups.create({ name: "Secret", members: ["jon"], encrypted: true });
  const timeline = phone.timeline(group);
  // The first sync may still be running, and bring the group in time for a refusal.
  const refusal = await timeline.send("by the model").then(
    () => until("the failure", () => timeline.getSnapshot().messages.find(({ error }) => error)?.error),
    (error) => error,
  );
  assert.equal(refusal.reason, "encrypted");

  stopFollowing();
  phone.client.wake();
  for (const device of [phone, await logIn(t, keeping, "jon")]) {
    await until("the reason", () => device.first()?.cannotSend?.reason === "encrypted");
  }

  await phone.client.send(group, "by the client", { allowPlaintext: true });
  await until("the warning", () => phone.first()?.last?.protection === "downgraded");
  assert.deepEqual(JSON.stringify(await phone.client.history.page(group)).match(/by the \w+/g), ["by the client"]);
});

test("a message fails if its recipient once had keys, and is now logged in only without", async (t) => {
  const [kim, phone] = [await signUp(t, keeping, "kim", true), await signUp(t, keeping, "lou")];
  const browser = await logIn(t, keeping, "lou", true);
  await kim.timeline("lou").send("hello");
  await until("the ciphertext", () => phone.first()?.canSend === false);
  await browser.client.logout();

  const timeline = kim.timeline("lou");
  await timeline.send("a secret");
  await until("the failure", () => last(timeline)?.error?.reason === "recipient_cannot_decrypt");
  assert.doesNotMatch(JSON.stringify(await phone.client.history.page("kim")), /a secret/);
});

test("a new device without encryption writes nothing into an encrypted direct chat, even at once", async (t) => {
  const [max, browser] = [await signUp(t, keeping, "max", true), await signUp(t, keeping, "nia", true)];
  await max.timeline("nia").send("hello");
  await until("the message", () => browser.first()?.last?.protection === "encrypted");

  const client = await Client.open({ url: keeping.url, user: "nia", password });
  t.after(() => client.close());
  const synced = new Promise((resolve) => client.on("state", ({ state }) => state.synced && resolve(state)));
  const timeline = (await openChats(client, { onError: assert.ifError })).timeline("max");
  await synced;
  const outcome = () => timeline.getSnapshot().messages.find(({ tick }) => tick !== "waiting");
  const refusal = await timeline.send("a secret").then(
    async () => (await until("the outcome", outcome)).error,
    (error) => error,
  );
  assert.equal(refusal?.reason, "encrypted");
  assert.doesNotMatch(JSON.stringify(await client.history.page("max")), /a secret/);
});

test("an image keeps the size and thumbnail that the app gives, without the thumbnail's location", async (t) => {
  const [ned, ola] = [await signUp(t, plain, "ned"), await signUp(t, plain, "ola")];
  const jpeg = Buffer.from(baselineJpeg(), "latin1");
  await ned.timeline("ola").sendFile(jpeg, { type: "image", width: 640, height: 480, thumbnail: jpeg });
  const { content } = await until("the image", () => ola.first()?.last);
  assert.ok(content.type === "image" && content.media.thumbnail);
  const { width, height, thumbnail } = content.media;
  assert.deepEqual([width, height, Buffer.from(thumbnail).includes("Berlin")], [640, 480, false]);
});
