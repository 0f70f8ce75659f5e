// The parts that only a browser has: IndexedDB, tabs and the canvas.

import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes, sign, type KeyObject } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { build, preview, type PreviewServer } from "vite";
import { startBrowser } from "../../test/browser.js";
import { freeAddress, startNode, until, type TestNode } from "../../test/node.js";
import type * as model from "../src/chats/index.js";
import * as nodeSdk from "../src/index.js";

// The globals of a test page.
declare const sdk: typeof nodeSdk;
declare const client: nodeSdk.Client;
declare const openChats: typeof model.openChats;
declare const runInIndexedDB: (files: string[][]) => Promise<void>;
declare const chats: model.Chats;
declare const handled: string[];
declare const heard: string[];

const password = "correct horse";
let node: TestNode;
let browser: Browser;
let server: PreviewServer;
let root: string;
let port: number;

before(async () => {
  root = await mkdtemp(join(tmpdir(), "rookery-page-"));
  port = Number((await freeAddress()).split(":")[1]);
  await writeFile(join(root, "index.html"), `<script type="module">
    import * as sdk from "src/index.ts";
    import { openChats } from "src/chats/index.ts";
    import { leasingStores } from "src/lease.ts";
    import { runInIndexedDB } from "test/chats/scenario-page.ts";
    Object.assign(window, { sdk, openChats, leasingStores, runInIndexedDB });
  </script>`);
  const alias = { src: fileURLToPath(new URL("../src", import.meta.url)), test: fileURLToPath(new URL(".", import.meta.url)) };
  await build({ root, configFile: false, logLevel: "error", resolve: { alias } });
  server = await preview({ root, configFile: false, preview: { host: "127.0.0.1", port, strictPort: true, allowedHosts: true } });
  node = await startNode({ args: ["--shards", "2", "--cors-origin", "*"] });
  // A page from this name is not a secure context, although it is on loopback.
  browser = await startBrowser({ hosts: ["plain.test"] });
});

after(async () => {
  await Promise.all([browser?.close(), server?.close(), node?.stop()]);
  await rm(root, { recursive: true, force: true });
});

async function openTab(context: BrowserContext, host: string, user: string, encrypt = false, login: { password?: string } = { password }): Promise<Page> {
  const page = await context.newPage();
  await page.goto(`http://${host}:${port}/`);
  await page.evaluate(async (options) => {
    Object.assign(window, { handled: [], heard: [], client: await sdk.Client.open({ ...options, store: sdk.indexedDBStore("test") }) });
    client.receive((e) => e.type === "message" && e.message.content.type === "text" && handled.push(e.message.content.text));
    client.on("message", (e) => e.message.content.type === "text" && heard.push(e.message.content.text));
  }, { url: node.url, user, encrypt, ...login });
  return page;
}

