// The SDK's calls against a real node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { after, before, test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startNode, until, type TestNode } from "../../test/node.js";
import { Client, memoryStore, newId, register, RookeryError, type ClientEvent, type ClientOptions, type Content, type Message } from "../src/index.js";

const password = "correct horse";
let node: TestNode;
let users = 0;

before(async () => (node = await startNode({ args: ["--shards", "4", "--rate-login", "1000/1000", "--media-size", "1MiB"] })));
after(() => node.stop());

type Recorder = Client & {
  /** Waits for the first event of a type that matches, and removes it. */
  next<T extends ClientEvent["type"]>(type: T, matches?: (event: Extract<ClientEvent, { type: T }>) => unknown): Promise<Extract<ClientEvent, { type: T }>>;
};

async function open(t: TestContext, options: Partial<ClientOptions>): Promise<Recorder> {
  const client = await Client.open({ url: node.url, ...options });
  t.after(() => client.close());
  const events: ClientEvent[] = [];
  client.onAny((event) => events.push(event));
  client.receive(() => undefined);
  await until("the client to be online", () => client.state.synced || client.state.status === "closed");
  const next: Recorder["next"] = (type, matches = () => true) =>
    until(`the event ${type}`, () => {
      const i = events.findIndex((event) => event.type === type && matches(event as never));
      return (i >= 0 && events.splice(i, 1)[0]) as never;
    });
  return Object.assign(client, { next });
}

async function signUp(t: TestContext, options: Partial<ClientOptions> = {}): Promise<Recorder> {
  const user = `+49${++users}@test`;
  await register({ url: options.url ?? node.url, user, password });
  return open(t, { user, password, ...options });
}

test("a direct conversation has receipts, typing, presence, signals, and copies on the sender's other device", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  const laptop = await open(t, { user: alice.user.toUpperCase(), password, deviceName: "laptop" });
  assert.equal((await alice.next("devices", (e) => e.linked[0]?.device === 2)).linked[0].name, "laptop");

  const sent = await alice.send(bob.user, "\ufeffhi 👋");
  assert.deepEqual(sent.content, { type: "text", text: "\ufeffhi 👋" });
  assert.deepEqual((await bob.next("message")).message, { ...sent, conversation: alice.user });
  assert.deepEqual((await laptop.next("message")).message, sent);
  await alice.next("receipt", (r) => r.deliveredUpTo === 1);
  bob.read(alice.user, 1);
  await alice.next("receipt", (r) => r.readUpTo === 1 && r.by === bob.user);

  bob.typing(alice.user);
  assert.equal((await alice.next("typing")).on, true);
  bob.signal(alice.user, "ring", { wake: true });
  assert.equal(Buffer.from((await alice.next("signal")).bytes).toString(), "ring");
  alice.watch([bob.user]);
  await alice.next("presence", (p) => p.online);
  await bob.close();
  await alice.next("presence", (p) => p.lastSeen);
  assert.equal(alice.presence(bob.user)?.online, false);
});

test("bad input is refused by name, and holds up nothing", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  await assert.rejects(Client.open({ url: node.url }), { code: "unauthenticated", reason: "no_device" });
  await assert.rejects(Client.open({ url: node.url, user: alice.user, password: "wrong password" }), { code: "unauthenticated" });
  await assert.rejects(register({ url: node.url, user: alice.user, password }), { code: "already_exists" });
  await assert.rejects(alice.send("nobody", "hi"), { code: "not_found" });
  await assert.rejects(alice.send("no body", "hi"), /to: must be/);
  await assert.rejects(alice.send(bob.user, "hi", { id: "1" }), /id: must be a UUID/);
  const misspelt = { code: "invalid_argument", message: /^ttl: is not an option.* ttlSeconds,/ };
  await assert.rejects(alice.send(bob.user, "hi", { ttl: 60 } as never), misspelt);
  await assert.rejects(alice.queue(bob.user, "hi", { ttl: 60 } as never), misspelt);
  await assert.rejects(alice.send("nobody", "hi", { ttl: undefined, timer: null } as never), { code: "not_found" });
  await assert.rejects(alice.send(bob.user, "x".repeat(600_000)), { code: "payload_too_large" });
  await assert.rejects(alice.groups.revokeInvite("g_1", ".."), /code: must not be/);
  await assert.rejects(alice.request("GET", "v1/devices"), /path: must start/);
  await assert.rejects(alice.media.upload(new Blob([new Uint8Array(1 << 20)], { type: "audio/mpeg" })), { code: "payload_too_large" });
  const { id } = await alice.queue("nobody", "hi");
  assert.equal((await alice.next("failed", (e) => e.message.id === id)).error.code, "not_found");
  assert.equal((await alice.send(bob.user, "hi")).order, 1);
});

