// Message requests, reports, bans and the server's rules. The tests continue one story.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { Client, memoryStore, newId, register, type Privacy } from "../client/src/index.js";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

const args = ["--shards", "1", "--history", "forever"];
const clients: Client[] = [];
let node: TestNode, browser: Browser, app: AppPage, sam: Client, eve: Client;

async function signUp(user: string): Promise<Client> {
  await register({ url: node.url, user, password });
  const client = await Client.open({ url: node.url, user, password, encrypt: true, store: memoryStore() });
  clients.push(client);
  client.receive(() => undefined);
  await client.encryption.status();
  return client;
}

const requests = (of = app) => of.page.getByRole("list", { name: "Requests" });
const dialog = () => app.page.getByRole("dialog");

async function screenshots(name: string): Promise<void> {
  for (const width of process.env.SCREENSHOTS ? (["phone", "desktop"] as const) : []) {
    await app.page.setViewportSize(viewports[width]);
    await app.screenshot(`${name} ${width}`);
  }
}

before(async () => {
  [node, browser] = await Promise.all([startNode({ args }), startBrowser()]);
  app = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  [sam, eve] = await Promise.all([signUp("sam"), signUp("eve"), app.register("ana", "Ana")]);
});

after(async () => {
  await Promise.all([browser.close(), ...clients.map((client) => client.close())]);
  await node.stop();
});

test("a stranger's group keys and timer open no request, and a new account hides its presence", async () => {
  await sam.send("ana", { type: "timer", seconds: 0 });
  const { group } = await sam.groups.create({ name: "Club", members: ["ana"], encrypted: true });
  await sam.send(group, "Welcome");
  await app.chatRow("Club").getByText("Welcome").waitFor();
  assert.equal(await app.chatRow("sam").count(), 0);
  await until("the hidden presence", async () => !(await sam.account.profile("ana")).online);
});

test("a request sends no read receipt or typing notice and does not ring, until it is accepted", async () => {
  const seen = { deliveredUpTo: 0, readUpTo: 0, typing: false };
  sam.on("receipt", (receipt) => receipt.conversation === "ana" && Object.assign(seen, receipt));
  sam.on("typing", () => (seen.typing = true));
  const ring = () => sam.signal("ana", JSON.stringify({ type: "ring", call: newId(), video: false }));
  await sam.send("ana", "Hello");
  await requests().getByText("Hello").click();
  const callsLoaded = app.page.waitForResponse(/\/calls-.*\.js$/);
  ring();
  await callsLoaded;
  await app.composer.fill("Who");
  const { order } = await sam.send("ana", "It is Sam");
  await app.message("It is Sam").waitFor();
  await until("the delivery", () => seen.deliveredUpTo >= order);
  assert.deepEqual([seen.readUpTo, seen.typing, await app.call.count()], [0, false, 0]);
  await screenshots("request");

  await app.button("Accept").click();
  await until("the read receipt", () => seen.readUpTo >= order);
  await until("the ring", () => (ring(), app.call.isVisible()));
  await app.enter();
  await app.chatRow("sam").waitFor();
  assert.equal(await requests().count(), 0);
});

test("a new login knows which requests were accepted", async (t) => {
  await eve.send("ana", "Buy now");
  const second = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  t.after(() => second.close());
  await second.logIn("ana");
  await second.chatRow("sam").waitFor();
  await until("only eve's request", async () => (await requests(second).locator(".row-title").allTextContents()).join() === "eve");
});

test("a report has only the chosen messages, decrypted, and can block", async () => {
  await eve.send("ana", "Private");
  await requests().getByText("Private").click();
  await app.button("Report").click();
  await dialog().getByLabel("Reason").fill("Spam");
  for (const label of ["Buy now", "and block"]) await dialog().getByLabel(label).check();
  await screenshots("report");
  await dialog().getByRole("button", { name: "Report" }).click();
  await app.page.getByText("Your report was sent.").waitFor();
  await app.button("Unblock").waitFor();
  await app.chatRow("eve").waitFor({ state: "detached" });
  const { reports } = (await (await fetch(`${node.adminUrl}/v1/reports`)).json()) as { reports: { user: string; reason: string; messages: { payload: string }[] }[] };
  assert.deepEqual(reports.map(({ user, reason, messages }) => [user, reason, ...messages.map(({ payload }) => atob(payload))]), [["eve", "Spam", "Buy now"]]);
});