for (const host of ["127.0.0.1", "plain.test"]) {
  test(`three tabs at ${host} share one device, and the next takes over when one closes`, async (t) => {
    const [user, peer] = [`alice@${host}`, `bob@${host}`];
    for (const name of [user, peer]) await nodeSdk.register({ url: node.url, user: name, password });
    const bob = await nodeSdk.Client.open({ url: node.url, user: peer, password });
    const context = await browser.newContext();
    t.after(() => Promise.all([bob.close(), context.close()]));
    const received: nodeSdk.Content[] = [];
    bob.receive((e) => e.type === "message" && received.push(e.message.content));
    const tabs = await Promise.all([0, 1, 2].map(() => openTab(context, host, user)));
    assert.equal(await tabs[0].evaluate(() => isSecureContext), host === "127.0.0.1");
    assert.equal((await tabs[0].evaluate(() => client.account.devices())).length, 1);

    for (const round of ["1", "2", "3"]) {
      await Promise.all(tabs.map((tab) => tab.evaluate((to) => client.watch([to]), peer)));
      for (const tab of tabs) await tab.evaluate(([to, text]) => client.send(to, text), [peer, round]);
      await bob.send(user, round);
      for (const tab of tabs) {
        await tab.waitForFunction(([text, from]) => heard.includes(text) && client.state.synced && client.outbox.length === 0 && client.presence(from)?.online, [round, peer], { polling: 20 });
        assert.deepEqual(await tab.evaluate(() => heard), ["1", "2", "3"].slice(0, Number(round)));
      }
      const stored = await Promise.all(tabs.map((tab) => tab.evaluate(() => handled)));
      assert.deepEqual(stored.flat(), [round], "one tab runs the handler");
      await tabs[0].evaluate(() => sdk.indexedDBStore("test").list("")); // waits for the writes, so that closing repeats nothing
      if (tabs.length > 1) await tabs.splice(stored.findIndex((list) => list.length > 0), 1)[0].close();
    }

    // What is queued while the node is down outlasts the last tab.
    const file = await tabs[0].evaluate(async () => (await client.media.upload(new Blob(["x".repeat(200_000)]))).media).then((media) => bob.media.download(media));
    assert.equal(await file.text(), "x".repeat(200_000));
    await node.kill();
    await tabs[0].evaluate((to) => client.queue(to, "offline"), peer);
    await tabs[0].close();
    const [first, second] = [await openTab(context, host, user, false, {}), await openTab(context, host, user, false, {})];
    assert.equal(await second.evaluate(() => client.outbox.length), 1);
    await node.start();
    await until("all messages", () => received.length >= 7);
    assert.deepEqual(received.map((c) => c.type === "text" && c.text), ["1", "1", "1", "2", "2", "3", "offline"]);

    await second.evaluate(() => client.logout());
    await first.waitForFunction(() => client.state.status === "closed" && client.state.error?.code === "unauthenticated", undefined, { polling: 20 });
  });
}

test("a photo is turned upright, reduced, loses its metadata, and stays out of the HTTP cache", async (t) => {
  await nodeSdk.register({ url: node.url, user: "photographer", password });
  const context = await browser.newContext();
  t.after(() => context.close());
  const page = await openTab(context, "127.0.0.1", "photographer");
  const result = await page.evaluate(async (url) => {
    const canvas = new OffscreenCanvas(3000, 1500);
    canvas.getContext("2d")?.fillRect(0, 0, 10, 10);
    const jpeg = await canvas.convertToBlob({ type: "image/jpeg" });
    const exif = "Exif\0\0MM\0\x2a\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0where I live"; // orientation 6
    const segment = Uint8Array.from(`\xff\xe1\0${String.fromCharCode(exif.length + 2)}${exif}`, (c) => c.charCodeAt(0));
    const content = await client.media.upload(new File([jpeg.slice(0, 2), segment, jpeg.slice(2)], "photo.dat"));
    const { media } = (await client.queue("photographer", content)).content as typeof content;
    const file = await client.media.download(media);
    const cached = (await fetch(`${url}/v1/media/${media.id}`)).ok; // without a token, only the browser's cache gives the file
    const broken = await client.media.upload(jpeg.slice(0, 50)).catch((e) => e.code);
    return [content.type, media.name, media.width, media.height, Boolean(media.thumbnail), file.type, (await file.text()).includes("where I live"), broken, cached];
  }, node.url);
  assert.deepEqual(result, ["image", "photo.jpg", 1080, 2160, true, "image/jpeg", false, "bad_image", false]);
});

