// The operator's page in Chromium. It stays open, without a reload, while a real cluster grows and
// then fails. So the tests depend on their order.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser, Locator, Page } from "playwright-core";
import WebSocket from "ws";
import type { Overview } from "../operator/src/api.js";
import { accessibilityFaults, startBrowser, watchForProblems } from "./browser.js";
import { freeAddress, startNode, until, type TestNode } from "./node.js";

const nodes: TestNode[] = [];
let first: TestNode;
let seed: string;
let browser: Browser;
let page: Page;
let problems: string[];

before(async () => {
  seed = await freeAddress();
  nodes.push((first = await startNode({ args: ["--shards", "6", "--gossip", seed] })));
  browser = await startBrowser();
  const context = await browser.newContext({ locale: "en-US" });
  context.setDefaultTimeout(60_000);
  problems = await watchForProblems(context, first.adminUrl);
  page = await context.newPage();
  await page.goto(first.adminUrl);
});

after(() => Promise.all([browser?.close(), ...nodes.map((node) => node.stop())]));

const card = (name: string): Locator => page.getByRole("region", { name, exact: true });
const health = (): Locator => page.getByRole("status", { name: "Health" });
const mapRow = (name: RegExp): Promise<void> => card("Shards").getByRole("img", { name }).waitFor();

async function shows(part: Locator, text: RegExp): Promise<void> {
  await part.filter({ hasText: text }).waitFor().catch(async () => assert.fail(`${text} is not in: ${await part.allTextContents()}`));
}

