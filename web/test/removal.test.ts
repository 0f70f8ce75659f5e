// Deletions that need a call to the server: for its history, and for those who have left a group.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

test("Delete for me reaches the server's history", async (t) => {
  const node = await startNode({ args: ["--shards", "2", "--history", "forever"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const alice = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await fetch(`${node.url}/v1/users`, { method: "POST", body: JSON.stringify({ user: "bob", name: "Bob", password }) });
  await alice.register("alice", "Alice");
  await alice.startChat("bob", "Bob");
  for (const text of ["stays", "goes"]) {
    await alice.say(text);
    await alice.waitForTick(text, "Sent");
  }
  await alice.messageAction("goes", "Delete for me");
  const [cleared] = await Promise.all([alice.page.waitForResponse(/\/messages\?id=/), alice.button("Delete").click()]);
  const page = await fetch(`${node.url}/v1/conversations/bob/messages`, { headers: { authorization: cleared.request().headers().authorization ?? "" } });
  const { messages } = (await page.json()) as { messages: { deliver: { payload: string } }[] };
  assert.deepEqual(messages.map(({ deliver }) => atob(deliver.payload)), ["stays"]);
});

test("Delete for everyone reaches a plain group's former member without history", async (t) => {
  const node = await startNode({ args: ["--shards", "2"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const alice = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const post = (path: string, body: object) => fetch(`${node.url}/v1/${path}`, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
  // The group is plain until Bob, who has no keys, leaves it.
  await post("users", { user: "bob", name: "Bob", password });
  const { token } = (await (await post("devices", { user: "bob", password, deviceName: "phone" })).json()) as { token: string };
  const asBob = async (method: string, path: string) => (await fetch(`${node.url}/v1/${path}`, { method, headers: { authorization: `Bearer ${token}` } })).text();
  await alice.register("alice", "Alice");
  await alice.createGroup("Team", ["bob"]);
  await alice.say("goes");
  await alice.waitForTick("goes", "Sent");
  const group = await until("Bob's group", async () => /g_\w+/.exec(await asBob("GET", "groups"))?.[0]);
  assert.equal(await asBob("DELETE", `groups/${group}/members/bob`), "");
  await alice.messageAction("goes", "Delete for everyone");
  await alice.button("Delete").click();
  await until("Bob's deletion", async () => (await asBob("GET", "messages")).includes("removedBy"));
});