test("the connected tab encrypts in a worker for all tabs, and the next one continues with its keys", async (t) => {
  for (const user of ["carol", "dave"]) await nodeSdk.register({ url: node.url, user, password });
  const dave = await nodeSdk.Client.open({ url: node.url, user: "dave", password, encrypt: true, store: nodeSdk.memoryStore() });
  const context = await browser.newContext();
  t.after(() => Promise.all([dave.close(), context.close()]));
  const received: nodeSdk.Message[] = [];
  dave.receive((e) => e.type === "message" && received.push(e.message));
  await dave.encryption.status();

  const first = await openTab(context, "plain.test", "carol");
  await first.waitForFunction(() => client.state.synced, undefined, { polling: 20 });
  assert.equal(first.workers().length, 0, "the module is loaded on demand");
  const second = await openTab(context, "plain.test", "carol", true);
  await second.evaluate(() => client.send("dave", "1"));
  assert.deepEqual([first.workers().length, second.workers().length, await first.evaluate(() => client.encryption.enabled)], [1, 0, true]);
  const { number } = await second.evaluate(() => client.encryption.safety("dave"));
  assert.equal(number, (await dave.encryption.safety("carol")).number);

  await first.close();
  assert.equal((await second.evaluate(() => client.encryption.safety("dave"))).number, number);
  await second.evaluate(() => client.send("dave", "2"));
  assert.equal((await dave.send("carol", "3")).protection, "encrypted");
  await second.waitForFunction(() => handled.includes("3"), undefined, { polling: 20 });
  await until("both messages", () => received.length >= 2);
  assert.deepEqual(received.map((m) => [m.protection, m.content]), ["1", "2"].map((text) => ["encrypted", { type: "text", text }]));
});

/** Stops a tab's scripts between two of its transactions, and returns the function that wakes it. Its events wait meanwhile. */
async function suspend(tab: Page): Promise<() => void> {
  const address = await freeAddress();
  const alarm = createServer().listen(Number(address.split(":")[1]), "127.0.0.1").unref();
  const asleep = once(alarm, "request");
  await tab.evaluate(`setTimeout(function block() {
    if (transactions > 0) return setTimeout(block);
    const request = new XMLHttpRequest();
    request.open("GET", "http://${address}/", false);
    request.send();
  })`);
  await asleep;
  return () => alarm.close().closeAllConnections();
}

/** Counts open transactions. With `unaware`, a tab never hears that its lock was taken, which is the worst order of events. */
const watchTab = `{
  window.transactions = 0;
  const { transaction } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function (...args) {
    const tx = transaction.apply(this, args);
    transactions++;
    for (const end of ["complete", "abort"]) tx.addEventListener(end, () => transactions--);
    return tx;
  };
  const request = navigator.locks?.request.bind(navigator.locks);
  if (request) navigator.locks.request = (...args) => request(...args).catch((e) => window.unaware ? undefined : Promise.reject(e));
}`;

for (const encrypt of [false, true]) {
  test(`a tab takes over from a suspended one, which repeats nothing when it wakes (encrypt: ${encrypt})`, async (t) => {
    const [user, peer] = [`sleeper-${encrypt}`, `friend-${encrypt}`];
    for (const name of [user, peer]) await nodeSdk.register({ url: node.url, user: name, password });
    const friend = await nodeSdk.Client.open({ url: node.url, user: peer, password, encrypt, store: nodeSdk.memoryStore() });
    const context = await browser.newContext();
    t.after(() => Promise.all([friend.close(), context.close()]));
    const received: string[] = [];
    friend.receive((e) => e.type === "message" && received.push(e.message.content.type === "text" ? e.message.content.text : "unreadable"));
    if (encrypt) await friend.encryption.status();
    const exchange = async (tab: Page, text: string): Promise<void> => {
      assert.equal((await friend.send(user, text)).protection === "encrypted", encrypt);
      await tab.evaluate(([to, text]) => client.queue(to, text), [peer, text]);
      await until(`"${text}" both ways`, () => received.includes(text) && tab.evaluate((text) => heard.includes(text) && client.outbox.length === 0, text));
    };

    await context.addInitScript(watchTab);
    const first = await openTab(context, "127.0.0.1", user, encrypt);
    if (encrypt) await first.evaluate(() => client.encryption.status());
    const second = await openTab(context, "127.0.0.1", user, encrypt);
    await exchange(first, "before");

    await first.evaluate("window.unaware = true");
    const wake = await suspend(first);
    await exchange(second, "asleep");
    wake();
    await exchange(first, "awake");
    assert.deepEqual(await second.evaluate(() => [handled, heard]), [["asleep", "awake"], ["before", "asleep", "awake"]]);

    await second.evaluate(() => client.close());
    await exchange(first, "alone");
    const all = ["before", "asleep", "awake", "alone"];
    assert.deepEqual(await first.evaluate(() => [handled, heard]), [["before", "alone"], all]);
    assert.deepEqual(received, all);
  });
}

