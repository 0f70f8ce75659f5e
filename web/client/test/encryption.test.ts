// End-to-end encryption against a real node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { connect, createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { startNode, until, type TestNode } from "../../test/node.js";
import { Client, memoryStore, newId, register, type ClientEvent, type ClientOptions, type Message, type Store } from "../src/index.js";
import { fileStore } from "../src/node.js";

const password = "correct horse";
let node: TestNode;
let users = 0;
const folder = await mkdtemp(join(tmpdir(), "rookery-keys-"));

before(async () => (node = await startNode({ args: ["--shards", "2", "--rate-login", "1000/1000", "--time-to-live", "1000h"] })));
after(() => Promise.all([node.stop(), rm(folder, { recursive: true, force: true })]));

type Device = Client & {
  messages: Message[];
  events: ClientEvent[];
  /** Waits for the first event of a type that matches, and removes it. */
  next<T extends ClientEvent["type"]>(type: T, matches?: (event: Extract<ClientEvent, { type: T }>) => unknown): Promise<Extract<ClientEvent, { type: T }>>;
};

async function open(t: TestContext, options: Partial<ClientOptions>, messages: Message[] = []): Promise<Device> {
  const client = await Client.open({ url: node.url, store: memoryStore(), ...options });
  t.after(() => client.close());
  const events: ClientEvent[] = [];
  client.onAny((event) => events.push(event));
  client.receiveBatch((batch) => messages.push(...batch.flatMap((event) => (event.type === "message" ? event.message : []))));
  const next: Device["next"] = (type, matches = () => true) =>
    until(`the event ${type}`, () => {
      const i = events.findIndex((event) => event.type === type && matches(event as never));
      return (i >= 0 && events.splice(i, 1)[0]) as never;
    });
  return Object.assign(client, { messages, events, next });
}

async function link(t: TestContext, user: string, options: Partial<ClientOptions> = {}): Promise<Device> {
  const device = await open(t, { user, password, encrypt: true, ...options });
  if (device.encryption.enabled) await device.encryption.status();
  return device;
}

async function signUp(t: TestContext, options: Partial<ClientOptions> = {}): Promise<Device> {
  const user = `user${++users}`.padEnd(62, "x"); // long ids make keys that are too long for file names
  await register({ url: node.url, user, password });
  return link(t, user, options);
}

async function approve(by: Device, device: Device): Promise<void> {
  assert.equal(await by.encryption.approve((await device.encryption.status()).code ?? ""), device.device);
  await device.next("trust", (e) => e.change === "approved");
  assert.equal((await device.encryption.status()).approved, true);
}

async function secondDevice(t: TestContext, first: Device): Promise<Device> {
  const second = await link(t, first.user);
  await approve(first, second);
  return second;
}

/** Waits for a number of messages, and describes each as its protection and its text. */
async function shown(device: Device, count: number, conversation?: string): Promise<string[]> {
  const list = (): Message[] => device.messages.filter((m) => conversation === undefined || m.conversation === conversation);
  await until(`${count} messages on device ${device.device}`, () => list().length >= count);
  return list().map(({ protection = "plain", content }) => `${protection} ${content.type === "text" ? content.text : content.type}`);
}

