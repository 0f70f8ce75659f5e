// The list of chats on two of Alice's devices, her notifications, and a browser that fails to store. The tests build on each other.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { AppPage, storeChat, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

let node: TestNode;
let browser: Browser;
let alice: AppPage;
let phone: AppPage;
let bob: AppPage;

before(async () => {
  node = await startNode({ args: ["--shards", "2"] });
  browser = await startBrowser();
  [alice, phone, bob] = await Promise.all([
    AppPage.open(browser, node.url, { permissions: ["notifications"] }),
    AppPage.open(browser, node.url, { serviceWorkers: "block", viewport: viewports.phone, colorScheme: "dark" }),
    AppPage.open(browser, node.url, { serviceWorkers: "block" }),
  ]);
  await Promise.all([alice.register("alice", "Alice"), bob.register("bob", "Bob")]);
  await alice.startChat("bob", "Bob");
  await alice.say("hello");
  await bob.openChat("Alice");
  await alice.waitForTick("hello", "Read");
});

afterEach(() => assert.deepEqual([alice, phone, bob].flatMap(({ problems }) => problems.splice(0)), []));

after(async () => {
  await browser.close();
  await node.stop();
});

async function choose(app: AppPage, chat: string, item: string): Promise<void> {
  await app.chatRow(chat).click({ button: "right" });
  await app.page.getByRole("menuitem", { name: item, exact: true }).click();
}

const mark = (app: AppPage, chat: string, name: string) => app.chatRow(chat).getByRole("img", { name });
const lists = (app: AppPage, titles: string) => until(`the list ${titles}`, async () => (await app.page.locator(".chat-row .row-title").allTextContents()).join() === titles);

test("a newly approved device has the same ticks and marks", async () => {
  await alice.createGroup("Club", ["bob"]);
  await lists(alice, "Club,Bob");
  await choose(alice, "Bob", "Pin chat");
  await phone.logIn("alice");
  await alice.button("Review").click();
  await alice.button("The codes match").click();
  await mark(phone, "Bob", "Pinned").waitFor();
  await lists(phone, "Bob,Club");
  await phone.openChat("Bob");
  await phone.waitForTick("hello", "Read");
  await phone.messageAction("hello", "Star");
  await alice.openChat("Bob");
  await alice.message("hello").getByRole("img", { name: "Starred" }).waitFor();
  await phone.showList();
});

test("marks and mutes change on the other device, also after changes offline", async () => {
  await choose(alice, "Club", "Mute notifications");
  await alice.button("Mute").click();
  await mark(phone, "Club", "Muted").waitFor();

  await phone.page.context().setOffline(true);
  await choose(phone, "Club", "Archive chat");
  await choose(alice, "Bob", "Mark as unread");
  await phone.page.context().setOffline(false);
  for (const [name, app] of Object.entries({ alice, phone })) {
    await lists(app, "Bob");
    await mark(app, "Bob", "Marked as unread").waitFor();
    await app.screenshot(`list ${name}`);
  }
  assert.deepEqual(await accessibilityFaults(phone.page), []);

  await alice.button("Archived").click();
  await choose(alice, "Club", "Unarchive chat");
  await lists(phone, "Bob,Club");
  await alice.button("Unread").click();
  await lists(alice, "Bob");
  await phone.openChat("Bob");
  await alice.page.getByText("No unread chats").waitFor();
  await alice.button("All").click();
  await phone.showList();
});