test("a lease is not taken from a tab that answers, and a lost lease writes nothing", async (t) => {
  const page = await browser.newPage();
  t.after(() => page.close());
  await page.clock.install();
  await page.goto(`http://127.0.0.1:${port}/`);
  await page.clock.pauseAt(Date.now() + 60_000);
  await page.evaluate(`{
    window.store = sdk.indexedDBStore("test");
    window.leases = [];
    window.losses = 0;
    window.ask = () => void leasingStores.get(store)(() => losses++, new AbortController().signal).then((lease) => leases.push(lease));
    store.write({ login: "{}" }, true).then(ask);
  }`);
  const leasesAfterWaiting = async (): Promise<unknown> => {
    for (let second = 0; second < 8; second++) {
      await page.clock.runFor(1000);
      await page.evaluate("navigator.locks.query().then(() => store.list(''))");
    }
    return page.evaluate("leases.length");
  };
  await until("the first lease", () => page.evaluate("leases.length"));
  await page.evaluate("ask()");
  assert.equal(await leasesAfterWaiting(), 1);

  await page.evaluate("void (BroadcastChannel.prototype.postMessage = () => {})");
  await until("the second lease", async () => (await leasesAfterWaiting()) === 2);
  await page.evaluate("leases[1].write({ key: 'new' }, true)");
  await assert.rejects(page.evaluate("leases[0].write({ key: 'old' }, true)"));
  assert.deepEqual(await page.evaluate("Promise.all([store.list('key'), losses])"), [[["key", "new"]], 1]);

  // Tabs of two releases share this record. A tab takes over by writing its id there.
  await page.evaluate("store.write({ lease: '01a2d18c-5e40-7b3f-9a61-4c0de27f8b15' }, false)");
  await assert.rejects(page.evaluate("leases[1].write({ key: 'late' }, true)"));
  assert.equal(await page.evaluate("leases[1].isLost()"), true);
});

