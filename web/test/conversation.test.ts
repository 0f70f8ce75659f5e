// What people do inside a chat. The tests share two users and an encrypted group, and build on each other.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Client, memoryStore, register } from "../client/src/index.js";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

async function press(app: AppPage, ...keys: string[]): Promise<void> {
  for (const key of keys) await app.page.keyboard.press(key);
}

async function choose(app: AppPage, menu: string, item: string): Promise<void> {
  await app.button(menu).press("Enter");
  await app.page.getByRole("menuitem", { name: item, exact: true }).press("Enter");
}

async function inspect(app: AppPage, name: string): Promise<void> {
  assert.deepEqual(await accessibilityFaults(app.page), []);
  for (const width of process.env.SCREENSHOTS ? (["phone", "desktop"] as const) : []) {
    await app.page.setViewportSize(viewports[width]);
    await app.page.emulateMedia({ colorScheme: width === "phone" ? "dark" : "light" });
    await app.screenshot(`${name} ${width}`);
  }
}

async function exportChat(app: AppPage, withFiles: boolean): Promise<string> {
  await choose(app, "Chat menu", "Export chat");
  await app.page.getByLabel("Include photos and files").setChecked(withFiles);
  const [download] = await Promise.all([app.page.waitForEvent("download"), app.button("Export").press("Enter")]);
  return download.path();
}

const option = (app: AppPage, name: string) => app.timeline.getByRole("checkbox", { name });

