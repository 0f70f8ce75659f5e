// What a chat screen needs beside texts, through the model's public API and against real nodes.
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { startNode, until, type TestNode } from "../../test/node.js";
import { openChats, type ChatsOptions, type Timeline } from "../src/chats/index.js";
import { Client, decodeHistory, memoryStore, register, type ClientOptions } from "../src/index.js";
import { fileStore } from "../src/node.js";

const password = "correct horse";
const args = ["--shards", "2", "--rate-login", "1000/1000"];
const withHistory = [...args, "--history", "24h"];
let node: TestNode;
let users = 0;

before(async () => (node = await startNode({ args: withHistory })));
after(() => node.stop());

// The folder outlives its test, because the model may still finish a call to its store after the client has closed.
const folder = await mkdtemp(join(tmpdir(), "rookery-names-"));
after(() => rm(folder, { recursive: true, force: true }));

type Options = Partial<ClientOptions> & Pick<ChatsOptions, "onError" | "allowPlaintext">;

async function logIn(t: TestContext, user: string, given: Options = {}) {
  const { onError = assert.ifError, allowPlaintext, ...options } = given;
  const client = await Client.open({ url: node.url, user, password, logger: false, store: memoryStore(), ...options });
  t.after(() => client.close());
  const chats = await openChats(client, { onError, allowPlaintext });
  await until("the backlog", () => client.state.synced);
  if (options.encrypt) await client.encryption.status();
  return { ...chats, client, user, first: () => chats.list.getSnapshot()[0] };
}

async function signUp(t: TestContext, options: Options = {}) {
  const user = `user${++users}`;
  await register({ url: options.url ?? node.url, user, password });
  return logIn(t, user, options);
}

/** Two new users, and their timelines with each other. */
async function pair(t: TestContext, options: Options = {}) {
  const [ann, bob] = [await signUp(t, options), await signUp(t, options)];
  return { ann, bob, hers: ann.timeline(bob.user), his: bob.timeline(ann.user) };
}

const last = (timeline: Timeline) => timeline.getSnapshot().messages.at(-1);
const texts = (timeline: Timeline) => timeline.getSnapshot().messages.map(({ text }) => text);
const shows = (timeline: Timeline, text: string) => until(`the text ${text}`, () => last(timeline)?.text === text);
const bytes = (text: string) => new TextEncoder().encode(text);

test("a cleared chat leaves the list, the unread count and the history, until its next message", async (t) => {
  const { ann, bob, hers, his } = await pair(t);
  await his.send("hello");
  await shows(hers, "hello");
  await hers.send("unread");
  await until("the unread message", () => bob.first()?.unread === 1);

  await his.clear();
  assert.deepEqual([texts(his), bob.list.getSnapshot()], [[], []]);
  assert.deepEqual((await bob.client.history.page(ann.user)).events, []);
  await until("the blue ticks", () => last(hers)?.tick === "read");

  await hers.send("again");
  await until("the chat's return", () => bob.first()?.unread === 1 && texts(his).join() === "again");
});

test("a cleared request leaves the count of a server without history, and the stranger learns nothing", async (t) => {
  const plain = await startNode({ args });
  const { bob, hers, his } = await pair(t, { url: plain.url }).finally(() => t.after(() => plain.stop()));
  const read = t.mock.method(bob.client, "read");
  await hers.send("unread");
  await until("the unread message", () => bob.first()?.unread === 1);

  await his.clear();
  await until("the server's count", async () => (await bob.client.conversations.inbox()).unreadTotal === 0);
  assert.deepEqual([bob.list.getSnapshot(), read.mock.callCount()], [[], 0]);
});

test("a message that is deleted for one user stays with the other", async (t) => {
  const { ann, bob, hers, his } = await pair(t);
  const id = await hers.send("one");
  await hers.send("two");
  await shows(his, "two");

  await his.deleteForMe(id);
  assert.deepEqual([texts(his), bob.first()?.unread, texts(hers)], [["two"], 1, ["one", "two"]]);
  await until("the server's copy", async () => (await bob.client.history.page(ann.user)).events.length === 1);
});

