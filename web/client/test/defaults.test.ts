// With default options, a store stays one account's, and a logout or a close loses nothing silently.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { startNode, until, type TestNode } from "../../test/node.js";
import { openChats } from "../src/chats/index.js";
import { Client, memoryStore, register, type ClientOptions, type Credentials } from "../src/index.js";
import { fileStore } from "../src/node.js";

const password = "correct horse";
const nowhere = "http://127.0.0.1:1";
const root = await mkdtemp(join(tmpdir(), "rookery-defaults-"));
let node: TestNode;
let other: TestNode;

before(async () => {
  const args = ["--shards", "1", "--rate-login", "1000/1000"];
  [node, other] = await Promise.all([startNode({ args }), startNode({ args })]);
});
after(() => Promise.all([node.stop(), other.stop(), rm(root, { recursive: true, force: true })]));

async function open(t: TestContext, options: Partial<ClientOptions>): Promise<Client> {
  const client = await Client.open({ url: node.url, logger: false, ...options });
  t.after(() => client.close());
  return client;
}

async function signUp(t: TestContext, user: string, options: Partial<ClientOptions> = {}): Promise<Client> {
  await register({ url: options.url ?? node.url, user, password });
  return open(t, { user, password, ...options });
}

async function link(user: string, { url } = node): Promise<Credentials> {
  const response = await fetch(`${url}/v1/devices`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user, password }) });
  return (await response.json()) as Credentials;
}

async function filesOf(name: string): Promise<string> {
  const files = (await readdir(join(root, name), { withFileTypes: true })).filter((entry) => entry.isFile());
  return (await Promise.all(files.map((file) => readFile(join(root, name, file.name), "utf8").catch(() => "")))).join();
}

/** Returns a store that has one unsent message, and whose device has been unlinked. */
async function unlinkedWithOutbox(t: TestContext, user: string) {
  const store = memoryStore();
  await (await signUp(t, user, { store })).close();
  const offline = await open(t, { store, url: nowhere });
  await offline.queue(user, "unsent");
  await offline.close();
  const laptop = await open(t, { user, password });
  await laptop.account.unlink(offline.device);
  const stale = await open(t, { store });
  await until("the refusal", () => stale.state.status === "closed");
  await stale.close();
  return { store, laptop };
}

for (const release of ["this release", "0.8"]) {
  test(`the name's next owner inherits no outbox from ${release}, and the account's next device does`, async (t) => {
    const [ann, ben] = [await unlinkedWithOutbox(t, `ann${release.length}`), await unlinkedWithOutbox(t, `ben${release.length}`)];
    if (release === "0.8") for (const { store } of [ann, ben]) await store.write({ former: undefined }, true);
    await ann.laptop.account.delete(password);
    const lines: string[] = [];
    const logger = { warn: (line: string) => lines.push(line), error: () => undefined };
    assert.deepEqual((await signUp(t, ann.laptop.user, { store: ann.store, logger })).outbox, []);
    assert.match(lines.join(), /unsent messages of another account \(1\)/);
    assert.equal((await open(t, { store: ben.store, user: ben.laptop.user, password })).outbox.length, 1);
  });
}

test("another server gets no outbox, and cannot take over a store that has a device", async (t) => {
  const { store } = await unlinkedWithOutbox(t, "cat");
  await signUp(t, "cat", { url: other.url });
  const moved = await open(t, { store, url: other.url, user: "cat", password });
  assert.deepEqual(moved.outbox, []);
  await moved.close();

  // The first server has a device of the same number, under the same password.
  await assert.rejects(open(t, { store, user: "cat", password }), { reason: "other_server" });
  await assert.rejects(open(t, { store, credentials: await link("cat") }), { reason: "other_server" });
});

test("a password is checked although the store has a device, except for a bot", async (t) => {
  const login = { store: memoryStore(), user: "dan" };
  await (await signUp(t, "dan", login)).close();
  await assert.rejects(open(t, { ...login, password: "wrong password" }), { code: "unauthenticated" });
  await assert.rejects(open(t, { ...login, password, url: nowhere }), { code: "network" });
  await (await open(t, { ...login, url: nowhere })).close();
  const again = await open(t, { ...login, password });
  assert.equal(again.device, 1);
  await again.close();

  await (await signUp(t, "dans-user")).send("dan", "stop");
  await Client.run({ ...login, url: node.url, password: "an old password", logger: false }, (_, bot) => bot.close());
});