async function serverHas(text: string): Promise<boolean> {
  const files = (await readdir(node.data, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile());
  const contents = await Promise.all(files.map((file) => readFile(join(file.parentPath, file.name)).catch(() => Buffer.alloc(0))));
  return node.log().includes(text) || contents.some((bytes) => bytes.includes(text));
}

const refused = (reason: string): object => ({ code: "failed_precondition", reason });

test("two users with two devices each talk directly and in a group across kill -9, and the server has none of it", async (t) => {
  const directory = join(folder, "bob");
  const [alice, firstRun] = [await signUp(t), await signUp(t, { store: fileStore(directory) })];
  const [alice2, bob2] = [await secondDevice(t, alice), await secondDevice(t, firstRun)];
  const { group } = await alice.groups.create({ members: [firstRun.user] });
  const texts = Array.from({ length: 20 }, (_, i) => `secret-marker ${i}`);
  const queue = (part: string[]): Promise<unknown> => Promise.all(part.flatMap((text) => [alice.queue(firstRun.user, text), alice.queue(group, text)]));

  await queue(texts.slice(0, 10));
  await until("the first message", () => firstRun.messages.length > 0);
  await node.kill();
  await firstRun.close();
  await queue(texts.slice(10));
  const bob = await open(t, { store: fileStore(directory) }, firstRun.messages);
  assert.equal(bob.encryption.enabled, true, "the store remembers the option");
  await node.start();

  const expected = texts.map((text) => `encrypted ${text}`);
  for (const device of [bob, bob2, alice2]) {
    assert.deepEqual(await shown(device, 20, device === alice2 ? bob.user : alice.user), expected);
    assert.deepEqual(await shown(device, 20, group), expected);
  }
  const reply = await bob.send(group, await bob.media.upload(new Blob(["secret-marker file"]), { name: "secret-marker.txt" }), { replyTo: bob.messages[0].id });
  assert.equal(reply.protection, "encrypted");
  const { message } = await alice.next("message");
  assert.deepEqual(message, reply);
  assert.equal(message.content.type === "document" && (await (await alice.media.download(message.content.media)).text()), "secret-marker file");
  assert.equal((await alice.groups.history(group)).events.filter((e) => e.type === "message" && e.message.protection === "unreadable").length, 21);
  await until("the last result", () => alice.outbox.length === 0);
  assert.equal(alice.events.filter((e) => e.type === "sent" || e.type === "failed").length, 40, "the messages that carry keys have no events");

  const bot = await signUp(t, { encrypt: false });
  assert.equal((await alice.send(bot.user, "public-marker")).protection, undefined);
  assert.deepEqual(await shown(bot, 1), ["plain public-marker"]);
  assert.deepEqual([await serverHas("public-marker"), await serverHas("secret-marker")], [true, false]);
});

test("a new device reads and writes nothing until it is approved, and then gets the history", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  await bob.send(alice.user, "before");
  const laptop = await link(t, alice.user);
  const { approved, code = "" } = await laptop.encryption.status();
  assert.equal(approved, false);
  assert.deepEqual(await alice.encryption.status(), { approved: true, waiting: [{ device: 2, code }] });
  await alice.next("trust", (e) => e.change === "unapprovedDevice" && e.device === 2);
  await assert.rejects(laptop.send(bob.user, "too early"), refused("device_not_approved"));
  await assert.rejects(laptop.encryption.isEncrypted(bob.user), refused("device_not_approved"));
  await assert.rejects(alice.encryption.approve("0000-0000-0000-0000-0000"), refused("wrong_code"));

  // Bob's list of devices is out of date, so the server refuses the first of these. None may pass it.
  await Promise.all(["1", "2", "3"].map((text) => bob.send(alice.user, text)));
  assert.deepEqual(await shown(alice, 4), ["encrypted before", "encrypted 1", "encrypted 2", "encrypted 3"]);
  assert.deepEqual((await bob.encryption.safety(alice.user)).excluded, [2]);

  await alice.encryption.approve(code.toLowerCase().replaceAll("-", ""));
  const { media } = await alice.media.upload(new Blob(['{"history":1}\n']), { type: "document" });
  await alice.encryption.sendHistory(2, media);
  assert.deepEqual((await laptop.next("trust", (e) => e.change === "historyReceived")).history, media);
  await laptop.send(bob.user, "approved");
  assert.deepEqual(await shown(bob, 1), ["encrypted approved"]);
});

test("a reset changes the safety number, and stops sends to a verified user until that is accepted", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  assert.equal(await bob.encryption.prepare(alice.user), true);
  const { number = "" } = await bob.encryption.safety(alice.user);
  assert.deepEqual(await alice.encryption.safety(bob.user), { number, verified: false, changed: false, excluded: [] });
  await bob.encryption.setVerified(alice.user, number, true);

  const phone = await link(t, alice.user);
  await phone.encryption.reset();
  await until("the old device to be unlinked", () => alice.state.status === "closed");
  await assert.rejects(bob.send(alice.user, "who is there?"), refused("safety_number_changed"));
  await bob.next("trust", (e) => e.change === "safetyNumberChanged" && e.user === alice.user);
  await assert.rejects(bob.encryption.setVerified(alice.user, number, true), refused("wrong_code"));
  await bob.encryption.setVerified(alice.user, (await bob.encryption.safety(alice.user)).number ?? "", false);
  await bob.send(alice.user, "welcome back");
  assert.deepEqual(await shown(phone, 1), ["encrypted welcome back"]);
});