test("in a chat", async (t) => {
  const node = await startNode({ args: ["--shards", "1", "--history", "forever"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block", permissions: ["clipboard-read", "clipboard-write"] });
  const [ann, ben] = await Promise.all([open(), open()]);
  await ann.register("ann", "Ann");
  await ben.register("ben", "Uncle Ben");
  await ann.startChat("ben", "Uncle Ben");
  await ann.say("Notes");
  await ann.createGroup("Family", ["ben"]);
  await ben.openChat("Family");
  const link = "https://a.example/_b_";

  await t.test("marks format a text, and markup stays text", async () => {
    await ann.composer.fill(`*<i>bold</i>* _and_ ~not~ ${link}\n- \`a_b\`\n- 日本*語*\n\`\`\`\nx = 1\n\`\`\`\n3. שלום`);
    await press(ann, "Enter");
    await ben.timeline.getByRole("link", { name: link }).waitFor();
    assert.deepEqual(await ben.timeline.locator(".text :is(strong, em, s, code, pre, i, ol)").allTextContents(), ["<i>bold</i>", "and", "not", "a_b", "語", "x = 1", "שלום"]);
  });

  await t.test("a member is mentioned by name, and listed as a reader", async () => {
    await ann.composer.fill("Hi @unc");
    await ann.button("Uncle Ben @ben").waitFor();
    await press(ann, "Escape", "l");
    await inspect(ann, "mention");
    await press(ann, "ArrowDown", "Enter", "Enter");
    await ben.message("Hi @Uncle Ben").locator(".mentioned").waitFor();
    await ann.messageAction("Hi @Uncle Ben", "Details");
    await ann.page.locator(".facts div", { hasText: /Read by.*Uncle Ben/ }).waitFor();
    await press(ann, "Escape");
  });

  await t.test("a poll counts each member's last vote", async () => {
    await choose(ann, "Attach", "Poll");
    for (const [label, text] of [["Question", "Dinner?"], ["Option 1", "Soup"], ["Option 2", "Rice"]]) await ann.page.getByLabel(label).fill(text);
    await inspect(ann, "new poll");
    await press(ann, "Enter");
    await option(ben, "Soup").press("Space");
    await option(ann, "Soup 1 vote").waitFor();
    await option(ben, "Rice").press("Space");
    await option(ann, "Rice").click();
    for (const app of [ann, ben]) for (const name of ["Soup 0 votes", "Rice 2 votes"]) await option(app, name).waitFor();
  });

  const selectLastTwo = async () => {
    await choose(ann, "Chat menu", "Select messages");
    await ann.page.getByText("0 selected").waitFor();
    await press(ann, "Space", "ArrowUp", "Space", "Tab");
    await ann.page.getByText("2 selected").waitFor();
  };

  await t.test("selected messages are copied, starred, and forwarded with a mark", async () => {
    await ann.sendFile("Photos and videos", await ann.drawPhoto("café.png", 300, 100), "Beach");
    await ben.message("Beach").waitFor();
    await ann.say("Secret");
    await ben.message("Secret").waitFor();
    await selectLastTwo();
    await inspect(ann, "selection");
    await press(ann, "Tab", "Enter");
    await ann.composer.waitFor();
    assert.match(await ann.page.evaluate(() => navigator.clipboard.readText()), /^\[.*Beach\n\[.*Ann \(ann\): Secret$/);
    await selectLastTwo();
    await ann.button("Star").click();
    await ann.composer.waitFor();
    await selectLastTwo();
    await ann.button("Forward").click();
    await ann.forwardTo("Uncle Ben");
    for (const text of ["Beach", "Secret"]) await ann.message(text).getByText("Forwarded").waitFor();
    await until("their order", async () => (await ann.texts()).join() === "Notes,Beach,Secret");
    await ann.screenshot("forwarded");
    await ann.openChat("Family");
  });

  await t.test("stars, gallery and export have a message until it is deleted", async () => {
    await choose(ann, "Main menu", "Starred messages");
    await ann.page.getByRole("region", { name: "Starred messages" }).getByText("Secret").waitFor();
    await inspect(ann, "stars");
    await choose(ben, "Chat menu", "Photos, files and links");
    const gallery = ben.page.getByRole("tabpanel");
    await gallery.getByRole("img", { name: /^Photo / }).waitFor();
    await inspect(ben, "gallery");
    const unzip = "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); print(z.testzip(), z.namelist(), z.read('chat.txt').decode())";
    assert.match(execFileSync("python3", ["-Xutf8", "-c", unzip, await exportChat(ann, true)]).toString(), /^None \['chat.txt', '(1-café.\w+)'\].*Rice: 2 votes.*<\1> Beach.*Secret/s);

    await selectLastTwo();
    await choose(ann, "Delete", "Delete for everyone");
    await ann.page.getByRole("dialog").getByRole("button", { name: "Delete" }).press("Enter");
    await ann.page.getByText("No starred messages").waitFor();
    await gallery.getByText("Nothing found").waitFor();
    assert.match(readFileSync(await exportChat(ann, false), "utf8"), /Rice: 2 votes\n$/);
    await ben.page.getByRole("tab", { name: "Photos" }).press("End");
    await gallery.getByRole("link", { name: link }).waitFor();
  });

  await t.test("a new device gets polls and marks, and exports the server's history without disappearing messages", async () => {
    await register({ url: node.url, user: "shop", password });
    const shop = await Client.open({ url: node.url, user: "shop", password });
    t.after(() => shop.close());
    const { group } = await shop.groups.create({ name: "Club", pastVisible: true });
    const poll = await shop.send(group, "📊 Day?\n1. Monday\n2. Friday\nTo vote, react with one or more numbers.");
    await shop.send(group, { type: "reaction", emoji: "1,2" }, { replyTo: poll.id });
    await Promise.all(Array.from({ length: 120 }, (_, i) => shop.send(group, `item ${i}`)));

    const laptop = await open();
    await laptop.logIn("ann");
    await ann.button("Review").click();
    await ann.button("The codes match").click();
    await laptop.openChat("Family");
    assert.ok(await option(laptop, "Rice 2 votes").isChecked());
    await laptop.openChat("Uncle Ben");
    for (const text of ["Beach", "Secret"]) await laptop.message(text).getByText("Forwarded").waitFor();

    await shop.groups.add(group, "ann");
    await shop.send(group, { type: "timer", seconds: 3600 });
    await shop.send(group, "Fleeting");
    await laptop.openChat("Club");
    await laptop.message("Fleeting").waitFor();
    assert.match(readFileSync(await exportChat(laptop, false), "utf8"), /^\[.*Day\?\n +Monday: 1 vote\n +Friday: 1 vote\n(.*item \d+\n){120}$/);
    assert.deepEqual([ann, ben, laptop].flatMap((app) => app.problems), []);
  });

  await t.test("an export has dates that stay true", async () => {
    assert.match(readFileSync(await exportChat(ann, false), "utf8"), /^\[\d+ \w+ \d{4}, /);
  });

  await t.test("a new group does not warn of a device from before it", async () => {
    const tablet = await Client.open({ url: node.url, user: "ben", password, encrypt: true, store: memoryStore() });
    t.after(() => tablet.close());
    await ben.button("Review").waitFor();
    await ann.page.getByRole("region", { name: "Starred messages" }).getByRole("button", { name: "Back" }).click();
    await ann.openChat("Uncle Ben");
    await ann.say("Which tablet?");
    await ann.timeline.getByText("A new device logged in as").waitFor();
    await ann.createGroup("Trip", ["ben"]);
    await ann.say("Packing");
    await ann.message("Packing").getByRole("img", { name: /^(Sent|Delivered)/ }).waitFor();
    await ann.openChat("Uncle Ben");
    await ann.openChat("Trip");
    await ann.message("Packing").waitFor();
    assert.equal(await ann.timeline.getByText("A new device logged in as").count(), 0);
  });

  await t.test("the first tab of a new release reloads the older ones, and leaves a history that they can open", async () => {
    await ann.page.evaluate(() => localStorage.removeItem("rookery.account.tabsVersion"));
    const tab = await ann.page.context().newPage();
    await Promise.all([ann.page.waitForEvent("load"), tab.goto(node.url)]);
    for (const page of [tab, ann.page]) await page.getByRole("navigation").getByText("Packing").waitFor();
    assert.equal((await tab.evaluate(() => indexedDB.databases())).find(({ name }) => name === "rookery-history")?.version, 1);
  });
});