test("a group is managed, and its members get its messages and events", async (t) => {
  const [alice, bob, carol] = [await signUp(t), await signUp(t), await signUp(t)];
  const { group, notAdded } = await alice.groups.create({ name: "Climbing", members: [bob.user, "nobody"] });
  assert.deepEqual(notAdded, [{ user: "nobody", code: "not_found" }]);
  await carol.groups.join(group, (await alice.groups.invite(group, 60)).code);
  await alice.groups.setRole(group, bob.user, "ADMIN");
  assert.equal((await bob.groups.update(group, { whoMaySend: "ADMINS" })).name, "Climbing");
  await assert.rejects(carol.send(group, "hi"), { code: "permission_denied" });
  const { order } = await alice.send(group, "hello");
  await alice.next("receipt", (r) => r.by === group && r.deliveredUpTo === order);
  assert.deepEqual((await alice.groups.receipts(group, order)).delivered.sort(), [bob.user, carol.user].sort());
  await carol.groups.leave(group);

  const live = [];
  for (const type of ["group", "group", "group", "group", "message", "group"] as const) live.push(await bob.next(type));
  assert.deepEqual(live.map((e) => (e.type === "group" ? e.change.type : e.type)), ["created", "added", "roleChanged", "updated", "message", "removed"]);
  assert.deepEqual(await bob.groups.history(group), { events: live, next: 6, end: true });
  assert.deepEqual((await bob.groups.members(group)).map((m) => m.role).sort(), ["ADMIN", "OWNER"]);
  assert.deepEqual((await bob.groups.list()).map((g) => [g.group, g.order]), [[group, 6]]);
  await alice.groups.delete(group);
  await assert.rejects(bob.groups.get(group), { code: "not_found" });
});

test("a channel's subscription continues from its position after a restart", async (t) => {
  const store = memoryStore();
  const [alice, bob] = [await signUp(t), await signUp(t, { store })];
  const { group } = await alice.groups.create({ type: "CHANNEL", members: [bob.user] });
  await alice.send(group, "first");
  await bob.subscribe(group);
  assert.equal((await bob.next("message")).message.order, 2);
  await bob.close();
  await alice.send(group, "second");
  const again = await open(t, { store });
  await again.subscribe(group);
  assert.equal((await again.next("message")).message.order, 3);
  await alice.groups.remove(group, bob.user);
  assert.equal((await again.next("unsubscribed")).error.reason, "removed");
});