test("a file that is sent offline keeps its place, reports its upload and arrives", async (t) => {
  const own = await startNode({ args: withHistory });
  t.after(() => own.stop());
  // Killing the node may fail a page that is on its way. Without allowPlaintext, the first text would wait for that page.
  const { ann, hers, his } = await pair(t, { url: own.url, onError: () => undefined, allowPlaintext: true });
  await own.kill();
  await until("the lost connection", () => ann.client.state.status !== "online");

  const queued = await hers.send("before");
  const id = await hers.sendFile(bytes("<p>"), { type: "document", name: "a.html", contentType: "text/html" });
  assert.deepEqual([last(hers)?.tick, last(hers)?.progress], ["waiting", 0]);
  await hers.delete(await hers.sendFile(new File(["never"], "b.txt"), { type: "document" }));
  await hers.send("after");
  const stored = await hers.file(id);
  assert.deepEqual([await stored.text(), stored.type], ["<p>", "application/octet-stream"]);
  await assert.rejects(hers.deleteForMe(queued), { code: "failed_precondition" });
  await assert.rejects(hers.clear(), { code: "offline" });

  const progress = new Set<number | undefined>();
  hers.subscribe(() => progress.add(hers.getSnapshot().messages[1]?.progress));
  await own.start();
  await shows(his, "after");
  assert.deepEqual([texts(his), progress.has(1), progress.has(undefined)], [["before", "", "after"], true, true]);
  assert.equal(await (await his.file(id)).text(), "<p>");
  await own.kill();
  assert.equal(await (await his.file(id)).text(), "<p>");
});

// Plain JavaScript has no compiler to tell that the message would not disappear.
test("a timeline refuses an option that it does not have", async (t) => {
  const { hers } = await pair(t);
  const refusal = { code: "invalid_argument", message: /^ttlSeconds: is not an option.* replyTo/ };
  await assert.rejects(hers.send("fleeting", { ttlSeconds: 60 } as never), refusal);
  await assert.rejects(hers.sendFile(bytes("a"), { type: "document", ttlSeconds: 60 } as never), refusal);
  assert.deepEqual(texts(hers), []);
});

test("a file that cannot be sent says why", async (t) => {
  const { hers, his } = await pair(t);
  await assert.rejects(hers.sendFile("text" as never, { type: "document" }), { code: "invalid_argument" });
  await assert.rejects(hers.sendFile(bytes("a"), undefined as never), { code: "invalid_argument", message: /type/ });
  await assert.rejects(hers.file(await hers.send("no file")), { code: "failed_precondition" });

  // The file need not be last: it may fail before the server has stamped the text above.
  const id = await hers.sendFile(bytes("no photo"), { type: "image" });
  const error = await until(
    "the failure",
    () => hers.getSnapshot().messages.find((message) => message.id === id)?.error,
  );
  assert.equal(error.code, "bad_image");
  await hers.send("later");
  await shows(his, "later");
});

test("a quote follows a message that is outside the window", async (t) => {
  const { ann, bob, hers } = await pair(t);
  const id = await ann.timeline(ann.user).send("elsewhere");
  await hers.send("no quote", { replyTo: id });
  assert.deepEqual([last(hers)?.replyTo, last(hers)?.quote], [id, undefined]);

  // The reader's timeline is opened last, so that it starts after the quoted message.
  const cat = await signUp(t);
  const writer = bob.timeline(cat.user);
  const replyTo = await writer.send("at seven");
  await Promise.all(Array.from({ length: 100 }, (_, i) => writer.send(String(i))));
  await writer.send("agreed?", { replyTo });
  assert.equal(last(writer)?.quote?.text, "at seven");
  await until("the reply", () => cat.first()?.last?.text === "agreed?");
  const reader = cat.timeline(bob.user);
  await shows(reader, "agreed?");
  assert.deepEqual([last(reader)?.quote?.from, texts(reader).includes("at seven")], [bob.user, false]);

  await writer.edit(replyTo, "at eight");
  await until("the edit", () => last(reader)?.quote?.edited && last(reader)?.quote?.text === "at eight");
  await writer.delete(replyTo);
  await until("the deletion", () => last(reader)?.quote?.content.type === "deleted");
  await reader.deleteForMe(replyTo);
  assert.equal(last(reader)?.quote, undefined);
});

test("a mention marks a group until it is read", async (t) => {
  const { ann, bob } = await pair(t);
  await bob.client.contacts.add(ann.user);
  const { group } = await ann.client.groups.create({ name: "Walk", members: [bob.user] });
  await ann.timeline(group).send(`@${bob.user}, are you coming?`);
  await until("the mention", () => bob.first()?.mentioned && !bob.first()?.request);
  assert.deepEqual(bob.first()?.last?.mentions, [bob.user]);
  await bob.timeline(group).markRead();
  assert.equal(bob.first()?.mentioned, false);
});

test("typing shows until a send, with few notices, and a stranger learns nothing", async (t) => {
  const { ann, bob, hers, his } = await pair(t);
  const [told, toldBack] = [t.mock.method(ann.client, "typing"), t.mock.method(bob.client, "typing")];
  const seen: string[] = [];
  const typists = bob.typists(ann.user);
  typists.subscribe(() => seen.push(typists.getSnapshot().join()));

  await hers.send("hello");
  await until("the request", () => bob.first()?.request);
  his.typing();
  assert.equal(toldBack.mock.callCount(), 0);

  await his.accept();
  await until("the blue ticks", () => last(hers)?.tick === "read");
  for (let i = 0; i < 20; i++) hers.typing();
  assert.equal(told.mock.callCount(), 1);
  await until("the notice", () => seen.length > 0);
  await hers.send("done");
  await until("its end", () => seen.length > 1);
  assert.deepEqual(seen, [ann.user, ""]);
});