/** Creates a user with ten approved devices, which have published keys and never connect. */
async function createMember(user: string, apiKey: string): Promise<void> {
  const call = async (method: string, path: string, token: string, body: object): Promise<nodeSdk.Credentials> => {
    const response = await fetch(`${node.url}/v1${path}`, { method, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" }, body: JSON.stringify(body) });
    assert.ok(response.ok, `${path}: ${response.status}`);
    return response.json();
  };
  const raw = (key: KeyObject): Buffer => key.export({ type: "spki", format: "der" }).subarray(-32);
  const signed = (text: string, bytes: Buffer, key: KeyObject): Buffer => sign(null, Buffer.concat([Buffer.from(text), bytes]), key);
  const account = generateKeyPairSync("ed25519");
  await call("PUT", `/server/users/${user}`, apiKey, {});
  for (let i = 0; i < 10; i++) {
    const { device, token } = await call("POST", `/server/users/${user}/devices`, apiKey, {});
    const [signing, key] = [generateKeyPairSync("ed25519"), randomBytes(32)];
    const identity = Buffer.concat([randomBytes(32), raw(signing.publicKey)]);
    const certificate = Buffer.concat([raw(account.publicKey), signed(`rookery device v1\0${user}/${device}\0`, identity, account.privateKey)]);
    const prekeys = [{ kind: "curve25519", id: "1", key: key.toString("base64"), signature: signed("rookery prekey v1\0", key, signing.privateKey).toString("base64") }];
    await call("PUT", "/prekeys", token, { suite: "rookery.olm.v1", identity: identity.toString("base64"), certificate: certificate.toString("base64"), prekeys });
  }
}

const members = process.env.ROOKERY_TORTURE ? 100 : 2;

test(`a page under the app's content security policy shares a group's key with ${members * 10} devices`, async (t) => {
  const policy = (await fetch(node.url)).headers.get("Content-Security-Policy") ?? "";
  const address = await freeAddress();
  const headers = { "Content-Security-Policy": policy.replace("connect-src", `connect-src ${node.url} ${node.url.replace("http", "ws")}`) };
  const strict = await preview({ root, configFile: false, preview: { host: "127.0.0.1", port: Number(address.split(":")[1]), strictPort: true, headers } });
  const { key } = await (await fetch(`${node.adminUrl}/v1/api-keys`, { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"name":"test"}' })).json();
  const users = Array.from({ length: members }, (_, i) => `member${i}`);
  for (let i = 0; i < members; i += 20) await Promise.all(users.slice(i, i + 20).map((user) => createMember(user, key)));
  for (const user of ["erin", "reader"]) await nodeSdk.register({ url: node.url, user, password });
  const reader = await nodeSdk.Client.open({ url: node.url, user: "reader", password, encrypt: true, store: nodeSdk.memoryStore() });
  const page = await browser.newPage();
  t.after(() => Promise.all([reader.close(), page.close().then(() => strict.close())]));
  const received: nodeSdk.Message[] = [];
  reader.receive((e) => e.type === "message" && received.push(e.message));
  await reader.encryption.status();

  await page.goto(`http://${address}/`);
  const times = await page.evaluate(async ({ users, ...options }) => {
    const erin = await sdk.Client.open({ ...options, store: sdk.indexedDBStore("test"), encrypt: true });
    const { group } = await erin.groups.create({ members: [...users, "reader"] });
    await erin.encryption.status();
    const tasks = [0];
    new PerformanceObserver((list) => tasks.push(...list.getEntries().map((task) => task.duration))).observe({ type: "longtask" });
    const start = performance.now();
    await erin.send(group, "to all");
    const sentMs = performance.now() - start;
    while ((await sdk.indexedDBStore("test").list("e2ee/erin/1/out/")).length > 0) await new Promise((resolve) => setTimeout(resolve, 100));
    return { sentMs, sharedMs: performance.now() - start, longestTaskMs: Math.max(...tasks) };
  }, { url: node.url, user: "erin", password, users });
  t.diagnostic(JSON.stringify(times));
  const { protection, content } = await until("the message", () => received[0]);
  assert.deepEqual([protection, content], ["encrypted", { type: "text", text: "to all" }]);
  assert.equal(await page.evaluate(async () => (await sdk.indexedDBStore("test").list("e2ee/erin/1/m/olm/member")).length), members * 10);
});

test("tabs share their chats, which open and take messages while the node is down", async (t) => {
  for (const user of ["tabs", "pal"]) await nodeSdk.register({ url: node.url, user, password });
  const context = await browser.newContext();
  t.after(() => context.close());
  await context.addInitScript(watchTab);
  const open = async (login: { password?: string } = { password }) => {
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${port}/`);
    await page.evaluate(async (options) => {
      const client = await sdk.Client.open({ ...options, store: sdk.indexedDBStore("test") });
      Object.assign(window, { client, chats: await openChats(client) });
    }, { url: node.url, user: "tabs", ...login });
    return page;
  };
  const shows = (tab: Page, want: string) => tab.waitForFunction((want) => {
    return chats.timeline("pal").getSnapshot().messages.map(({ text, tick }) => `${text} ${tick}`).join() === want;
  }, want, { polling: 20 });

  const [first, second] = [await open(), await open()];
  await shows(first, "");
  await second.evaluate(() => chats.timeline("pal").send("one"));
  for (const tab of [first, second]) await shows(tab, "one sent");

  // A tab that the debugger has stopped never gets the messages of the others.
  const session = await context.newCDPSession(first);
  await session.send("Debugger.enable");
  const paused = new Promise((resolve) => session.once("Debugger.paused", resolve));
  await first.evaluate("setTimeout(function pause() { if (transactions > 0) setTimeout(pause); else debugger; })");
  await paused;
  await second.evaluate(() => chats.timeline("pal").send("more"));
  await shows(second, "one sent,more sent");
  await session.detach();
  await shows(first, "one sent,more sent");

  await node.kill();
  await second.evaluate(() => chats.timeline("pal").send("two"));
  await Promise.all([first.close(), second.close()]);
  const third = await open({});
  await shows(third, "one sent,more sent,two waiting");
  await node.start();
  await shows(third, "one sent,more sent,two sent");

  await third.evaluate(() => client.logout());
  assert.deepEqual(await (await open()).evaluate(() => chats.list.getSnapshot()), []);
});

test("in IndexedDB, each store has its own chats, which a logout, an unlinking and the account's deletion erase", async (t) => {
  const account = { url: node.url, user: "heir", password };
  await nodeSdk.register(account);
  const context = await browser.newContext();
  t.after(() => context.close());
  const page = await context.newPage();
  const open = async (name: string, options: object = account) => {
    await page.goto(`http://127.0.0.1:${port}/`);
    await page.evaluate(async ([options, name]) => {
      Object.assign(window, { client: await sdk.Client.open({ ...options, store: sdk.indexedDBStore(name) }) });
    }, [{ url: node.url, ...options }, name] as const);
  };
  const list = () => page.evaluate(async () => {
    Object.assign(window, { chats: await openChats(client) });
    return chats.list.getSnapshot().map(({ last }) => last?.text);
  });
  const write = async (name: string, text: string) => {
    await open(name);
    assert.deepEqual(await list(), []);
    await page.evaluate((text) => chats.timeline("heir").send(text), text);
    await page.waitForFunction(() => chats.list.getSnapshot()[0]?.last?.canEdit, undefined, { polling: 20 });
  };
  const stored = async () => JSON.stringify(await context.storageState({ indexedDB: true }));

  // Release 0.8 had the same names, and neither of these records.
  await write("test", "first note");
  await page.evaluate(async () => {
    await sdk.indexedDBStore("test").write({ database: undefined }, true);
    await sdk.indexedDBStore("rookery-chats heir-claim").write({ holder: undefined }, true);
  });
  await open("far", { credentials: { user: "heir", device: 1, token: "token", serverId: "another" }, url: "http://127.0.0.1:1", logger: false });
  assert.deepEqual(await list(), []);
  await open("test");
  assert.deepEqual(await list(), ["first note"]);

  await open("test"); // without its chats
  await page.evaluate(() => client.logout());
  assert.doesNotMatch(await stored(), /first note/);

  await write("test", "second note");
  const laptop = await nodeSdk.Client.open({ ...account, logger: false });
  t.after(() => laptop.close());
  await laptop.account.unlink(await page.evaluate(() => client.device));
  await page.waitForFunction(() => client.state.status === "closed", undefined, { polling: 20 });
  await page.evaluate(() => client.close());
  assert.doesNotMatch(await stored(), /second note/);

  await write("test", "third note");
  await page.goto("about:blank");
  await laptop.account.delete(password);
  await nodeSdk.register(account);
  await open("test");
  assert.doesNotMatch(await stored(), /third note/);
});

test("the model follows its scenarios in IndexedDB, with restarts and a second tab", async (t) => {
  const folder = new URL("../../../sdk/conformance/chats/", import.meta.url);
  const names = (await readdir(folder)).filter((name) => name.endsWith(".txt"));
  const files = await Promise.all(names.map(async (name) => [name, await readFile(new URL(name, folder), "utf8")]));
  const context = await browser.newContext();
  t.after(() => context.close());
  const page = await context.newPage();
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  await page.goto(`http://127.0.0.1:${port}/`);
  await page.evaluate((files) => runInIndexedDB(files), files);
  assert.deepEqual(errors, []);
});