test("without a user, a store does not open while the token source fails", async (t) => {
  const store = memoryStore();
  await (await signUp(t, "eve", { store })).close();
  const tokenSource = () => Promise.reject(new Error("the backend is down"));
  await assert.rejects(open(t, { store, tokenSource }), { code: "network", message: /the backend is down/ });
  assert.equal((await open(t, { store, tokenSource, user: "eve" })).device, 1);
});

test("a token with another claim that equals the owner's id opens no store", async (t) => {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const keyFile = join(root, "issuer-keys");
  await writeFile(keyFile, JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] }));
  const { url, stop } = await startNode({ args: ["--shards", "1", "--issuer", "acme", "--issuer-keys", keyFile] });
  t.after(stop);
  const mint = (claims: object): string => {
    const parts = [{ alg: "EdDSA" }, { iss: "acme", exp: Math.floor(Date.now() / 1000) + 3600, ...claims }];
    const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
    return `${text}.${sign(null, Buffer.from(text), privateKey).toString("base64url")}`;
  };
  const store = memoryStore();
  const [bob, eve] = [{ sub: "bob" }, { sub: "eve", nickname: "bob" }];
  const sourceOf = (claims: object) => () => Promise.resolve(mint({ ...claims, device: 1 }));
  await (await open(t, { url, store, issuerToken: mint(bob) })).close();

  await assert.rejects(open(t, { url, store, issuerToken: mint(eve) }), { reason: "other_user" });
  await assert.rejects(open(t, { url, store, tokenSource: sourceOf(eve) }), { reason: "other_user" });
  for (const login of [{ issuerToken: mint(bob) }, { tokenSource: sourceOf(bob) }]) await (await open(t, { url, store, ...login })).close();

  // Nor does a renewal take such a token.
  await (await open(t, { url, issuerToken: mint(eve) })).close();
  const stale = await open(t, { url, credentials: { user: "bob", device: 1, token: "stale" }, tokenSource: sourceOf(eve) });
  await assert.rejects(stale.account.devices(), { reason: "other_user" });
});

test("a picture stays out of the HTTP cache, which no logout can erase", async (t) => {
  const client = await signUp(t, "pat");
  const id = await client.media.uploadPicture(await readFile(new URL("../../../client/internal/picture/testdata/animated.webp", import.meta.url)));
  const { mock } = t.mock.method(globalThis, "fetch");
  await client.media.downloadPicture(id);
  assert.equal(mock.calls.find(({ arguments: [url] }) => (url as string).includes(id))?.arguments[1]?.cache, "no-store");
});

test("a token source does not take a store to another server", async (t) => {
  await Promise.all([node, other].map(({ url }) => register({ url, user: "moved", password })));
  const [credentials, { token }] = [await link("moved"), await link("moved", other)];
  const client = await open(t, { url: other.url, credentials, tokenSource: () => Promise.resolve(token) });
  await assert.rejects(client.account.devices(), { reason: "other_server" });
});

test("a bot's own timer applies to its retry queue in an encrypted direct chat", async (t) => {
  const store = memoryStore();
  const [person, bot] = [await signUp(t, "tim", { store: memoryStore(), encrypt: true }), await signUp(t, "tims-bot", { store, encrypt: true })];
  person.receive(() => undefined);
  await Promise.all([person.encryption.status(), bot.encryption.status()]);
  await bot.send("tim", { type: "timer", seconds: 3600 });
  await person.send("tims-bot", "secret");
  await bot.send("tim", { type: "timer", seconds: 0 });

  const running = bot.run(() => Promise.reject(new Error("the database is down")));
  const [, saved] = await until("the failures", async () => (await store.list("chats/bot/aside/")).at(0));
  await bot.close();
  await running;
  assert.match(saved, /"timer":3600\b/);
});

test("new credentials replace a device that has keys only once that is unlinked", async (t) => {
  const store = memoryStore();
  const first = await signUp(t, "fay", { store, encrypt: true });
  await first.encryption.status();
  await first.close();
  const [records, credentials] = [await store.list(""), await link("fay")];
  await assert.rejects(open(t, { store, credentials }), { reason: "has_device" });
  assert.deepEqual(await store.list(""), records);

  await (await open(t, { user: "fay", password })).account.unlink(first.device);
  assert.equal((await open(t, { store, credentials })).device, credentials.device);
});

