// The web app's main flows in Firefox. The tests run in order, and share two users.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { AppPage, viewports } from "./app-page.js";
import { hasOnlyLoopback, startFirefox } from "./browser.js";
import { startNode, type TestNode } from "./node.js";

describe("Firefox", { skip: !hasOnlyLoopback() && "needs a network with only loopback" }, () => {
  let node: TestNode;
  let browser: Browser;
  let alice: AppPage;
  let bob: AppPage;

  before(async () => {
    node = await startNode({ args: ["--shards", "2"] });
    browser = await startFirefox();
    alice = await AppPage.open(browser, node.url);
    bob = await AppPage.open(browser, node.url, { viewport: viewports.phone });
    await alice.register("alice", "Alice");
    await bob.register("bob", "Bob");
  });

  after(() => Promise.all([browser?.close(), node?.stop()]));

  test("a request is accepted, read and answered", async () => {
    await alice.startChat("bob", "Bob");
    await alice.say("Grüße, 你好 🧗");
    await bob.openChat("Alice");
    await bob.say("مرحبا");
    await alice.message("مرحبا").waitFor();
    await alice.waitForTick("Grüße, 你好 🧗", "Read");
    assert.deepEqual(await bob.texts(), ["Grüße, 你好 🧗", "مرحبا"]);
  });

  test("a photo arrives in a group", async () => {
    await alice.createGroup("Family", ["bob"]);
    await alice.sendFile("Photos and videos", await alice.drawPhoto("a.png", 400, 300), "The view");
    await bob.openChat("Family");
    assert.deepEqual(await bob.photo("The view"), { scheme: "blob:", width: 400, height: 300, halves: ["red", "blue"] });
  });

  test("messages survive a crash of the node and a reload", async () => {
    assert.deepEqual([...alice.problems, ...bob.problems], []); // Firefox reports a lost connection as an error too
    await node.kill();
    await alice.say("While it was down");
    await node.start();
    await Promise.all([alice.enter(), bob.enter()]);
    await bob.openChat("Family");
    await bob.message("While it was down").waitFor();
    assert.deepEqual(await bob.texts(), ["The view", "While it was down"]);
  });
});