async function checkAppearance(name: string, of = page): Promise<void> {
  for (const [colorScheme, width] of [["dark", 360], ["light", 1280]] as const) {
    await of.emulateMedia({ colorScheme });
    await of.setViewportSize({ width, height: 800 });
    assert.deepEqual(await accessibilityFaults(of), []);
    await until("the page to fit its window", () => of.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    if (process.env.SCREENSHOTS) await of.screenshot({ path: join(process.env.SCREENSHOTS, `operator-${name}-${colorScheme}.png`), fullPage: true });
  }
  assert.deepEqual(problems, []);
}

/** Returns the token of the new user's device. */
async function createUser(user: string, name = user): Promise<string> {
  const response = await fetch(`${first.adminUrl}/v1/users:bulk`, { method: "POST", body: JSON.stringify({ users: [{ user, name }] }) });
  return (await response.json()).users[0].devices[0].token;
}

let tokens: string[];

test("a lookup shows an account, and its name stays text", async () => {
  tokens = [await createUser("alice", "<b>Alice</b>"), await createUser("bob")];
  await createUser("mallory");
  await fetch(`${first.adminUrl}/v1/users/mallory/ban`, { method: "PUT", body: JSON.stringify({ until: "2999-06-01T00:00:00Z" }) });
  for (const [id, want] of [["mallory", /banned until .*2999/], ["nobody", /no such user|not exist/i], ["a/b?", /Id: /], [" alice ", /<b>Alice<\/b>.*Entries waiting/]] as const) {
    await page.getByLabel("User id").fill(id);
    await page.keyboard.press("Enter");
    await shows(card("Users"), want);
  }
  assert.match(first.log(), /admin action.*users:bulk outcome=done/);
});

test("a measurement shows who is busy", async () => {
  await card("Busiest actors").getByRole("button", { name: "Measure again" }).click();
  await until("the user to be listed", async () => {
    await (await fetch(`${first.adminUrl}/v1/users/busy`)).text();
    return (await card("Busiest actors").getByRole("row", { name: /busy user/ }).count()) > 0;
  });
});

test("a connection is listed and counted, its close is shown, and its client's name stays text", async () => {
  const socket = new WebSocket(`${first.url.replace("http", "ws")}/v1/ws`);
  await once(socket, "open");
  socket.send(JSON.stringify({ hello: { token: tokens[0], client: "<b>demo</b>/1" } }));
  await once(socket, "message");

  const connections = card("Connections");
  const show = () => connections.getByRole("button", { name: "Show" }).click();
  await connections.getByLabel("Filter by user").fill("alice");
  await show();
  await shows(connections, /Open connections: 1.*alice11127\.0\.0\.1<b>demo<\/b>\/1websocket/);
  await checkAppearance("connections");
  await connections.getByLabel("List or count").selectOption("client");
  await show();
  await shows(connections, /By clientConnections<b>demo<\/b>\/11/);

  socket.send("not a frame");
  await once(socket, "close");
  await card("Users").getByRole("button", { name: "Look up" }).click();
  await shows(card("Users"), /Recent closes: 1.*4100a malformed frame/);
});

// A release has no way to plant a fault, so the node's answer is replaced.
test("quarantined actors are listed while there are any, and a cause stays text", async () => {
  const time = new Date().toISOString();
  const actors = [{ actor: "bob", kind: "user", shard: 3, node: 1, cause: "<b>damaged</b>", since: time, retryAt: time, parked: 12 }];
  const json = { actors, total: 1, unanswered: [{ node: 2, error: "the request timed out" }] };
  await page.route(/actors:quarantined/, (route) => route.fulfill({ json }));
  await shows(card("Quarantined actors"), /bob.*12<b>damaged<\/b>.*Node 2 did not answer/);
  await checkAppearance("quarantine");

  await page.unrouteAll();
  await card("Quarantined actors").waitFor({ state: "detached" });
});

test("disk and memory are measured on request", async () => {
  await card("Disk and memory").getByRole("button", { name: "Measure usage" }).click();
  await shows(card("Disk and memory"), /DiskNode 1.*Total.*raft log.*MemoryNode 1.*garbage/);
  await checkAppearance("usage");
});

test("a report stays text, and can be resolved", async () => {
  const messages = [{ id: randomUUID(), payload: Buffer.from(`<i>é</i>${"x".repeat(200)}`).toString("base64") }];
  const sent = JSON.stringify({ ...messages[0], to: { user: "alice" } });
  await (await fetch(`${first.url}/v1/messages`, { method: "POST", headers: { Authorization: `Bearer ${tokens[1]}` }, body: sent })).text();
  const body = JSON.stringify({ user: "bob", reason: "<b>Spam</b>", messages });
  await (await fetch(`${first.url}/v1/reports`, { method: "POST", headers: { Authorization: `Bearer ${tokens[0]}` }, body })).text();
  await card("Reports").getByRole("button", { name: "Refresh" }).click();
  await shows(card("Reports"), /alice reports bob.*<b>Spam<\/b>.*not proof.*matches the server.*<i>é<\/i>/);
  await checkAppearance("report");
  await card("Reports").getByRole("button", { name: "Resolve" }).click();
  await shows(card("Reports"), /No report is open/);
});

test("a purge needs a second click, and shows its end", async () => {
  await page.getByLabel("User id").fill("mallory");
  await page.keyboard.press("Enter");
  await shows(card("Users"), /mallory.*Entries waiting/);
  await card("Users").getByRole("button", { name: "Purge…" }).click();
  await shows(card("Users"), /Devices keep the encrypted messages/);
  await checkAppearance("purge");
  await card("Users").getByRole("button", { name: "Ban and purge" }).click();
  await shows(card("Users"), /mallory banned mallory.*Purged: 0 removed/);
});

test("the map follows a rebalance, and a differing setting is shown", async () => {
  await shows(health(), /NOT FULLY REPLICATED/);
  await mapRow(/Node 1: 6 leader$/);
  for (const args of [[], ["--registration", "closed"]]) nodes.push(await startNode({ args: ["--gossip", await freeAddress(), "--join", seed, ...args], open: false }));
  await mapRow(/Node 3: .*leader/);
  await mapRow(/Node 1: .*follower/);
  await mapRow(/Health: 6 healthy/);
  await shows(health(), /OK Users are served\. Fully replicated/);
  await shows(card("Settings that differ"), /registration\s*open\s*1, 2\s*closed\s*3/);
  await page.getByLabel("Shard", { exact: true }).fill("2");
  await shows(card("Shards"), /Shard 2 is healthy: .*\(leader\)/);
});

test("the charts include the traffic of other nodes", async (t) => {
  const message = () => ({ id: randomUUID(), to: { user: "bob" }, payload: "aGk=" });
  const headers = { "Authorization": `Bearer ${tokens[0]}`, "Content-Type": "application/json" };
  await until("a REST send in the chart", async () => {
    await (await fetch(`${nodes[1]?.url}/v1/messages`, { method: "POST", headers, body: JSON.stringify(message()) })).text();
    return /sent[1-9].*REST calls[1-9]/.test((await card("Rates per second").textContent()) ?? "");
  });
  const [alice] = await Promise.all(tokens.map(async (token, i) => {
    const socket = new WebSocket(`${nodes[i + 1]?.url}/v1/ws`);
    t.after(() => socket.terminate());
    await once(socket, "open");
    socket.send(JSON.stringify({ ref: 1, hello: { token } }));
    await once(socket, "message");
    return socket;
  }));
  let ref = 1;
  const sending = setInterval(() => alice?.send(JSON.stringify({ ref: ++ref, send: message() })), 200);
  t.after(() => clearInterval(sending));
  await shows(card("Sessions").locator("dd"), /^2$/);
  await shows(card("Rates per second"), /whole cluster.*sent[1-9].*delivered[1-9]/);
  await shows(card("WebSocket send latency"), /median[\d.]+ m?s/);
  await checkAppearance("healthy");
});

test("one bad shard among 4,096 can be found", async (t) => {
  // A real cluster of this size takes minutes to replicate, so a real answer is enlarged.
  const json = (await (await fetch(`${first.adminUrl}/v1/overview`)).json()) as Overview;
  const { groups } = json.status;
  Object.assign(json.status, { shards: 4096, groups: Array.from({ length: 4097 }, (_, group) => ({ ...groups[0], group, ...(group === 3000 && { leader: 0, replicas: [] }) })) });
  const large = await page.context().newPage();
  t.after(() => large.close());
  await large.route("**/v1/overview", (route) => route.fulfill({ json }));
  await large.goto(first.adminUrl);
  await large.getByRole("button", { name: "Show shard 3000" }).waitFor();
  await checkAppearance("large", large);
  await large.locator("path.unavailable").click({ force: true });
  await large.getByText("Shard 3000 is unavailable").waitFor();
});

test("another site cannot frame the page", async (t) => {
  const site = createServer((_, response) => response.setHeader("Content-Type", "text/html").end(`<iframe src="${first.adminUrl}/"></iframe>`));
  await once(site.listen(0, "127.0.0.1"), "listening");
  const outer = await browser.newPage();
  t.after(() => outer.close().finally(() => site.close()));
  const [framed] = await Promise.all([outer.waitForResponse(`${first.adminUrl}/`), outer.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`)]);
  assert.equal(framed.status(), 403);
  // Over plain HTTP to another machine, a browser does not mark the request. The policy covers that.
  assert.match((await fetch(first.adminUrl, { method: "HEAD" })).headers.get("Content-Security-Policy") ?? "", /frame-ancestors 'none'/);
});

test("the page reports lost nodes, its own included, and recovers", async () => {
  await nodes[2]?.kill();
  await shows(health(), /DEGRADED Users are served\. .*1 of 3 nodes is unreachable.* with rookery ctl node remove 3\./);
  await shows(card("Nodes"), /\d Raft groups would stop/);
  await shows(card("Sessions"), /2 of 3 nodes/);
  await mapRow(/Node 3: 6 unreachable/);
  await checkAppearance("degraded");
  await first.kill();
  await shows(health(), /UNKNOWN This node does not answer\. What follows is from/);
  await checkAppearance("down");
  await first.start();
  await shows(health(), /DEGRADED/);
  await nodes[1]?.kill();
  await shows(health(), /UNAVAILABLE Users are not served\./);
  await mapRow(/Health: 6 unavailable/);
});

test("a locked admin address asks for its token", async (t) => {
  const file = join(await mkdtemp(join(tmpdir(), "rookery-token-")), "token");
  await writeFile(file, "only-the-operator-knows\n");
  const node = await startNode({ args: ["--shards", "2", "--admin-token-file", file] });
  const locked = await browser.newPage();
  t.after(() => Promise.all([locked.close(), node.stop(), rm(dirname(file), { recursive: true })]));
  await locked.goto(node.adminUrl);
  for (const [token, want] of [["wrong", /refuses this token/], ["only-the-operator-knows", /NOT FULLY REPLICATED/]] as const) {
    await locked.getByLabel("Admin token").fill(token);
    await locked.keyboard.press("Enter");
    await shows(locked.getByRole("main"), want);
    if (token === "wrong") assert.deepEqual(await accessibilityFaults(locked), []);
  }
  await locked.reload();
  await shows(locked.getByRole("main"), /NOT FULLY REPLICATED/);
});