test("a logout first sends a file and the text after it, saves the vault, and leaves no file", async (t) => {
  const gus = await signUp(t, "gus", { store: fileStore(join(root, "gus")), encrypt: true });
  const [chats, hal] = [await openChats(gus), await signUp(t, "hal")];
  const received: string[] = [];
  hal.receive((event) => event.type === "message" && received.push(event.message.content.type));
  const key = await gus.recovery.createKey();
  await chats.timeline("hal").sendFile(new Blob(["a file"]), { type: "document" });
  await chats.timeline("hal").send("the last words");
  await gus.logout();

  assert.equal(await filesOf("gus"), "");
  const next = await open(t, { user: "gus", password, store: memoryStore(), encrypt: true });
  const restored = await openChats(next);
  await restored.recover(key);
  await until("the vault's message", () => restored.list.getSnapshot().some(({ last }) => last?.text === "the last words"), 10_000);
  await until("both messages", () => received.filter((type) => type !== "raw").join() === "document,text", 10_000);
});

test("a logout refuses while something is unsent, also in chats that are not open, unless the caller discards", async (t) => {
  const store = fileStore(join(root, "ida"));
  await (await signUp(t, "ida", { store })).close();
  const offline = await open(t, { store, url: nowhere });
  await (await openChats(offline, { allowPlaintext: true })).timeline("ida").sendFile(new Blob(["a file"]), { type: "document" });
  await offline.close();

  const ida = await open(t, { store });
  await assert.rejects(ida.logout(), { code: "failed_precondition", reason: "unsent" });
  assert.equal((await ida.account.devices()).length, 1);
  await ida.logout({ discard: true });
  assert.deepEqual(await store.list(""), []);
});

test("while a group is late, a logout erases the store, but neither it nor its repeat succeeds", async (t) => {
  const una = await signUp(t, "una", { store: fileStore(join(root, "una")) });
  await until("the session", () => una.state.status === "online");
  const { fetch } = globalThis;
  const lateGroup = t.mock.method(globalThis, "fetch", async (url: string, init: RequestInit) => {
    const response = await fetch(url, init);
    if (init.method !== "DELETE") return response;
    await until("the end of the session", () => una.state.status === "closed");
    return Response.json({ code: "unavailable", reason: "outcome_unknown" }, { status: 503 });
  });
  await assert.rejects(una.logout(), { reason: "outcome_unknown" });
  assert.equal(await filesOf("una"), "");
  await assert.rejects(una.logout(), { reason: "outcome_unknown" });
  await una.logout({ force: true });

  lateGroup.mock.mockImplementation(() => Promise.resolve(Response.json({ code: "unauthenticated", reason: "token_expired" }, { status: 401 })));
  await assert.rejects(una.logout(), { reason: "outcome_unknown" });

  lateGroup.mock.restore();
  await una.logout();
  assert.equal(await filesOf("una"), "");
});

test("a message that has failed stops a logout for a day, unless it is deleted", async (t) => {
  const oda = await signUp(t, "oda", { store: fileStore(join(root, "oda")) });
  const timeline = (await openChats(oda)).timeline("nobody");
  const id = await timeline.send("refused while the logout waits");
  await assert.rejects(oda.logout(), { reason: "unsent" });
  await assert.rejects(oda.logout(), { reason: "unsent" });
  await timeline.delete(id);
  await oda.logout();

  const store = fileStore(join(root, "pia"));
  const pia = await signUp(t, "pia", { store });
  await (await openChats(pia)).timeline("nobody").send("refused before the app ended");
  await until("the refusal", () => pia.outbox.length === 0);
  await pia.close();
  const next = await open(t, { store });
  await assert.rejects(next.logout(), { reason: "unsent" });
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + 86_400_000);
  await next.logout();
});