test("a notification follows edits, deletions, reading elsewhere and timers", async () => {
  await alice.waitUntilInstalled();
  const worker = await until("the worker", () => alice.page.context().serviceWorkers()[0]);
  // Under test every page has the focus, and there is no desktop to keep notifications.
  await worker.evaluate(`{
    clients.matchAll = async () => [];
    self.shown = new Map();
    registration.showNotification = async (title, options) => void shown.set(options.tag, { ...options, title, close: () => shown.delete(options.tag) });
    registration.getNotifications = async ({ tag } = {}) => [...shown.values()].filter((one) => !tag || one.tag === tag);
  }`);
  await alice.page.evaluate(() => localStorage.setItem("rookery.account.notifications", "on"));
  const shows = (text: string) => until(`the notification "${text}"`, async () => (await worker.evaluate("[...shown.values()].map(({ body }) => body).join()")) === text);
  for (const text of ["first", "secnod"]) await bob.say(text);
  await shows("secnod");
  await bob.waitForTick("secnod", "Delivered");
  await bob.messageAction("secnod", "Edit");
  await until("the edit", async () => (await bob.composer.inputValue()) === "secnod");
  await bob.say("second");
  await shows("second");
  await bob.messageAction("second", "Delete for everyone");
  await bob.page.getByRole("dialog").getByRole("button", { name: /^Delete/ }).click();
  await shows("first");
  await alice.page.evaluate(() => dispatchEvent(new Event("pagehide")));
  await shows("New message");
  await bob.say("while closing");
  for (const app of [alice, phone]) await app.chatRow("Bob").getByText("while closing").waitFor();
  await shows("New message");
  await alice.page.evaluate(() => dispatchEvent(new Event("pageshow")));
  await choose(phone, "Bob", "Mark as read");
  await shows("");

  await bob.say("fleeting");
  await shows("fleeting");
  await alice.page.evaluate(`indexedDB.open("rookery-history").onsuccess = ({ target: { result: db } }) => {
    const store = db.transaction("messages", "readwrite").objectStore("messages");
    store.getAll().onsuccess = ({ target }) => store.put({ ...target.result.find(({ body }) => body.text === "fleeting"), expiresAt: 1 });
    store.transaction.oncomplete = () => new BroadcastChannel("rookery-history").postMessage([]);
    db.close();
  }; localStorage.length`);
  await shows("");
  await alice.page.evaluate(() => localStorage.removeItem("rookery.account.notifications"));
});

test("a browser without space says so, and gets the message later", async () => {
  await alice.openChat("Bob");
  // The app's history fails first, and then the client's store. Chromium takes half a minute to notice a real quota.
  for (const store of ["messages", "records"]) {
    await bob.page.evaluate(`{
      const { put } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.put = function (...args) {
        if (this.name !== "${store}") return put.apply(this, args);
        throw new DOMException("", "QuotaExceededError");
      };
    } 0`);
    await alice.say(`no room for ${store}`);
    await bob.page.getByRole("alert").getByText("no storage space left").waitFor();
    await bob.screenshot("full");
    await bob.button("Delete saved files").click();
    await bob.button("Delete").click();
    await bob.message(`no room for ${store}`).waitFor();
  }
});

test("a long list draws its rows when they are needed, and a search reads the messages once", async () => {
  const carol = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await carol.register("carol", "Carol");
  const { page } = carol;
  for (let i = 0; i < 70; i++) await storeChat(page, i === 5 ? "carol" : `user${i}`, 1);
  await carol.enter();
  const rows = page.locator(".chat-row");
  await rows.first().focus();
  assert.equal(await rows.count(), 31);
  await page.keyboard.press("End");
  await until("all rows", async () => (await rows.count()) === 70);
  assert.equal(await page.locator(".chat-row:focus .row-title").textContent(), "user0");

  await page.evaluate(() => (location.hash = "/chat/carol"));
  await page.reload();
  await page.locator(".chat-row[aria-current=true]").waitFor({ state: "attached" });

  await page.evaluate(`{
    const { getAll } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.getAll = function (range, count) {
      if (this.name === "messages" && !range) globalThis.scans = (globalThis.scans ?? 0) + 1;
      return getAll.call(this, range, count);
    };
  } 0`);
  const matches = page.getByRole("list", { name: "Matching messages" }).getByRole("listitem");
  const finds = async (query: string, count: number) => {
    await page.getByRole("searchbox").fill(query);
    await until(`${count} matches of ${query}`, async () => (await matches.count()) === count);
  };
  await finds("about", 70);
  await finds("about user6", 11);
  await carol.say("about user6 again");
  await finds("about user6", 12);
  assert.equal(await page.evaluate("scans"), 1);
  assert.deepEqual(carol.problems, []);
  await carol.close();
});

test("the history outlasts localStorage, and a browser that clears everything stops the app", async () => {
  await bob.page.evaluate(() => localStorage.clear());
  await bob.page.reload();
  await bob.message("hello").waitFor();

  const devtools = await bob.page.context().newCDPSession(bob.page);
  await devtools.send("Storage.clearDataForOrigin", { origin: node.url, storageTypes: "indexeddb" });
  await bob.page.getByText("has cleared the app's data").waitFor();
  await bob.screenshot("cleared");
  await alice.say("nobody stores this");
  await alice.waitForTick("nobody stores this", "Sent");
  await bob.button("Continue").click();
  await bob.button("Log in").waitFor();
  await bob.page.getByText("has cleared the app's data").waitFor();
  await alice.waitForTick("nobody stores this", "Sent");
  bob.problems.length = 0; // the browser has aborted the reads that were under way
});