test("a sender learns that a replaced device cannot read, and sends again; nobody is sent what nobody could read", async (t) => {
  const [anna, lost] = [await signUp(t), await signUp(t)];
  const { group } = await anna.groups.create({ members: [lost.user] });
  await anna.send(group, "hello");
  await shown(lost, 1);
  await lost.close();
  const sent = [await anna.send(lost.user, "directly"), await anna.send(group, "in the group")];

  const ben = await link(t, lost.user);
  await ben.encryption.reset();
  for (const { id, conversation } of sent) {
    assert.deepEqual(await anna.next("readability", (e) => e.id === id), { type: "readability", id, conversation, users: [ben.user], readable: false });
  }
  const { message } = await ben.next("message", (e) => e.message.id === sent[0].id);
  ben.read(anna.user, message.order);
  await anna.send(group, "with the new key");
  await ben.next("message", (e) => e.message.protection === "encrypted");
  assert.ok(!anna.events.some((e) => e.type === "receipt" && e.conversation === ben.user && e.readUpTo >= message.order));

  for (const { id, content } of sent) {
    await until("ben's new key", () => anna.encryption.sendAgain(id, ben.user).then(() => true, () => false));
    assert.deepEqual((await ben.next("message", (e) => e.message.id === id && e.message.replaces)).message.content, content);
    await anna.next("readability", (e) => e.id === id && e.readable);
  }
  await ben.logout();
  await assert.rejects(anna.send(ben.user, "anyone there?"), refused("no_readable_device"));
});

test("a message fails along with the one that it names, although the recipient is back", async (t) => {
  const [anna, gone] = [await signUp(t), await signUp(t)];
  await gone.logout();
  const { id } = await anna.queue(gone.user, "first");
  await anna.next("failed");
  const ben = await link(t, gone.user);
  if (!(await ben.encryption.status()).approved) await ben.encryption.reset();

  await assert.rejects(anna.send(ben.user, "second", { after: id }), refused("no_readable_device"));
  await Promise.all([anna.send(ben.user, "first", { id }), anna.send(ben.user, "second", { after: id })]);
  assert.deepEqual(await shown(ben, 2), ["encrypted first", "encrypted second"]);
});

test("a message that has waited does not go to an account key that came after its refusal", async (t) => {
  const [anna, gone] = [await signUp(t), await signUp(t)];
  const { number } = await anna.encryption.safety(gone.user);
  await gone.logout();
  await anna.queue(gone.user, "secret");
  const { safetyNumber } = (await anna.next("failed")).error;
  assert.ok(number && safetyNumber === number);

  const thief = await link(t, gone.user);
  if (!(await thief.encryption.status()).approved) await thief.encryption.reset();
  await assert.rejects(anna.send(thief.user, "secret", { safetyNumber }), refused("reset_while_waiting"));
  await anna.send(thief.user, "is that you?", { safetyNumber: (await anna.encryption.safety(thief.user)).number });
  assert.deepEqual(await shown(thief, 1), ["encrypted is that you?"]);
});