test("profiles, blocks, contacts and status posts", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  const gif = new Blob(["GIF89a", Uint8Array.of(1, 0, 1, 0, 0x80, 0, 0, 0, 0, 0, 255, 255, 255, 0x2c, 0, 0, 0, 0, 1, 0, 1, 0, 0, 2, 2, 0x44, 1, 0, 0x3b)]); // one pixel
  const picture = await alice.media.uploadPicture(gif);
  assert.equal((await alice.account.update({ name: "Alice", picture, privacy: { lastSeen: "NOBODY" } })).privacy?.lastSeen, "NOBODY");
  const { privacy } = await alice.account.update({ privacy: { readReceipts: "NOBODY" } });
  assert.deepEqual(privacy, { lastSeen: "NOBODY", groups: "EVERYONE", readReceipts: "NOBODY" });
  assert.deepEqual(await bob.account.profile(alice.user), { user: alice.user, name: "Alice", picture, about: "", online: false });
  const fetched = await bob.media.downloadPicture(picture);
  assert.deepEqual([fetched.type, await fetched.text()], ["image/gif", await gif.text()]);

  await alice.account.block("..");
  assert.deepEqual(await alice.account.blocked(), [".."]);
  await alice.account.unblock("..");
  assert.deepEqual(await alice.account.blocked(), []);

  assert.deepEqual(await alice.contacts.lookup([bob.user, "nobody"]), [bob.user]);
  await Promise.all([alice.contacts.add(bob.user), bob.contacts.add(alice.user)]);
  const { id } = await alice.statuses.post("On holiday");
  assert.deepEqual((await bob.statuses.list()).map((p) => [p.id, p.content]), [[id, { type: "text", text: "On holiday" }]]);
  await bob.statuses.view(id);
  assert.deepEqual(await alice.statuses.viewers(id), [bob.user]);
  await alice.statuses.delete(id);
  await alice.contacts.remove(bob.user);
  assert.deepEqual([await alice.statuses.list(), await alice.contacts.list()], [[], []]);
});

test("the conversation list has unread counts and mutes", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  const { time } = await alice.send(bob.user, "hi");
  await bob.next("message");
  const mutedUntil = Math.round(Date.now() / 1000 + 3600) * 1000;
  await bob.conversations.mute(alice.user, mutedUntil);
  assert.deepEqual(await bob.conversations.list(), [{ conversation: alice.user, time, order: 1, unread: 1, muted: true, mutedUntil }]);
  await bob.conversations.unmute(alice.user);
  assert.equal((await bob.conversations.list())[0].muted, false);
});

test("an unlinked device closes and keeps its outbox for the next login; logging out empties the store", async (t) => {
  const store = memoryStore();
  const [phone, bob] = [await signUp(t, { store }), await signUp(t)];
  const laptop = await open(t, { user: phone.user, password });
  await assert.rejects(Client.open({ url: node.url, store, user: bob.user, password }), /the store belongs to/);
  await phone.close();
  await laptop.account.changePassword(password, "battery staple", { logoutOthers: true });

  const stale = await Client.open({ url: node.url, store });
  await stale.queue(bob.user, "typed before the client knew");
  await until("the client to close", () => stale.state.error?.reason === "device_unlinked");
  await assert.rejects(Client.open({ url: node.url, store }), { reason: "no_device" });
  const fresh = await open(t, { store, user: phone.user, password: "battery staple" });
  assert.equal((await bob.next("message")).message.from.device, 3);
  await fresh.logout();
  assert.deepEqual(await store.list(""), []);
  assert.deepEqual((await laptop.account.devices()).map((d) => d.device), [2]);
  await laptop.account.delete("battery staple");
  assert.equal(laptop.state.status, "closed");
});

test("an expired token is renewed without the password, for the connection and for REST", async (t) => {
  const short = await startNode({ args: ["--shards", "1", "--token-life", "3s"] });
  t.after(() => short.stop());
  const [store, restStore] = [memoryStore(), memoryStore()];
  await (await signUp(t, { url: short.url, store: restStore })).close();
  await (await signUp(t, { url: short.url, store })).close();
  const alice = await open(t, { url: short.url, store });
  await alice.next("state", (e) => e.state.error?.code === "unauthenticated");
  await until("the client to be online again", () => alice.state.synced);
  const bob = await Client.open({ url: short.url, store: restStore });
  await bob.close();
  assert.equal((await bob.account.profile()).user, bob.user);
});