test("a mute reaches the user's other devices, and runs out", async (t) => {
  const { ann, bob, hers } = await pair(t);
  await hers.send("hello");
  await until("the delivery", () => last(hers)?.tick === "delivered");
  const later = Date.now() + 3_600_000;
  await hers.mute(later);
  assert.deepEqual([ann.first()?.muted, ann.first()?.mutedUntil], [true, later]);

  const tablet = await logIn(t, ann.user);
  await until("the mute on a new device", () => tablet.first()?.mutedUntil === later);
  await tablet.timeline(bob.user).unmute();
  await until("its end on the first", () => ann.first()?.muted === false);
  assert.equal(ann.list.getSnapshot().length, 1);

  await hers.mute(later);
  const justBeforeItsEnd = later - 500 - Date.now();
  t.mock.getter(ann.client, "serverAhead", () => justBeforeItsEnd);
  await hers.send("an hour later");
  await until("its end in time", () => ann.first()?.muted === false);
});

test("names cost a new device no request for each chat, and a start only a few", async (t) => {
  const ann = await signUp(t);
  const friends: (typeof ann)[] = [];
  while (friends.length < 6) friends.push(await signUp(t)); // in turn: a busy node refuses a queue of password checks
  for (const { client, user } of friends) {
    await client.account.update({ name: `Friend ${user}` });
    await ann.client.send(user, "hello");
  }

  async function startDevice() {
    const sender = await signUp(t);
    await sender.client.account.update({ name: "Not on the list" });
    const device = await logIn(t, ann.user, { store: fileStore(join(folder, "device")) });
    const requests = t.mock.method(device.client.account, "profile").mock;
    await until("the list", () => device.list.getSnapshot().length === friends.length);
    for (const { user } of friends) assert.equal(device.profile(user).getSnapshot().name, `Friend ${user}`);

    // The stale names are queued after this task. Requests take turns, so all have been made once a later name is there.
    await setImmediate();
    assert.equal(device.profile(sender.user).getSnapshot().name, sender.user);
    await until("the unknown name", () => device.profile(sender.user).getSnapshot().name === "Not on the list");
    await device.client.close();
    return requests.callCount() - 1;
  }
  assert.deepEqual([await startDevice(), await startDevice()], [0, 4]);
});

test("a name follows a user who writes, and a group's its settings", async (t) => {
  const { ann, bob, his } = await pair(t);
  await bob.client.account.update({ name: "Bob" });
  const profile = ann.profile(bob.user);
  await until("the name", () => profile.getSnapshot().name === "Bob");
  await bob.client.account.update({ name: "Robert" });
  await his.send("call me Robert");
  await until("the new name", () => profile.getSnapshot().name === "Robert");

  const { group } = await ann.client.groups.create({ name: "Walk" });
  await until("the group's name", () => ann.profile(group).getSnapshot().name === "Walk");
  await ann.client.groups.update(group, { name: "Hike" });
  await until("its new name", () => ann.profile(group).getSnapshot().name === "Hike");
});

test("a vault holds the chats from before its key, and a new device gets them back", async (t) => {
  const { ann, bob, hers, his } = await pair(t, { encrypt: true });
  const edited = await hers.send("at seven");
  const file = await hers.sendFile(bytes("the map"), { type: "document", caption: "map" });
  const forgotten = await hers.send("forgotten");
  await until("the delivery", () => last(hers)?.tick === "delivered");
  await hers.edit(edited, "at eight");
  await until("the edit", () => texts(his)[0] === "at eight" && ann.client.outbox.length === 0);
  const content = hers.getSnapshot().messages[1]?.content;
  assert.ok(content?.type === "document");
  await ann.client.media.delete(content.media.id); // as if it had expired

  const key = await ann.client.recovery.createKey();
  await hers.deleteForMe(forgotten);
  await his.send("after the key");
  await shows(hers, "after the key");
  await ann.client.logout();

  const next = await logIn(t, ann.user, { encrypt: true });
  await assert.rejects(next.recover("AAAA"), { reason: "mistyped_recovery_key" });
  assert.deepEqual(await next.recover(key), { lost: 0, approved: true });
  assert.deepEqual([next.first()?.id, next.first()?.unread], [bob.user, 1]);
  await next.recover(key);
  const timeline = next.timeline(bob.user);
  await until("the messages", () => !timeline.getSnapshot().loading);
  assert.deepEqual(texts(timeline).filter(Boolean), ["at eight", "map", "after the key"]);
  assert.equal(await (await timeline.file(file)).text(), "the map");
  assert.ok(decodeHistory((await next.client.recovery.recover(key)).history).marks?.length);
});
