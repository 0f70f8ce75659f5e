// A block ends all contact, including contact that began before the block.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage } from "./app-page.js";
import { hasOnlyLoopback, startBrowser } from "./browser.js";
import { startNode } from "./node.js";

test("a block ends a call, hides the profile, and stops forwards", async (t) => {
  if (!hasOnlyLoopback()) return t.skip("this test needs a network namespace of its own, which make web-test creates on Linux");
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [alice, bob] = await Promise.all([open(), open()]);
  await Promise.all([alice.register("alice", "Alice"), bob.register("bob", "Bob")]);
  const [created] = await Promise.all([alice.page.waitForRequest((r) => r.method() === "POST" && r.url().endsWith("/v1/groups")), alice.createGroup("Notes", [])]);
  await fetch(`${node.url}/v1/users/alice`, { method: "PATCH", headers: { authorization: created.headers().authorization ?? "" }, body: '{"about":"At the lake"}' });
  await alice.startChat("bob", "Bob");
  await alice.say("hello");
  await bob.openChat("Alice");
  await bob.say("hi");
  const showInfo = (app: AppPage) => app.page.getByTitle("Chat details").click();
  await showInfo(bob);
  await bob.page.getByText("At the lake").waitFor();

  await alice.button("Voice call").click();
  await bob.call.getByRole("button", { name: "Accept" }).click();
  await bob.call.getByText("Connected", { exact: true }).waitFor();
  const other = await alice.newTab();
  await other.openChat("Bob");
  await showInfo(other);
  await other.button("Block").click();
  await other.page.getByRole("dialog").getByRole("button", { name: "Block" }).click();
  for (const app of [alice, bob]) await app.call.getByText("Connected", { exact: true }).waitFor({ state: "detached" });

  await other.messageAction("hello", "Forward");
  const rows = other.page.getByRole("dialog").locator(".row-title");
  await rows.first().waitFor();
  assert.deepEqual(await rows.allTextContents(), ["Notes"]);

  await bob.enter();
  await bob.openChat("Alice");
  await showInfo(bob);
  await bob.button("Block").waitFor();
  await bob.page.getByText("At the lake").waitFor({ state: "detached" });
});
