// Counts what the app asks of the server, and checks that it still learns of changes. The tests continue one story.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser } from "playwright-core";
import { Client, memoryStore, register } from "../client/src/index.js";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

const chats = 50;
let node: TestNode, browser: Browser, ana: AppPage, ben: Client;
let anasToken = "";
const tokens = new Map<string, string>();

/** Stands between the browser and the node. A connection counts with its first API call, because browsers open spare ones. */
const wire = { down: false, sockets: new Set<Socket>(), used: new Set<Socket>(), requests: [] as string[], busyAt: 0 };
const proxy = createServer((near) => {
  if (wire.down) return void near.destroy();
  const far = connect(Number(new URL(node.url).port), "127.0.0.1");
  wire.sockets.add(near);
  near.on("data", (bytes) => {
    const [request] = /^[A-Z]+ \/v1\/[^ ?]+/.exec(bytes.toString("latin1")) ?? [];
    if (!request) return;
    wire.used.add(near);
    wire.busyAt = Date.now();
    if (request !== "GET /v1/ws") wire.requests.push(request);
  });
  for (const [from, to] of [[near, far], [far, near]] as const) from.on("error", () => undefined).on("close", () => to.destroy()).pipe(to);
});

/** Returns what an action costs. Waiting too briefly for further requests can only lower the counts. */
async function cost(action: () => Promise<unknown>): Promise<{ connections: number; requests: string[] }> {
  wire.used.clear();
  wire.requests = [];
  await action();
  await until("the check of the prekeys", () => wire.requests.includes("GET /v1/prekeys"));
  do await sleep(1000);
  while (Date.now() - wire.busyAt < 1000);
  return { connections: wire.used.size, requests: wire.requests };
}

/** Ends all of the tab's connections, and lets it back in after `meanwhile`. */
async function gap(meanwhile?: () => Promise<unknown>): Promise<void> {
  wire.down = true;
  for (const socket of wire.sockets) socket.destroy();
  await ana.reconnecting.waitFor();
  await meanwhile?.();
  wire.down = false;
  await ana.page.evaluate(() => dispatchEvent(new Event("online")));
  await ana.reconnecting.waitFor({ state: "hidden" });
}

