// Cleo restores her chats in a second browser, her brother's name gets another owner, and then the server hangs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pollText } from "../client/src/chats/rules/polls.js";
import { Client, memoryStore, register } from "../client/src/index.js";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode } from "./node.js";

test("a family's devices and names change", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const signUp = async (user: string, name: string) => {
    await register({ url: node.url, user, password });
    const client = await Client.open({ url: node.url, user, password, store: memoryStore(), logger: false });
    t.after(() => client.close());
    await client.account.update({ name });
    return client;
  };
  const [anna, ben] = [await signUp("anna", "Anna"), await signUp("ben", "Benjamin")];
  const [laptop, phone] = [await AppPage.open(browser, node.url), await AppPage.open(browser, node.url)];
  await laptop.register("cleo", "Cleo");
  const { group } = await anna.groups.create({ name: "Family", members: ["ben", "cleo"] });
  await ben.send(group, "Hello all");
  await ben.send("cleo", "Hello Cleo");
  await laptop.openChat("Benjamin");
  await laptop.openChat("Family");
  await anna.send(group, pollText({ question: "Dinner?", options: ["Pizza", "Soup"], multiple: false }));
  await laptop.page.getByRole("group", { name: "Dinner?" }).waitFor();
  await anna.groups.remove(group, "cleo");
  await anna.groups.add(group, "cleo");
  const hint = "Some earlier votes may be missing on this device.";
  await laptop.page.getByText(hint).waitFor();

  await laptop.askToLogOut();
  await laptop.button("Make a recovery key").click();
  const key = await laptop.page.locator(".recovery-key").innerText();
  await laptop.button("I have saved it").click();
  await laptop.page.getByText("Your recovery key brings them back.").waitFor();
  await laptop.button("Cancel").click();

  await t.test("a device that a key has restored no longer waits for approval", async () => {
    const banner = laptop.page.getByText("A new device waits for your approval.");
    await phone.logIn("cleo");
    await banner.waitFor();
    await phone.button("Enter your recovery key").click();
    await phone.page.getByRole("textbox", { name: "Recovery key" }).fill(key);
    await phone.button("Restore").click();
    await phone.page.getByText("Your chats are back.").waitFor();
    await banner.waitFor({ state: "detached" });
  });

  await t.test("a restored poll still says that it may lack votes", async () => {
    await phone.openChat("Family");
    await phone.page.getByText(hint).waitFor();
  });

  await t.test("a deleted account's chat says so", async () => {
    await ben.account.delete(password);
    await laptop.timeline.getByText(/ left$/).waitFor();
    await laptop.page.evaluate(() => (location.hash = "/chat/ben"));
    await laptop.page.getByText("This account was deleted.").waitFor();
  });

  await t.test("the next owner's name stays out of earlier rows", async () => {
    const mallory = await signUp("ben", "Mallory");
    await mallory.send("cleo", "It is me");
    await laptop.waitForChat("Mallory");
    await laptop.openChat("Family");
    await laptop.message("Hello all").waitFor();
    assert.doesNotMatch(await laptop.timeline.innerText(), /Mallory/);
    await laptop.timeline.getByText(/^\W*ben\W* left$/).waitFor();
  });

  for (const app of [laptop, phone]) await app.waitUntilInstalled();
  const otherTab = await laptop.page.context().newPage();
  await otherTab.goto(node.url);
  await otherTab.getByRole("heading", { name: "Chats", exact: true }).waitFor();
  node.freeze();
  const askToErase = async (app: AppPage) => {
    await app.askToLogOut();
    await app.button("Log out without the server").click();
    const button = app.page.getByRole("dialog", { name: "Log out without the server?" }).getByRole("button", { name: "Log out" });
    await button.waitFor();
    return button;
  };
  const agree = await Promise.all([askToErase(laptop), askToErase(phone)]);

  await t.test("a logout erases all tabs although the server hangs", async () => {
    await agree[0].click();
    for (const page of [laptop.page, otherTab]) await page.getByRole("button", { name: "Log in", exact: true }).waitFor();
    assert.equal(await laptop.countStored("messages"), 0);
  });

  await t.test("the next start finishes an erasure whose tab was closed", async () => {
    // This page can erase nothing, like one that is closed at once.
    await phone.page.evaluate("IDBDatabase.prototype.transaction = () => { throw new Error('closed'); }; undefined");
    await agree[1].click();
    await phone.page.reload();
    await phone.button("Log in").waitFor();
    assert.equal(await phone.countStored("messages"), 0);
  });
});