/** A way to the node that can withhold a connection's answers. It stops after the chunk that has `gate.after`. */
async function gatedNode(t: TestContext) {
  const gate = { url: "", after: "nothing yet", resume: (): void => undefined };
  const { port, hostname } = new URL(node.url);
  const server = createServer((client) => {
    const upstream = connect(Number(port), hostname);
    for (const socket of [client, upstream]) socket.on("error", () => undefined).on("close", () => [client, upstream].forEach((end) => end.destroy()));
    t.after(() => client.destroy());
    client.pipe(upstream);
    upstream.on("data", (chunk: Buffer) => {
      client.write(chunk);
      if (!chunk.includes(gate.after)) return;
      upstream.pause();
      gate.resume = () => void upstream.resume();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  gate.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return gate;
}

test("30 messages take two round trips, and keep their order when the recipient's devices change", async (t) => {
  const gate = await gatedNode(t);
  const [anna, ben] = [await signUp(t, { url: gate.url }), await signUp(t)];
  const texts = Array.from({ length: 60 }, (_, i) => String(i));
  const expected = texts.map((text) => `encrypted ${text}`);
  const queue = (part: string[], id: string): Promise<unknown> => Promise.all(part.map((text, i) => anna.queue(ben.user, text, i === 0 ? { id } : {})));

  await queue(texts.slice(0, 30), (gate.after = newId()));
  assert.deepEqual(await shown(ben, 30), expected.slice(0, 30), "only the first message has had its answer");

  // Up to 32 messages are in flight, so some of these meet the new device, and others wait behind them.
  const laptop = await secondDevice(t, ben);
  await queue(texts.slice(30), newId());
  gate.resume();
  assert.deepEqual(await shown(ben, 60), expected);

  // The new device also gets the earlier messages whose acks had not reached the server when it was linked.
  const later = expected.slice(30);
  await until("the last message on the new device", () => laptop.messages.some(({ content }) => content.type === "text" && content.text === texts.at(-1)));
  assert.deepEqual((await shown(laptop, 30)).filter((line) => later.includes(line)), later);
});

test("users who are added together come in one event, and are announced", async (t) => {
  const [anna, ben, carol, dave] = [await signUp(t), await signUp(t), await signUp(t), await signUp(t)];
  const { group } = await anna.groups.create({ members: [ben.user], encrypted: true });
  await anna.send(group, "hello");
  await shown(ben, 1);
  assert.deepEqual(await ben.groups.addMany(group, [carol.user, "nobody", dave.user]), [{ user: "nobody", code: "not_found" }]);
  assert.deepEqual((await anna.next("readers", (e) => e.source === "announced")).users.toSorted(), [carol.user, dave.user].toSorted());
  await anna.send(group, "welcome");
  for (const newcomer of [carol, dave]) assert.deepEqual(await shown(newcomer, 1), ["encrypted welcome"]);
  assert.equal((await anna.groups.history(group)).events.filter((e) => e.type !== "message").length, 2);
});

test("members and contacts that no approved device added are reported, and a group keeps its order when it changes", async (t) => {
  const [anna, ben, carol, eve] = [await signUp(t), await signUp(t), await signUp(t), await signUp(t)];
  const { group } = await anna.groups.create({ members: [ben.user], encrypted: true });
  await anna.send(group, "hello");
  await shown(ben, 1);
  await ben.groups.add(group, carol.user);
  assert.deepEqual(await anna.next("readers", (e) => e.source === "announced"), { type: "readers", group, users: [carol.user], source: "announced", by: ben.user });

  const texts = Array.from({ length: 60 }, (_, i) => String(i));
  await Promise.all([...texts.map((text) => anna.send(group, text)), ben.request("PUT", `/v1/groups/${group}/members/${eve.user}`, {}), link(t, carol.user)]);
  await anna.send(group, "last");
  assert.deepEqual(await shown(ben, 62), ["hello", ...texts, "last"].map((text) => `encrypted ${text}`));
  assert.deepEqual((await anna.next("readers", (e) => e.source === "unannounced")).users, [eve.user]);

  await anna.contacts.add(ben.user);
  await anna.request("PUT", `/v1/contacts/${eve.user}`);
  assert.deepEqual(await anna.encryption.unannouncedContacts(), [eve.user]);
});

test("signals and status posts are encrypted, and plaintext in an encrypted conversation is marked", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  const old = await link(t, bob.user, { encrypt: false });
  await until("all to be online", () => [alice, bob, old].every((device) => device.state.synced));
  alice.signal(bob.user, "offer", { wake: true });
  const { bytes, protection } = await bob.next("signal");
  assert.deepEqual([Buffer.from(bytes).toString(), protection], ["offer", "encrypted"]);
  assert.ok(!Buffer.from((await old.next("signal")).bytes).includes("offer"));

  await Promise.all([alice.contacts.add(bob.user), bob.contacts.add(alice.user)]);
  await alice.statuses.post("on holiday");
  const post = await until("the post's key", async () => (await bob.statuses.list()).find((p) => p.protection === "encrypted"));
  assert.deepEqual(post.content, { type: "text", text: "on holiday" });
  assert.equal((await old.statuses.list())[0].content.type, "raw");

  await old.send(alice.user, "from an old client", { allowPlaintext: true });
  assert.deepEqual(await shown(alice, 1), ["downgraded from an old client"]);
  assert.equal(await old.encryption.isEncrypted(alice.user), false);
  await assert.rejects(old.encryption.status(), refused("encryption_off"));
  await assert.rejects(alice.send(bob.user, "x".repeat(1 << 20)), { code: "payload_too_large" });
  await assert.rejects(alice.encryption.safety("g_1"), { code: "invalid_argument" });
  await assert.rejects(alice.encryption.status({ signal: AbortSignal.abort() }), { name: "AbortError" });
});

test("a stranger's message is handled before the client is synced", async (t) => {
  const store = memoryStore();
  const [alice, away] = [await signUp(t), await signUp(t, { store })];
  await away.close();
  await alice.send(away.user, "hello");
  const bob = await open(t, { store });
  assert.equal(await new Promise((resolve) => bob.on("state", (e) => e.state.synced && resolve(bob.messages.length))), 1);
});

test("a client with the option talks unencrypted through a server without a key directory", async (t) => {
  const real = fetch;
  const missing = (): Response => Response.json({ code: "not_found", detail: "no such route" }, { status: 404 });
  t.mock.method(globalThis, "fetch", (url: string, init: RequestInit) => (/prekeys|identities/.test(url) ? Promise.resolve(missing()) : real(url, init)));
  const [alice, bob] = [await signUp(t), await signUp(t)];
  assert.match((await alice.encryption.status()).problem ?? "", /refused this device's keys/);
  assert.equal(await alice.encryption.isEncrypted(bob.user), false);
  await alice.send(bob.user, "hello");
  assert.deepEqual(await shown(bob, 1), ["plain hello"]);
});

test("a store that fails at any write loses no message and repeats none", async (t) => {
  const records = memoryStore();
  let writesLeft = Infinity;
  const store: Store = { list: records.list, write: (changes, durable) => (writesLeft-- > 0 ? records.write(changes, durable) : Promise.reject(new Error("power cut"))) };
  const alice = await signUp(t);
  let bob = await signUp(t, { store });
  const texts = Array.from({ length: 8 }, (_, i) => String(i));
  for (const [i, text] of texts.entries()) {
    await bob.queue(alice.user, text);
    writesLeft = i;
    await alice.send(bob.user, text);
    await until("the failure or the messages", () => bob.state.status === "closed" || (bob.outbox.length === 0 && bob.events.some((e) => e.type === "message")));
    await bob.close();
    writesLeft = Infinity;
    bob = await open(t, { store }, bob.messages);
  }
  const expected = texts.map((text) => `encrypted ${text}`);
  assert.deepEqual(await shown(alice, 8), expected);
  // The handler's call is repeated if the store fails right after it.
  await until("all messages", () => new Set(bob.messages.map((m) => m.id)).size === 8);
  assert.deepEqual([...new Set(await shown(bob, 8))], expected);
});

test("a store that links a new device makes new keys, and keeps encrypting", async (t) => {
  const store = memoryStore();
  const [alice, bob] = [await signUp(t, { store }), await signUp(t)];
  await alice.send(bob.user, "1");
  await alice.account.unlink(alice.device);
  await until("the client to close", () => alice.state.status === "closed");
  await alice.close();
  const again = await open(t, { user: alice.user, password, store });
  await again.send(bob.user, "2");
  assert.deepEqual(await shown(bob, 2), ["encrypted 1", "encrypted 2"]);
  await bob.next("trust", (e) => e.change === "safetyNumberChanged");
  assert.deepEqual(await store.list(`e2ee/${alice.user}/${alice.device}/`), []);
  await again.logout();
  assert.deepEqual(await store.list(""), []);
});

test("beyond the limit of lookups, a message to a stranger fails and holds back no other", { skip: Date.now() % 86_400_000 > 86_000_000, timeout: 120_000 }, async (t) => {
  const [alice, bob] = await Promise.all([signUp(t), signUp(t)]);
  await alice.contacts.lookup([bob.user, ...Array.from({ length: 999 }, (_, i) => `u${i}`)]);
  await Promise.all([assert.rejects(alice.send("stranger", "hi"), { reason: "encryption_failed" }), alice.send(bob.user, "hi")]);
  assert.deepEqual(await shown(bob, 1), ["encrypted hi"]);
});

test("an encrypted group has mentions and an admin's deletion, but no drafts in either direction", async (t) => {
  const [alice, bob, bot] = await Promise.all([signUp(t), signUp(t), signUp(t, { encrypt: false })]);
  const { group } = await alice.groups.create({ name: "Secret", members: [bob.user, bot.user], encrypted: true });
  await bot.next("group");
  const { id } = await bob.send(group, "hello", { mentions: [alice.user] });
  assert.deepEqual((await alice.next("message")).message.mentions, [alice.user]);
  for (const [writer, reader] of [[alice, bot], [bot, alice]]) {
    writer.draft(group, newId(), "plaintext");
    assert.equal((await reader.next("typing")).draft, undefined);
  }
  await alice.send(group, { type: "delete" }, { replyTo: id });
  assert.equal((await bob.next("message")).message.removedBy, alice.user);
});

test("history.remove reaches the devices of an encrypted chat, and sends one deletion", async (t) => {
  const [alice, bob] = await Promise.all([signUp(t), signUp(t)]);
  const { id } = await alice.send(bob.user, "secret");
  await shown(bob, 1);
  await alice.history.remove(bob.user, id);
  await alice.history.remove(bob.user, id).catch(() => undefined);
  await alice.send(bob.user, "later");
  await bob.next("message", ({ message }) => message.content.type === "text" && message.content.text === "later");
  assert.deepEqual(await shown(bob, 2), ["encrypted secret", "encrypted delete", "encrypted later"]);
  assert.equal(bob.messages[1].replyTo, id);
});

test("an encrypting bot answers what is in its retry queue, unless that was deleted", async (t) => {
  const [alice, account] = [await signUp(t), { url: node.url, user: "bot", password }];
  await register(account);
  const store = memoryStore();
  const bot = await Client.open({ ...account, store, encrypt: true, logger: false });
  t.after(() => bot.close());
  let isDown = true;
  const ended = bot.run(async (message) => {
    isDown &&= !(await store.list("chats/bot/aside/")).some(([, value]) => value.includes("later"));
    if (isDown) throw new Error("the database is down");
    if (message.text) await message.reply(message.text);
  });
  await bot.encryption.status();
  await alice.send(bot.user, "kept");
  const { id } = await alice.send(bot.user, "deleted");
  await alice.send(bot.user, { type: "delete" }, { replyTo: id });
  await alice.send(bot.user, "later");
  assert.deepEqual(await shown(alice, 2), ["encrypted kept", "encrypted later"]);
  await Promise.all([bot.close(), ended]);
});

test("a client learns how long the server and the sender let a message wait", async (t) => {
  const [alice, bob] = [await signUp(t), await signUp(t)];
  await alice.send(bob.user, "lasting");
  await alice.send(bob.user, "fleeting", { ttlSeconds: 3600 });
  assert.deepEqual(await shown(bob, 2), ["encrypted lasting", "encrypted fleeting"]);
  assert.deepEqual(bob.messages.map(({ time, expires }) => expires && Math.round((expires - time) / 60_000)), [undefined, 60]);
  assert.equal(bob.state.timeToLiveMs, 1000 * 3_600_000);
});

test("a message waits for the keys of a quarantined user, and holds up no other", async (t) => {
  const [alice, bob, carol] = [await signUp(t), await signUp(t), await signUp(t)];
  const { fetch } = globalThis;
  const refusal = { code: "unavailable", reason: "quarantined", detail: "quarantined", retryable: true, retryAfterMs: 5000 };
  const quarantine = t.mock.method(globalThis, "fetch", async (url: string, init?: RequestInit) =>
    typeof init?.body === "string" && init.body.includes(bob.user) ? Response.json(refusal, { status: 503, headers: { "Content-Type": "application/problem+json" } }) : fetch(url, init),
  );
  await alice.queue(bob.user, "one");
  await alice.queue(bob.user, "two");
  await alice.send(carol.user, "other");
  await alice.next("delayed", ({ error }) => error.reason === "quarantined");

  quarantine.mock.restore();
  assert.deepEqual(await shown(bob, 2), ["encrypted one", "encrypted two"]);
});
