// The disappearing timer reaches the devices and members that never got its message.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

async function setTimer(app: AppPage, period = "1 hour"): Promise<void> {
  await app.button("Chat menu").click();
  await app.page.getByRole("menuitem", { name: "Disappearing messages" }).click();
  await app.page.getByRole("dialog").getByText(period).click();
  await app.button("Save").click();
  await app.page.getByRole("img", { name: "Messages disappear after" }).waitFor();
}

async function expectDisappearing(app: AppPage, chat: string, text: string): Promise<void> {
  await app.openChat(chat);
  await app.message(text).getByRole("img", { name: "Disappears" }).waitFor();
}

test("messages bring the timer to those who have missed it", async (t) => {
  const node = await startNode({ args: ["--shards", "2"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [alice, bob] = await Promise.all([open(), open()]);
  await Promise.all([alice.register("alice", "Alice"), bob.register("bob", "Bob")]);

  await t.test("to a new member", async () => {
    for (const { page } of [alice, bob]) {
      await page.route(/\/timers$/, (route) => route.fulfill({ json: { timers: [] } }));
      await page.route(/\/v1\/groups\/g_\w+$/, async (route) => {
        const response = await route.fetch();
        await route.fulfill({ response, json: { ...((await response.json()) as object), timers: undefined } });
      });
    }
    const [created] = await Promise.all([alice.page.waitForResponse((r) => r.status() === 201 && r.url().endsWith("/v1/groups")), alice.createGroup("Old", [])]);
    await setTimer(alice);
    const { group } = (await created.json()) as { group: string };
    await fetch(`${node.url}/v1/groups/${group}/members/bob`, { method: "PUT", headers: { authorization: created.request().headers().authorization ?? "" } });
    await alice.page.getByText("2 members").waitFor();
    await alice.say("welcome");
    await expectDisappearing(bob, "Old", "welcome");
    await bob.page.getByRole("img", { name: "Messages disappear after" }).waitFor();
    await Promise.all([alice, bob].map(({ page }) => page.unrouteAll({ behavior: "wait" })));
  });

  await alice.startChat("bob", "Bob");
  await setTimer(alice);
  await alice.say("first");
  await expectDisappearing(bob, "Alice", "first");

  await t.test("to a device that gets no history, and is away meanwhile", async () => {
    const second = await open();
    await second.logIn("bob");
    await bob.button("Review").click();
    await second.leave();
    await bob.page.getByLabel("Send it my chat history").uncheck();
    await bob.button("The codes match").click();
    await bob.page.getByText("The device is approved.").waitFor();
    await alice.say("second");
    await second.enter();
    await expectDisappearing(second, "Alice", "second");
    await second.close();
  });
});

test("after a reset, the first message and its answer disappear for both users", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [alice, lost] = await Promise.all([open(), open()]);
  await Promise.all([alice.register("alice", "Alice"), lost.register("bob", "Bob")]);
  await alice.startChat("bob", "Bob");
  await alice.say("before");
  await lost.openChat("Alice");
  await setTimer(alice, "30 seconds");
  await lost.page.getByRole("img", { name: "Messages disappear after" }).waitFor();
  await lost.close();

  const bob = await open();
  await bob.logIn("bob");
  for (const name of ["Help", "I have lost my other devices", "Reset", "Done"]) await bob.button(name).click();
  await alice.say("secret");
  await bob.openChat("Alice");
  await bob.timeline.getByText("Messages disappear after 30 seconds").waitFor();
  await bob.say("answer");
  await expectDisappearing(alice, "Bob", "answer");

  for (const app of [alice, bob]) await until("the end of both messages", async () => (await app.texts()).every((text) => text === "before"), 60_000);
  assert.deepEqual(await alice.texts(), ["before"]);
});

test("a plaintext chat's timer reaches a later device", async (t) => {
  const node = await startNode({ args: ["--shards", "2"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [alice, bob] = await Promise.all([open(), open()]);
  await fetch(`${node.url}/v1/users`, { method: "POST", body: JSON.stringify({ user: "bob", name: "Bob", password }) });
  const login = await fetch(`${node.url}/v1/devices`, { method: "POST", body: JSON.stringify({ user: "bob", password }) });
  const headers = { authorization: `Bearer ${((await login.json()) as { token: string }).token}` };
  await alice.register("alice", "Alice");
  await alice.startChat("bob", "Bob");
  await setTimer(alice);

  await alice.say("again");
  await alice.waitForTick("again", "Sent");

  const { next } = (await (await fetch(`${node.url}/v1/messages`, { headers })).json()) as { next: string };
  await fetch(`${node.url}/v1/messages/ack`, { method: "POST", headers, body: JSON.stringify({ seq: next }) });
  await alice.waitForTick("again", "Delivered");
  await bob.logIn("bob");
  await bob.startChat("alice", "Alice");
  await bob.say("new browser");
  await expectDisappearing(bob, "Alice", "new browser");
});

test("the edit of a message from before the timer stays in the history", async (t) => {
  const node = await startNode({ args: ["--shards", "1", "--history", "forever"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const alice = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await fetch(`${node.url}/v1/users`, { method: "POST", body: JSON.stringify({ user: "bob", name: "Bob", password }) });
  const login = await fetch(`${node.url}/v1/devices`, { method: "POST", body: JSON.stringify({ user: "bob", password }) });
  const headers = { authorization: `Bearer ${((await login.json()) as { token: string }).token}` };
  const history = async () => {
    const { messages } = (await (await fetch(`${node.url}/v1/conversations/alice/messages`, { headers })).json()) as { messages: { deliver: { payload: string } }[] };
    return messages.map(({ deliver }) => atob(deliver.payload)).join();
  };
  await alice.register("alice", "Alice");
  await alice.startChat("bob", "Bob");
  await alice.say("meet at 7");
  await alice.waitForTick("meet at 7", "Sent");
  const timer = { id: crypto.randomUUID(), to: { user: "alice" }, kind: "CONTROL", payload: btoa('{"timer":{"seconds":3}}') };
  await fetch(`${node.url}/v1/messages`, { method: "POST", headers, body: JSON.stringify(timer) });
  await alice.page.getByRole("img", { name: "Messages disappear after" }).waitFor();

  await alice.messageAction("meet at 7", "Edit");
  await until("the edit", async () => (await alice.composer.inputValue()) === "meet at 7");
  await alice.say("meet at 8");
  await alice.say("brief");
  await alice.message("brief").waitFor({ state: "detached" });
  await until("the end of the later message", async () => !(await history()).includes("brief"));
  assert.match(await history(), /meet at 8/);
});
