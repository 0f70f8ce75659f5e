// A message that the user has deleted for themselves must not return from the server's history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode } from "./node.js";

test("Delete for me reaches the server's history", { skip: process.env.ROOKERY_TORTURE !== "1" }, async (t) => {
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
