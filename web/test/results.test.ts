// What the screens say after ordinary events. Ann has a phone, which is a program, and then restores her chats in a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pollText } from "../client/src/chats/rules/polls.js";
import { Client, memoryStore, register } from "../client/src/index.js";
import { AppPage, password } from "./app-page.js";
import { startBrowser, watchForProblems } from "./browser.js";
import { startNode, until } from "./node.js";

test("the screens show what has happened", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const link = async (user: string, deviceName: string, encrypt = true) => {
    const client = await Client.open({ url: node.url, user, password, deviceName, encrypt, store: memoryStore(), logger: false });
    t.after(() => client.close());
    return client;
  };
  for (const user of ["ann", "ben"]) await register({ url: node.url, user, password });
  const [phone, ben] = [await link("ann", "Phone"), await link("ben", "Phone", false)];
  await phone.statuses.post("On holiday");
  const key = await phone.recovery.createKey();
  const ann = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const { page } = ann;
  await ann.logIn("ann");
  const showSettings = async () => {
    await ann.button("Your profile").click();
    await page.getByRole("button", { name: /^Linked devices/ }).waitFor();
  };
  const back = () => ann.button("Back").click();

  await t.test("a device that awaits approval is marked", async () => {
    await showSettings();
    await page.getByRole("button", { name: /^Linked devices/ }).click();
    await page.getByRole("listitem").filter({ hasText: "This device" }).getByText("Waits for approval").waitFor();
    assert.equal(await page.getByText("Waits for approval").count(), 1);
    await back();
    await back();
  });

  await t.test("a restored browser reads a status post from before its login", async () => {
    await ann.button("Enter your recovery key").click();
    await page.getByRole("textbox", { name: "Recovery key" }).fill(key);
    await ann.button("Restore").click();
    await page.getByText("Your chats are back.").waitFor();
    await ann.button("Status").click();
    await page.getByRole("list", { name: "My status" }).getByRole("button").click();
    assert.equal(await page.locator(".post-text").textContent(), "On holiday");
    await page.keyboard.press("Escape");
    await back();
  });

  await t.test("the operator opens a reported photo, which is encrypted", async () => {
    const { buffer } = await ann.drawPhoto("proof.png", 40, 20);
    const content = await phone.media.upload(new Blob([new Uint8Array(buffer)], { type: "image/png" }), { name: "proof.png", caption: "<b>Look</b>" });
    assert.ok(content.media.key);
    await phone.account.report({ user: "ben", reason: "Spam", messages: [{ id: crypto.randomUUID(), content }] });
    const context = await browser.newContext();
    const problems = await watchForProblems(context, node.adminUrl);
    const operator = await context.newPage();
    await operator.goto(node.adminUrl);
    await operator.getByText("<b>Look</b>", { exact: true }).waitFor();
    await operator.getByRole("button", { name: "Open the file" }).click();
    const width = await operator.getByRole("img", { name: "The reported image" }).evaluate((image: HTMLImageElement) => image.decode().then(() => image.naturalWidth));
    assert.deepEqual([width, problems], [40, []]);
    assert.match(await (await fetch(`${node.adminUrl}/v1/audit`)).text(), /GET \/v1\/media\/\{id\}/);
    await context.close();
  });

  await t.test("the warning about a lost device ends when that device is gone", async () => {
    const warning = page.getByText("A device that you have lost stays linked");
    await warning.waitFor();
    await phone.logout({ discard: true });
    await warning.waitFor({ state: "detached" });
  });

  const { group } = await ben.groups.create({ name: "Family", members: ["ann"] });
  await ann.openChat("Family");

  await t.test("a poll says that it may lack the votes from the user's absence", async () => {
    const hint = page.getByText("Some earlier votes may be missing on this device.");
    const poll = (question: string) => ben.send(group, pollText({ question, options: ["Yes", "No"], multiple: false }));
    await poll("Before?");
    await page.getByRole("group", { name: "Before?" }).waitFor();
    assert.equal(await hint.count(), 0);
    await ben.groups.remove(group, "ann");
    await ben.groups.add(group, "ann");
    await poll("After?");
    await page.getByRole("group", { name: "After?" }).waitFor();
    await page.getByRole("group", { name: "Before?" }).locator(hint).waitFor();
    assert.equal(await hint.count(), 1);
    await ann.openChat("Family");
  });

  await t.test("a search shows its hit at the end of a long message", async () => {
    await ben.send(group, `${"line\n".repeat(80)}*needle*\n${"line\n".repeat(80)}`);
    await ann.button("Read more").waitFor();
    await page.locator(".side").getByRole("searchbox").fill("needle");
    await page.getByRole("list", { name: "Matching messages" }).getByRole("button").click();
    const isInView = (word: Element) => document.elementFromPoint(word.getBoundingClientRect().x + 5, word.getBoundingClientRect().y + 5) === word;
    await until("the hit to be in view", () => ann.timeline.getByText("needle", { exact: true }).evaluate(isInView));
    await page.locator(".side").getByRole("searchbox").fill("");
  });

  await t.test("Send answers while the microphone has not started", async () => {
    await page.evaluate("navigator.mediaDevices.getUserMedia = () => new Promise(() => {}); undefined");
    await ann.button("Record a voice message").click();
    await page.getByText("Waiting for the microphone…").waitFor();
    await ann.button("Send the voice message").click();
    await page.getByText("Nothing was recorded.").waitFor();
  });

  await t.test("a refusal is in the app's words", async () => {
    await page.evaluate(() => (location.hash = "/chat/ben"));
    await ann.waitForChat("ben");
    await ben.account.delete(password);
    await ann.say("Anyone?");
    await ann.message("Anyone?").getByText("Not sent. This account does not exist.").waitFor();
  });

  await t.test("deleting the account says so", async () => {
    await showSettings();
    await ann.button("Delete account").click();
    await page.getByLabel("Password").fill(password);
    await page.getByRole("dialog").getByRole("button", { name: "Delete account" }).click();
    await page.getByText("This account was deleted.").waitFor();
  });

  assert.deepEqual(ann.problems, []);
});