test("a logout refuses while the vault lacks a message, and an unlinking erases that message and the keys", async (t) => {
  const store = memoryStore();
  const jon = await signUp(t, "jon", { store, encrypt: true });
  jon.receive(() => undefined);
  await jon.recovery.createKey();
  const { fetch } = globalThis;
  t.mock.method(globalThis, "fetch", (url: string, init: RequestInit) => (url.includes("/vault") ? Promise.resolve(new Response("", { status: 403 })) : fetch(url, init)));
  await jon.send("jon", "a secret note");
  await assert.rejects(jon.logout(), { reason: "unsent", message: /vault/ });

  await (await open(t, { user: "jon", password })).account.unlink(jon.device);
  await until("the end of the device", () => jon.state.status === "closed");
  await jon.close();
  const left = (await store.list("")).map(([key]) => key).filter((key) => !/\/m\/(peer|group)\//.test(key));
  assert.deepEqual(left, ["encrypt", "former", "owner"]);
});

// These records are a fixture. Never write them again.
test("the next open finishes the erasure of an unlinked device, and spares a lost one's chats", async (t) => {
  for (const [reason, left] of [["device_unlinked", 0], ["device_lost", 1]] as const) {
    const store = memoryStore();
    await store.write({ owner: "ned", former: `{"device":1,"serverId":"a","reason":"${reason}"}`, "chats/note/device": "1" }, true);
    await assert.rejects(open(t, { store }), { reason: "no_device" });
    assert.equal((await store.list("chats/")).length, left);
  }

  // The server knows no such refresh token, as after an erasure.
  const store = memoryStore();
  await store.write({ owner: "ned", former: `{"device":1,"reason":"device_lost","token":"t","refreshToken":"rkr.bmVk.1.a"}`, "chats/note/device": "1" }, true);
  await assert.rejects(open(t, { store }), { reason: "no_device" });
  assert.deepEqual(await store.list("chats/"), []);
});

// This record is a fixture. Never regenerate it.
test("a device asks with its own token, and not with that of its source", async (t) => {
  const store = memoryStore();
  const login = `{"user":"ned","device":1,"token":"sourced","ownToken":"own","refreshToken":"rkr.bmVk.1.a","serverId":"a","savedAt":1}`;
  await store.write({ owner: "ned", login }, true);
  const { mock } = t.mock.method(globalThis, "fetch");
  await assert.rejects(open(t, { store, tokenSource: () => Promise.reject(new Error("the backend is down")) }), { code: "network" });
  assert.deepEqual(mock.calls.map(({ arguments: [, init] }) => new Headers(init?.headers).get("Authorization")), ["Bearer own"]);
});

test("a device that knows of its eviction keeps its chats, until its owner erases them", async (t) => {
  const store = fileStore(join(root, "eva"));
  const eva = await signUp(t, "eva", { store });
  await (await openChats(eva)).timeline("eva").send("a secret note");
  await until("the server's answer", async () => (await store.list("outbox/")).length === 0 && eva.outbox.length === 0);
  await eva.close();
  const logIn = () => open(t, { user: "eva", password, replaceOldest: true });
  for (let i = 0; i < 9; i++) await logIn();
  const owner = await logIn();
  const evicted = await open(t, { store });
  await until("the eviction", () => evicted.state.error?.reason === "device_lost");
  await evicted.close();

  for (const url of [node.url, nowhere, other.url]) await assert.rejects(open(t, { store, url }), { reason: "no_device" });
  assert.match(await filesOf("eva"), /a secret note/);
  await owner.account.unlinkEvicted();
  await assert.rejects(open(t, { store }), { reason: "no_device" });
  assert.doesNotMatch(await filesOf("eva"), /a secret note|rkr\./);
});

test("a text that is deleted for everyone leaves every file, also one that a crash has left", async (t) => {
  const store = fileStore(join(root, "kim"));
  await (await signUp(t, "kim", { store })).close();
  await writeFile(join(root, "kim", `${Buffer.from("outbox/1").toString("hex")}.record.new`), "a regret");
  const kim = await open(t, { store });
  const timeline = (await openChats(kim)).timeline("kim");
  const id = await timeline.send("a regret");
  await until("the server's answer", () => timeline.getSnapshot().messages[0]?.canEdit);
  await timeline.edit(id, "a worse regret");
  await timeline.delete(id);
  await until("the deletion", () => timeline.getSnapshot().messages[0]?.content.type === "deleted" && kim.outbox.length === 0);
  await kim.close();
  assert.doesNotMatch(await filesOf("kim"), /regret/);
});

test("without a store, encrypt is refused, and close sends what is queued or reports it", async (t) => {
  await assert.rejects(open(t, { url: nowhere, user: "lou", password, encrypt: true }), { code: "invalid_argument", message: /^store:/ });

  const [lou, max] = [await signUp(t, "lou"), await signUp(t, "max")];
  let received = false;
  max.receive((event) => (received ||= event.type === "message"));
  await lou.queue("max", "hello");
  await lou.close();
  await until("the message", () => received, 10_000);

  const offline = await open(t, { url: nowhere, credentials: await link("lou") });
  await offline.queue("max", "lost");
  await assert.rejects(offline.close(), { reason: "unsent" });
});