test("a token source is asked again after a failure, and its refusal closes the client", async (t) => {
  const linked = await signUp(t);
  const { user, device } = linked;
  const { token } = await linked.request<{ token: string }>("POST", "/v1/tokens");
  await linked.close();
  const credentials = { user, device, token: "stale" };
  const asked: unknown[] = [];
  const alice = await open(t, {
    credentials,
    async tokenSource(who) {
      if (asked.push(who) === 1) throw new Error("the backend is down");
      return token;
    },
  });
  assert.equal(alice.state.status, "online");
  assert.deepEqual(asked, [{ user, device }, { user, device }]);

  const refused = await open(t, { credentials, tokenSource: () => Promise.reject(new RookeryError("unauthenticated", "logged out")) });
  assert.deepEqual([refused.state.status, refused.state.error?.message], ["closed", "logged out"]);

  const mistaken = await Client.open({ url: node.url, credentials, tokenSource: async () => ({ token }) as never });
  t.after(() => mistaken.close());
  await assert.rejects(mistaken.account.profile(), { code: "invalid_argument", message: "token: must be a string" });
});

test("transfers resume where they were cut, and a damaged file is refused", async (t) => {
  const alice = await signUp(t);
  const bytes = randomBytes(900_000);
  const realFetch = fetch;
  const calls: string[] = [];
  t.mock.method(globalThis, "fetch", async (url: string, init: RequestInit & { headers: Record<string, string> }) => {
    const count = calls.push(`${init.method} ${init.headers["Upload-Offset"] ?? init.headers.Range ?? ""}`.trim());
    const response = await realFetch(url, init);
    if (count === 3) throw new TypeError("the answer was lost");
    if (init.method !== "GET" || calls.indexOf("GET") !== count - 1) return response;
    const parts = [new Uint8Array(await response.arrayBuffer()).slice(0, 100_000)];
    return new Response(new ReadableStream({ pull: (c) => (parts.length > 0 ? c.enqueue(parts.pop()) : c.error(new TypeError("cut"))) }, { highWaterMark: 0 }), response);
  });

  const progress: number[] = [];
  const { type, media } = await alice.media.upload(new File([bytes], "page.html", { type: "text/html" }), { onProgress: (done, total) => progress.push(done / total) });
  assert.deepEqual(calls.slice(0, 4), ["POST", "PATCH 0", "PATCH 131072", "HEAD"]);
  assert.ok(Number(calls[4].split(" ")[1]) > 131_072 && progress.length > 3, calls.join());
  assert.deepEqual([type, progress.at(-1), progress], ["document", 1, progress.toSorted((a, b) => a - b)]);
  const file = await alice.media.download(media);
  assert.equal(calls.at(-1), "GET bytes=100000-");
  assert.deepEqual([file.type, bytes.equals(Buffer.from(await file.arrayBuffer()))], ["application/octet-stream", true]);

  for (const wrong of [{ sha256: "0".repeat(64) }, { key: new Uint8Array(32) }, { size: 10 }]) await assert.rejects(alice.media.download({ ...media, ...wrong }), { code: "media_damaged" });
  const stop = new AbortController();
  await assert.rejects(alice.media.upload(new Blob([bytes]), { signal: stop.signal, onProgress: (done) => done > 0 && stop.abort() }), { name: "AbortError" });
  assert.equal(calls.at(-1), "DELETE");
  await alice.media.renew(media.id);
  await alice.media.delete(media.id);
  await assert.rejects(alice.media.download(media), { code: "not_found" });
});