async function call(token: string | undefined, method: string, path: string, body?: object): Promise<void> {
  const response = await fetch(node.url + path, { method, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" }, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

before(async () => {
  // The page's clock runs ahead, so a short heartbeat would time out.
  [node, browser] = await Promise.all([startNode({ args: ["--shards", "1", "--heartbeat", "1d", "--heartbeat-max", "1d"] }), startBrowser(), once(proxy.listen(0, "127.0.0.1"), "listening")]);
  const viewport = { width: 1000, height: 100 * chats }; // the app draws only the rows near the screen
  ana = await AppPage.open(browser, `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, { serviceWorkers: "block", viewport });
  await ana.page.clock.install();
  // Random waits are then long, so that none ends while requests are counted.
  await ana.page.addInitScript("Math.random = () => 0.99");
  ana.page.on("request", (request) => (anasToken = request.headers().authorization?.replace("Bearer ", "") ?? anasToken));
  await ana.register("ana", "Ana");

  const users = Array.from({ length: chats - 1 }, (_, i) => ({ user: `user${i}`, name: `User ${i}`, devices: 1 }));
  const response = await fetch(`${node.adminUrl}/v1/users:bulk`, { method: "POST", body: JSON.stringify({ users }) });
  const made = (await response.json()) as { users: { user: string; devices: { token: string }[] }[] };
  for (const { user, devices } of made.users) {
    tokens.set(user, devices[0]?.token ?? "");
    await call(anasToken, "PUT", `/v1/contacts/${user}`);
  }
  for (const token of tokens.values()) await call(token, "POST", "/v1/messages", { id: crypto.randomUUID(), to: { user: "ana" }, payload: btoa("hello") });

  await register({ url: node.url, user: "ben", name: "Ben", password });
  ben = await Client.open({ url: node.url, user: "ben", password, encrypt: true, logger: false, store: memoryStore() });
  ben.receive(() => undefined);
  await call(anasToken, "PUT", "/v1/contacts/ben");
  await ben.send("ana", "hello");
  await ana.enter();
  await ana.chatRow("Ben").waitFor();
  await until("all names", async () => (await ana.page.locator(".chat-row .row-title", { hasText: /^User / }).count()) === chats - 1);
  // A device asks once for the timers of each new chat.
  await until("the chats' timers", () => new Set(wire.requests.filter((request) => /user\d+\/timers$/.test(request))).size === chats - 1);
  await ana.leave();
});

after(async () => {
  await Promise.all([browser.close(), ben.close()]);
  proxy.close();
  await node.stop();
});

test("a page load with 50 chats makes at most 15 requests", async (t) => {
  const { requests } = await cost(() => ana.enter());
  t.diagnostic(`${requests.length} requests`);
  assert.ok(requests.length <= 15, requests.join(", "));
  assert.equal(requests.filter((request) => request === "GET /v1/conversations").length, 1, requests.join(", "));
  assert.equal(await ana.page.locator(".chat-row .row-title", { hasText: /^User |^Ben$/ }).count(), chats);
});

test("a reconnect after a short gap opens two connections, and makes two requests", async () => {
  await cost(async () => {
    await ana.enter();
    await ana.openChat("Ben");
    await ana.say("hi");
    await ana.waitForTick("hi", "Delivered");
  });
  const { connections, requests } = await cost(gap);
  assert.deepEqual({ connections, requests: requests.sort() }, { connections: 2, requests: ["GET /v1/prekeys", "POST /v1/identities"] });
});

test("keys that change during a gap are noticed", async (t) => {
  await gap(async () => {
    await ben.encryption.reset();
    const laptop = await Client.open({ url: node.url, user: "ana", password, encrypt: true, logger: false, store: memoryStore() });
    t.after(() => laptop.close());
    await laptop.encryption.status();
  });
  await ana.button("Review").waitFor();
  await ben.send("ana", "new key");
  await ana.timeline.getByText(/safety number/).waitFor();
});

test("a block that is made elsewhere during a gap shows within three minutes", async () => {
  await gap(() => call(anasToken, "PUT", "/v1/users/ana/blocks/ben"));
  await ana.page.clock.fastForward(3 * 60_000);
  await ana.page.getByText("You have blocked this user.").waitFor();
});

test("a member who takes a new name and writes while the app is closed has that name", async (t) => {
  await register({ url: node.url, user: "carla", name: "Carla", password });
  const carla = await Client.open({ url: node.url, user: "carla", password, logger: false });
  t.after(() => carla.close());
  const { group } = await carla.groups.create({ name: "Choir", members: ["ana", "user0"] });
  await call(anasToken, "PUT", "/v1/contacts/carla");
  // The list names only the last writer, so nothing shows her until the chat is opened.
  const sayWithReply = async (text: string) => {
    await carla.send(group, text);
    await call(tokens.get("user0"), "POST", "/v1/messages", { id: crypto.randomUUID(), to: { group }, payload: btoa(`Re: ${text}`) });
  };
  await sayWithReply("hello");
  await ana.enter();
  await ana.openChat("Choir");
  await ana.message("hello").getByText("Carla").waitFor();

  for (const [name, loads] of [["Carlotta", 1], ["Lotte", 2]] as const) {
    await ana.leave();
    await carla.account.update({ name });
    await sayWithReply(`I am ${name}`);
    for (let load = 0; load < loads; load++) {
      await cost(() => ana.enter());
      await ana.chatRow("Choir").getByText(`Re: I am ${name}`).waitFor();
    }
    await ana.openChat("Choir");
    await ana.message(`I am ${name}`).getByText(name, { exact: true }).waitFor();
  }
});

test("a new name shows although its user stays silent", async () => {
  await call(tokens.get("user7"), "PATCH", "/v1/users/user7", { name: "Seven" });
  for (let turn = 0; turn < 2 * chats && !(await ana.chatRow("Seven").isVisible()); turn++) await ana.page.clock.fastForward(90_000);
  await ana.chatRow("Seven").waitFor();
  assert.deepEqual(ana.problems, []);
});