test("an admin bans a member, lifts the ban and revokes a link", async () => {
  const [{ group }] = await sam.groups.list();
  await sam.groups.setRole(group, "ana", "ADMIN");
  const { code } = await sam.groups.invite(group);
  await eve.groups.join(group, code);
  await app.openChat("Club");
  await app.page.getByTitle("Chat details").click();
  await app.button("Options for eve").click();
  await app.page.getByRole("menuitem", { name: "Ban" }).click();
  await app.button("Ban").click();
  await app.button("Options for eve").waitFor({ state: "detached" });
  await assert.rejects(eve.groups.join(group, code), { reason: "banned" });
  for (const [list, action, empty] of [["Banned users", "Lift ban", "No one is banned"], ["Active links", "Revoke link", "no links"]]) {
    await app.button(list).click();
    await app.button(action).waitFor();
    await screenshots(list);
    await app.button(action).click();
    await dialog().getByText(empty).waitFor();
    await app.page.keyboard.press("Escape");
  }
});

test("a user chooses who may add them to groups", async () => {
  await app.button("Your profile").click();
  await app.page.getByRole("button", { name: "Privacy" }).click();
  const saved = app.page.waitForResponse((response) => response.request().method() === "PATCH" && response.url().endsWith("/ana") && response.ok());
  await app.page.getByRole("group", { name: "Who can add me to groups" }).getByLabel("Nobody").check();
  assert.deepEqual(((await (await saved).json()) as { privacy: unknown }).privacy, { lastSeen: "CONTACTS", groups: "NOBODY", readReceipts: "EVERYONE" });
});

test("a user turns read receipts off, and on again", async () => {
  const receipts = app.page.getByRole("switch", { name: /^Read receipts.*Groups are not affected/ });
  const save = async (on: boolean) => {
    const saved = app.page.waitForResponse((response) => response.request().method() === "PATCH" && response.ok());
    await receipts.setChecked(on);
    return ((await (await saved).json()) as { privacy: Privacy }).privacy.readReceipts;
  };
  assert.equal(await save(false), "NOBODY");
  assert.deepEqual(await accessibilityFaults(app.page, ".side"), []);
  await screenshots("privacy");

  await app.enter();
  await app.button("Your profile").click();
  await app.page.getByRole("button", { name: "Privacy" }).click();
  assert.equal(await receipts.isChecked(), false);
  assert.equal(await save(true), "EVERYONE");
});

test("rules hide what they forbid, and an encrypted chat turns plain only with the user's agreement", async () => {
  await node.kill();
  args.push("--users-cannot", "create-groups,encrypt");
  await node.start();
  sam.wake();
  await app.enter();
  await until("the rules", () => sam.state.cannot);
  await assert.rejects(sam.send("ana", "Secret"), { code: "permission_denied", reason: "encrypt" });
  await app.openChat("sam");
  await app.button("Continue without encryption").waitFor();
  await screenshots("rule");
  await app.button("Continue without encryption").click();
  await app.button("Not encrypted").waitFor();
  let protection: string | undefined;
  sam.on("message", ({ message }) => (protection = message.protection));
  await app.say("In the open");
  await until("sam's warning", () => protection === "downgraded");

  // This id has no time, so only the outbox tells that the message is older than the agreement.
  await node.kill();
  const refusal = new Promise((resolve) => sam.on("failed", ({ error }) => resolve(error.reason)));
  const sent = new Promise((resolve) => sam.on("sent", () => resolve("sent")));
  await sam.queue("ana", "Secret", { id: crypto.randomUUID() });
  await sam.encryption.allowPlaintext("ana");
  await node.start();
  assert.equal(await Promise.race([refusal, sent]), "encrypt");
  await sam.send("ana", "Agreed");
  await app.message("Agreed").waitFor();

  await app.button("New chat").click();
  await app.button("Join with a link").waitFor();
  assert.equal(await app.button("New group").count(), 0);

  const [kim, lee] = await Promise.all([signUp("kim"), signUp("lee")]);
  await kim.send("lee", "No keys");
  const { events } = await lee.history.page("kim");
  assert.deepEqual(events.map((event) => event.type === "message" && [event.message.content, event.message.protection]), [[{ type: "text", text: "No keys" }, undefined]]);
  assert.deepEqual(app.problems, []);
});

test("a user who is banned for a time is told until when, in the open app and at a login", async () => {
  await fetch(`${node.adminUrl}/v1/users/ana/ban`, { method: "PUT", body: JSON.stringify({ until: "2999-06-15T12:00:00Z" }) });
  await app.page.getByText(/The suspension ends: .*June.*2999/).first().waitFor();
  await assert.rejects(Client.open({ url: node.url, user: "ana", password }), { reason: "banned", message: "the account is banned until 2999-06-15T12:00:00Z" });
});