test("the Go SDK reads every content and file, and this SDK reads the Go SDK's", async (t) => {
  const alice = await signUp(t);
  await register({ url: node.url, user: "echo", password });
  const files = [0, 65_536, 200_000].map((size) => new File([randomBytes(size)], `Grüße ${size}.bin`));
  const contents: Content[] = [
    { type: "text", text: "hi 👋" },
    { type: "location", latitude: -33.8568, longitude: 0, accuracyMeters: 15, name: "<Here>" },
    { type: "contact", name: "Carol", phones: ["+12025550123"] },
    { type: "reaction", emoji: "" },
    { type: "edit", text: "See you at eight" },
    { type: "delete" },
    { type: "timer", seconds: 86_400 },
  ];
  const uploads = await Promise.all(files.map((file) => alice.media.upload(file, { caption: "a caption" })));
  for (const content of [...contents, ...uploads]) await alice.send("echo", content, { replyTo: newId() });
  const count = contents.length + files.length;
  await promisify(execFile)("go", ["run", "./testdata/echo", node.url, "echo", password, String(count)], { cwd: fileURLToPath(new URL(".", import.meta.url)) });

  const echoes: Message[] = [];
  while (echoes.length < count) echoes.push((await alice.next("message")).message);
  assert.deepEqual(echoes.slice(0, contents.length).map((m) => m.content), contents);
  for (const [i, { content }] of echoes.slice(contents.length).entries()) {
    assert.ok(content.type === "document");
    assert.notDeepEqual(content.media.key, uploads[i].media.key);
    assert.deepEqual([content.media.name, content.media.caption], [files[i].name, "a caption"]);
    assert.deepEqual(await (await alice.media.download(content.media)).arrayBuffer(), await files[i].arrayBuffer());
  }
});

test("a new device pages, searches, removes, exports and clears the server's history", async (t) => {
  const keeper = await startNode({ args: ["--shards", "1", "--history", "forever"] });
  t.after(() => keeper.stop());
  const { url } = keeper;
  const [alice, bob] = await Promise.all([signUp(t, { url }), signUp(t, { url })]);
  const offer: Content = { type: "text", text: "20 euros", custom: { type: "offer", data: { price: 20 } } };
  const first = await alice.send(bob.user, "Café");
  const id = newId();
  alice.draft(bob.user, id, "20");
  await bob.next("typing", (event) => event.id === id && event.draft === "20");
  await alice.send(bob.user, offer, { id, mentions: [bob.user] });

  const { state, conversations, history } = await open(t, { url, user: bob.user, password });
  const [{ last }] = await conversations.list();
  assert.deepEqual([state.history, last?.content, last?.mentions], [true, offer, [bob.user]]);
  const { before } = await history.page(alice.user, { limit: 1 });
  assert.deepEqual((await history.page(alice.user, { before })).events, [{ type: "message", message: { ...first, conversation: alice.user } }]);
  assert.deepEqual((await history.search("cafe")).messages.map((found) => found.id), [first.id]);

  await until("the sender's copy", async () => (await alice.history.page(bob.user)).events.length === 2);
  await alice.history.remove(bob.user, first.id);
  await bob.next("message", ({ message }) => message.replyTo === first.id && message.removedBy === alice.user);
  assert.equal(await (await history.export()).slice(0, 2).text(), "PK");
  await history.clear(alice.user);
  assert.deepEqual(await history.page(alice.user), { events: [] });

  const { group } = await alice.groups.create({ name: "Order" });
  const { pastVisible, data } = await alice.groups.update(group, { pastVisible: true, data: { order: 7 } });
  assert.deepEqual([pastVisible, data], [true, { order: 7 }]);

  await bob.send(alice.user, "unread");
  await alice.groups.update(group, { icon: "box" });
  await until("the group to move up", async () => (await alice.conversations.list())[0].conversation === group);
  const { conversations: newest, unreadTotal } = await alice.conversations.inbox({ limit: 1 });
  assert.deepEqual([unreadTotal, newest.map((item) => [item.name, item.picture, item.data])], [1, [["Order", "box", { order: 7 }]]]);
  assert.deepEqual((await alice.conversations.inbox({ unread: true })).conversations.map((item) => item.conversation), [bob.user]);

  const [{ order }] = (await alice.conversations.inbox({ unread: true })).conversations;
  await alice.next("message", ({ message }) => message.from.user === bob.user && message.order === order);
  await alice.read(bob.user, order);
  const { deliveredUpTo, undelivered } = await bob.next("receipt", ({ by, readUpTo }) => by === alice.user && readUpTo === order);
  assert.deepEqual((await bob.conversations.inbox()).conversations[0].receipt, { deliveredUpTo, readUpTo: order, undelivered });
});
