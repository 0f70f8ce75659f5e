// Anna writes to Ben, who loses his device in several ways. Either he reads her message, or she sees that he could not.
// Anna has a desktop's width and Ben a phone's. Each test has users of its own.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import type { Browser, Locator } from "playwright-core";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

const errand = "Fetch the kids at four";
const placeholder = "This device cannot read this message";
const couldNotRead = /Ben.* could not read this message/;

let node: TestNode;
let browser: Browser;
const pages: AppPage[] = [];

before(async () => {
  node = await startNode({ args: ["--shards", "2"] });
  browser = await startBrowser();
});

after(() => Promise.all([browser?.close(), node?.stop()]));

async function open(width: keyof typeof viewports): Promise<AppPage> {
  const app = await AppPage.open(browser, node.url, { viewport: viewports[width] });
  pages.push(app);
  return app;
}

interface Cast {
  anna: AppPage;
  ben: AppPage;
  annaId: string;
  benId: string;
}

let stories = 0;

/** A test that starts after Anna and Ben have written to each other. */
function story(name: string, run: (cast: Cast) => Promise<void>): void {
  const [annaId, benId] = [`anna${++stories}`, `ben${stories}`];
  test(name, async (t) => {
    try {
      const [anna, ben] = await Promise.all([open("desktop"), open("phone")]);
      await Promise.all([anna.register(annaId, "Anna"), ben.register(benId, "Ben")]);
      await ben.startChat(annaId, "Anna");
      await anna.startChat(benId, "Ben");
      for (const app of [anna, ben]) await app.button("End-to-end encrypted").waitFor();
      await anna.say("Good morning");
      await anna.waitForTick("Good morning", "Read");
      await ben.say("Morning!");
      await ben.waitForTick("Morning!", "Read");
      await run({ anna, ben, annaId, benId });
      assert.deepEqual(pages.flatMap((app) => app.problems), []);
    } catch (error) {
      for (const app of pages.filter(({ page }) => !page.isClosed())) t.diagnostic(`${JSON.stringify(app.problems)}\n${await app.page.locator("body").ariaSnapshot()}`);
      throw error;
    } finally {
      await Promise.all(pages.splice(0).map((app) => app.close()));
    }
  });
}

async function inspect(app: AppPage, screen: string): Promise<void> {
  await app.screenshot(`recovery ${screen}`);
  assert.deepEqual(await accessibilityFaults(app.page), [], screen);
  assert.ok(await app.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${screen} fits the window`);
}

function dialog(app: AppPage, name: string): Locator {
  return app.page.getByRole("dialog", { name, exact: true });
}

/** Waits until the logout's dialog warns of exactly this. */
function waitForLoss(app: AppPage, items: string): Promise<void> {
  return dialog(app, "Log out?").getByRole("alert").getByText(`You may lose what your backup lacks: ${items}.`, { exact: true }).waitFor();
}

/** Waits until the logout's dialog asks the user to look on this device first. */
function waitForRequestToLook(app: AppPage, device: number): Promise<void> {
  return dialog(app, "Log out?").getByRole("alert").getByText(new RegExp(`look for your chats and files on .*Device \\W*${device}`)).waitFor();
}

async function safetyNumber(app: AppPage): Promise<string> {
  await app.button("End-to-end encrypted").click();
  const number = await app.page.locator(".safety-number").innerText();
  await app.button("Close").click();
  return number;
}

/** Makes a key in the open dialog, and returns it. */
async function makeKey(app: AppPage): Promise<string> {
  await app.button("Make a recovery key").click();
  return app.page.locator(".recovery-key").innerText();
}

async function enterKey(app: AppPage, key: string): Promise<void> {
  await app.page.getByRole("textbox", { name: "Recovery key" }).fill(key);
  await app.button("Restore").click();
}

async function request(method: string, path: string, body?: object, token = ""): Promise<Record<string, string>> {
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(node.url + path, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return JSON.parse(text || "{}") as Record<string, string>;
}

story("Anna writes while Ben is logged out, and has to tap when he is back with another key", async ({ anna, ben, annaId, benId }) => {
  await ben.askToLogOut();
  await ben.page.getByRole("alert").getByText("This browser has the only copy of your chats").waitFor();
  await ben.button("Make a recovery key").waitFor();
  await inspect(ben, "logout warning");
  await ben.confirmLogOut();

  await anna.say(errand);
  await anna.page.getByText(/Ben.* is logged out/).waitFor();
  await anna.messageAction("Morning!", "👍");
  await inspect(anna, "no device");

  await ben.logIn(benId);
  await ben.startChat(annaId, "Anna");
  await ben.button("End-to-end encrypted").waitFor();
  await anna.message(errand).getByText("Not sent. The safety number changed while this waited.").waitFor();
  await anna.chatRow("Ben").getByRole("img", { name: "Not sent" }).first().waitFor();
  await anna.say("Is that you?");
  await ben.message("Is that you?").waitFor();
  assert.deepEqual(await ben.texts(), ["Is that you?"]);

  await anna.button("Try again").click();
  await ben.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
  await anna.button("Send again").click();
  await anna.message("Morning!").getByRole("group", { name: "Reactions" }).waitFor();
});

story("what Anna sends while Ben is logged out waits through a reload, and leaves in order when he is back", async ({ anna, ben, benId }) => {
  await ben.askToLogOut();
  const key = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.confirmLogOut();

  await anna.messageAction("Good morning", "Edit");
  await anna.say("Good day");
  await anna.page.getByText(/Ben.* is logged out/).waitFor();
  await anna.say(errand);
  await anna.sendFile("Photos and videos", await anna.drawPhoto("flag.png", 40, 20), "The flag");
  await anna.say("And milk");
  await anna.composer.fill("Also");
  await anna.page.reload();
  await anna.message("Good day").waitFor();
  await anna.waitForTick("And milk", "Waiting");
  await anna.askToLogOut();
  await anna.page.getByRole("alert").getByText(/^4 messages will not be sent\. 1 draft will be deleted\. .*Ben/).waitFor();
  await dialog(anna, "Log out?").getByRole("button", { name: "Cancel" }).click();
  await anna.createGroup("Notes", []);
  await anna.say("Not held up");
  await anna.message("Not held up").getByRole("img", { name: /^(Sent|Delivered|Read)$/ }).waitFor();

  await ben.logIn(benId);
  await ben.button("Enter your recovery key").click();
  await enterKey(ben, key);
  await ben.openChat("Anna");
  await ben.message("And milk").waitFor();
  assert.deepEqual(await ben.texts(), ["Good day", "Morning!", errand, "The flag", "And milk"]);
  assert.deepEqual((await ben.photo("The flag")).halves, ["red", "blue"]);
});

story("Ben loses his browser and resets his key: Anna's ticks go back until she sends it again", async ({ anna, ben, benId }) => {
  await anna.button("End-to-end encrypted").click();
  await anna.button("Mark as verified").click();
  await anna.page.getByText("You have verified this number.").waitFor();
  await anna.button("Close").click();
  await anna.createGroup("Parents", [benId]);
  await anna.say("Welcome");
  await ben.chatRow("Parents").getByText("Welcome").waitFor({ state: "attached" });
  await ben.close();
  for (const chat of ["Ben", "Parents"]) {
    await anna.openChat(chat);
    await anna.say(errand);
    await anna.waitForTick(errand, "Sent");
  }

  const fresh = await open("phone");
  await fresh.logIn(benId);
  await fresh.button("Help").click();
  await fresh.button("I have lost my other devices").click();
  await fresh.button("Reset").click();
  await fresh.button("Done").click();
  await fresh.openChat("Parents");
  await fresh.timeline.getByText(placeholder).waitFor();
  await inspect(fresh, "placeholder");

  await anna.chatRow("Parents").getByRole("img", { name: couldNotRead }).waitFor();
  await anna.page.reload();
  await anna.message(errand).getByText(couldNotRead).waitFor();
  assert.equal(await anna.message(errand).getByRole("img", { name: /^(Delivered|Read)$/ }).count(), 0);
  await inspect(anna, "could not read");
  await anna.messageAction(errand, "Details");
  await dialog(anna, "Message details").getByText("Could not read it").waitFor();
  await anna.button("Close").click();

  // A password is enough for a reset, so the number that she verified stops her first.
  await anna.button("Send again").click();
  await anna.button("Accept without verifying").click();
  await anna.button("Accept without verifying").waitFor({ state: "hidden" });
  await anna.button("Close").click();
  await anna.button("Send again").click();
  await fresh.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
  assert.equal(await fresh.timeline.getByText(placeholder).count(), 0);
  assert.deepEqual(await anna.texts(), ["Welcome", errand]);

  // The direct message was encrypted only for the lost device.
  await anna.openChat("Ben");
  await anna.message(errand).getByText(couldNotRead).waitFor();
  await anna.button("Send again").click();
  await fresh.openChat("Anna");
  await fresh.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
});

story("a recovery key brings back Ben's chats, a photo, the waiting message and his safety number", async ({ anna, ben, benId }) => {
  await anna.sendFile("Photos and videos", await anna.drawPhoto("flag.png", 400, 200), "The flag");
  await ben.photo("The flag");
  const number = await safetyNumber(ben);
  await ben.showList();
  await ben.button("No, thanks").click();
  await ben.button("Set up recovery").waitFor();
  await inspect(ben, "prompt");
  await ben.button("Set up recovery").click();
  const key = await makeKey(ben);
  await inspect(ben, "key");
  const [download] = await Promise.all([ben.page.waitForEvent("download"), ben.button("Download").click()]);
  assert.ok((await readFile(await download.path(), "utf8")).includes(key));
  await ben.button("I have saved it").click();
  await ben.button("Close").click();

  await ben.openChat("Anna");
  await ben.say("After the key");
  await ben.waitForTick("After the key", "Read");
  await ben.messageAction("After the key", "Star");
  await ben.messageAction("Morning!", "Delete for me");
  await ben.button("Delete").click();
  await ben.message("Morning!").waitFor({ state: "hidden" });
  await ben.showList();
  await anna.say("Not read yet");
  await ben.chatRow("Anna").getByText("1 unread").waitFor();
  // The dialog saves what waits. He then loses the browser instead of logging out.
  await ben.askToLogOut();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.close();
  await anna.say(errand);
  await anna.waitForTick(errand, "Sent");

  const fresh = await open("phone");
  await fresh.logIn(benId);
  await fresh.button("Enter your recovery key").waitFor();
  await inspect(fresh, "new login");
  await fresh.button("Enter your recovery key").click();
  await enterKey(fresh, key.slice(0, -1));
  await fresh.page.getByRole("alert").getByText("This key has a typo.").waitFor();
  await inspect(fresh, "typo");

  // The reload comes while the client fetches the history.
  const fetching = new Promise<void>((resolve) => void fresh.page.context().route("**/v1/media/*", () => resolve(), { times: 1 }));
  await enterKey(fresh, key.toLowerCase());
  await fetching;
  await fresh.page.reload();
  await fresh.page.getByText("Your chats are back.").waitFor();
  await fresh.chatRow("Anna").getByText("2 unread").waitFor();
  await fresh.openChat("Anna");
  await fresh.message(errand).waitFor();
  assert.deepEqual(await fresh.texts(), ["Good morning", "The flag", "After the key", "Not read yet", errand]);
  await fresh.message("After the key").getByRole("img", { name: "Starred" }).waitFor();
  await fresh.waitForTick("After the key", "Read");
  assert.deepEqual((await fresh.photo("The flag")).halves, ["red", "blue"]);
  await anna.waitForTick(errand, "Read");
  assert.deepEqual([await safetyNumber(fresh), await safetyNumber(anna)], [number, number]);
  assert.equal(await anna.timeline.getByText("Your safety number").count(), 0);
  await fresh.page.getByText("A device that you have lost stays linked").waitFor();
  await inspect(fresh, "restored");

  // The lost browser is not promised as another copy.
  await fresh.showList();
  await fresh.button("Your profile").click();
  await fresh.page.getByRole("button", { name: /^Recovery key/ }).click();
  await fresh.button("Delete the key").click();
  await fresh.button("Delete").click();
  await fresh.page.getByText("You have no recovery key.").waitFor();
  await fresh.page.goto(node.url);
  await fresh.askToLogOut();
  await fresh.page.getByRole("alert").getByText("This browser cannot see what your other devices have").waitFor();

  // A second tab replaces the key that the first still shows.
  await makeKey(fresh);
  const tab = await fresh.page.context().newPage();
  await tab.goto(node.url);
  await tab.getByText("You may not have saved your newest recovery key").waitFor();
  for (const name of ["Show backup", "Replace the key", "Replace", "I have saved it"]) await tab.getByRole("button", { name, exact: true }).click();
  await fresh.page.getByRole("alert").getByText("Another tab has replaced this key").waitFor();
});

/** Sends a photo that the other device stores. The result deletes it from the server, as its expiry would. */
async function sendPhoto(from: AppPage, to: AppPage, name: string): Promise<() => Promise<unknown>> {
  const uploading = from.page.waitForResponse("**/v1/media?type=image");
  await from.sendFile("Photos and videos", await from.drawPhoto(`${name}.png`, 40, 20), name);
  const upload = await uploading;
  const { id } = (await upload.json()) as { id: string };
  await to.photo(name);
  return () => request("DELETE", `/v1/media/${id}`, undefined, upload.request().headers().authorization?.replace("Bearer ", ""));
}

story("Ben changes phones: all comes along through interruptions, and what does not is named", async ({ anna, ben, annaId, benId }) => {
  const expiries = [await sendPhoto(anna, ben, "huge"), await sendPhoto(anna, ben, "flag")];
  await ben.askToLogOut();
  await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  for (const expire of expiries) await expire();
  await ben.appendToStoredFiles("Berlin"); // release 0.4 stored photos with their location
  await ben.storeOldTexts(annaId, 20, 50_000); // two parts
  await ben.page.reload();
  await ben.askToLogOut();
  await waitForLoss(ben, "2 files");
  assert.equal(await ben.page.getByText("brings them back").count(), 0);
  await ben.button("Cancel").click();

  // The server refuses the first photo for good, and the second for today. It knows them by the renewal that comes before.
  const refusals = [{ status: 413, code: "payload_too_large" }, ...Array.from({ length: 2 }, () => ({ status: 429, code: "rate_limited", reason: "media_quota" }))];
  let due: (typeof refusals)[number] | undefined;
  await ben.page.context().route(/\/renew$|\/v1\/media\?/, (route) => {
    const refusal = due;
    due = route.request().url().endsWith("renew") ? refusals.shift() : undefined;
    return refusal ? route.fulfill({ status: refusal.status, json: { ...refusal, message: "refused" } }) : route.continue();
  });
  const fresh = await open("phone");
  await fresh.logIn(benId);
  let stalled = 0;
  await fresh.page.context().route("**/v1/media/*", () => void stalled++);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Copying your chats has paused. You have reached today's limit").waitFor();
  await until("the first download", () => stalled);
  await fresh.page.getByText("Copying your chats.").waitFor();
  await ben.askToLogOut();
  await waitForLoss(ben, "2 files");
  await waitForRequestToLook(ben, 2);
  await inspect(ben, "unfinished move");

  await fresh.leave();
  await fresh.page.context().unrouteAll();
  await fresh.enter();
  await fresh.page.getByRole("progressbar", { name: "Files: 1 of 2" }).waitFor();
  await inspect(fresh, "moving");
  await ben.page.reload();
  await fresh.page.getByText(/has arrived, except:Files: 1 \(Anna: huge/).waitFor();
  await ben.askToLogOut();
  await waitForRequestToLook(ben, 2);

  // He stops the second try before its first file.
  const sendAgain = ben.page.getByRole("button", { name: /^Send my chats to.*\(Device \W*2/ });
  refusals.push({ status: 429, code: "rate_limited", reason: "media_quota" });
  await sendAgain.click();
  await fresh.page.getByRole("progressbar", { name: "Files: 0 of 2" }).waitFor();
  await fresh.openChat("Anna");
  await fresh.message("huge").getByText("May still come").waitFor();
  await dialog(ben, "Log out?").getByRole("button", { name: "Stop copying" }).click();
  await fresh.message("huge").getByText("No longer available.").waitFor();
  await fresh.showList();
  await fresh.page.getByText("ended early. Not copied:Files: 2").waitFor();

  await sendAgain.click();
  await fresh.page.getByText("Your chat history has arrived.").waitFor();
  assert.deepEqual([await fresh.countStored("messages"), await fresh.countStored("files")], [24, 2]);
  assert.doesNotMatch((await fresh.appendToStoredFiles("")).join(), /Berlin/);
  await ben.confirmLogOut();
  await fresh.openChat("Anna");
  assert.deepEqual((await fresh.photo("flag")).halves, ["red", "blue"]);

  // A look at the list keeps the reading position.
  const old = fresh.timeline.locator("article").nth(8);
  await old.evaluate((message) => message.scrollIntoView());
  await fresh.button("Go to the newest message").waitFor();
  const top = async () => (await old.boundingBox())?.y ?? NaN;
  const before = await top();
  await fresh.openChat("Anna");
  await until("the reading position", async () => Math.abs((await top()) - before) < 2);

  // The list learns Anna's new name with her next message.
  await fresh.showList();
  await anna.button("Your profile").click();
  await anna.page.getByLabel("Display name").fill("Annie");
  await anna.button("Save profile").click();
  await anna.page.getByText("Profile saved").waitFor();
  await anna.say("New name");
  await fresh.chatRow("Annie").waitFor();

  // At the next change of phones, he logs out before the files are copied.
  await fresh.page.context().route(/\/renew$/, () => undefined);
  await ben.logIn(benId);
  await fresh.button("Review").click();
  await fresh.button("The codes match").click();
  await ben.page.getByRole("progressbar", { name: "Files: 0 of 2" }).waitFor();
  await fresh.askToLogOut();
  await fresh.confirmLogOut();
  await ben.page.getByText("ended early. Not copied:Files: 2").waitFor();
});

story("a logout names the other device, and promises no copy there", async ({ ben, benId }) => {
  const laptop = await open("desktop");
  await laptop.logIn(benId);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Your other device has your chats.").waitFor();

  // Either may have deleted the chat since the transfer.
  for (const [app, other] of [[laptop, 1], [ben, 2]] as const) {
    await app.askToLogOut();
    await waitForRequestToLook(app, other);
    await dialog(app, "Log out?").getByText("This deletes your messages from this browser.", { exact: true }).waitFor();
    assert.match((await dialog(app, "Log out?").locator(".button").allTextContents()).join(), /^Send my chats to [^,]*,Cancel,Log out$/);
    await inspect(app, `look on device ${other}`);
  }

  // The laptop logs out while the phone's dialog is open. The phone says so before it erases the last copy.
  await laptop.confirmLogOut();
  await ben.button("Log out").click();
  await dialog(ben, "Log out?").getByRole("alert").getByText("This browser has the only copy of your chats").waitFor();
  await ben.button("Make a recovery key").waitFor();
});

story("the backup gets what each device has, and a logout names what was deleted from it", async ({ ben, benId }) => {
  const laptop = await open("desktop");
  await laptop.logIn(benId);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Your other device has your chats.").waitFor();
  const deleteForMe = async (app: AppPage, text: string) => {
    await app.openChat("Anna");
    await app.messageAction(text, "Delete for me");
    await app.button("Delete").click();
    await app.message(text).waitFor({ state: "hidden" });
  };
  // Both devices have one message, so a count cannot tell them apart.
  await deleteForMe(ben, "Good morning");
  await deleteForMe(laptop, "Morning!");
  await ben.showList();
  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  const key = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.enter();
  await ben.askToLogOut();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await laptop.page.getByText("A recovery key was made").waitFor();
  await laptop.askToLogOut();
  await laptop.page.getByText("Your recovery key brings them back.").waitFor();
  await laptop.confirmLogOut();

  await laptop.logIn(benId);
  await laptop.button("Enter your recovery key").click();
  await enterKey(laptop, key);
  await laptop.page.getByText("Your chats are back.").waitFor();
  await laptop.openChat("Anna");
  await laptop.message("Good morning").waitFor();
  assert.deepEqual(await laptop.texts(), ["Good morning", "Morning!"]);

  await deleteForMe(laptop, "Morning!");
  await laptop.askToLogOut();
  await laptop.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.button("Log out").click();
  await waitForLoss(ben, "1 message");
});

story("a logout erases the chats although the server fails, or cannot be reached", async ({ anna, ben }) => {
  await anna.page.context().route("**/v1/devices/*", (route) => route.abort());
  await anna.askToLogOut();
  await anna.button("Log out").click();
  await dialog(anna, "Log out without the server?").waitFor();
  for (const app of [anna, ben]) await app.waitUntilInstalled();
  await node.kill();
  try {
    await ben.reconnecting.waitFor({ state: "attached" });
    await ben.askToLogOut();
    await ben.button("Log out").click();
    await dialog(ben, "Log out without the server?").getByText("stays among your linked devices").waitFor();
    for (const app of [anna, ben]) {
      await dialog(app, "Log out without the server?").getByRole("button", { name: "Log out" }).click();
      await app.button("Log in").waitFor();
      assert.equal(await app.countStored("messages"), 0);
    }
  } finally {
    await node.start();
  }
});

story("an edit outlasts a file, a post keeps its audience, and the next owner of Ben's name is a stranger", async ({ anna, ben, annaId, benId }) => {
  await anna.messageAction("Good morning", "Edit");
  await anna.page.getByRole("group", { name: "Editing" }).waitFor();
  await anna.composer.fill("Good day");
  await anna.sendFile("Document", { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") }, "A file");
  assert.equal(await anna.composer.inputValue(), "Good day");
  await anna.button("Save").click();
  await ben.message("Good day").waitFor();

  await anna.page.getByTitle("Chat details").click();
  await anna.page.getByRole("button", { name: /^Add to contacts/ }).click();
  await anna.page.getByRole("button", { name: /^Remove from contacts/ }).waitFor();
  const newPost = async () => {
    await anna.page.reload();
    await anna.button("Status").click();
    await anna.page.getByRole("button", { name: /^New post/ }).click();
  };
  const [except, leftOut] = [anna.page.getByLabel("My contacts except…"), dialog(anna, "New post").getByRole("checkbox")];
  await newPost();
  await except.check();
  await leftOut.check();
  await anna.page.getByRole("textbox", { name: "Text" }).fill("A surprise for Ben");
  await anna.button("Post").click();
  await anna.heading("My status").waitFor();
  await newPost();
  assert.deepEqual([await except.isChecked(), await leftOut.isChecked()], [true, true]);
  await anna.page.getByLabel("Only…").check();
  assert.equal(await leftOut.isChecked(), false);
  await anna.leave();

  await ben.close();
  const { token } = await request("POST", "/v1/devices", { user: benId, password });
  await request("DELETE", `/v1/users/${benId}`, { password }, token);
  const next = await open("desktop");
  await next.register(benId, "Ben");
  await next.startChat(annaId, "Anna");
  await next.say("It is me");
  await next.waitForTick("It is me", "Sent");

  await anna.enter();
  await anna.page.goto(`${node.url}/#/chat/${benId}`);
  const bar = anna.page.getByRole("group", { name: "Message request" });
  await bar.getByText("This is not the person whom you knew").waitFor();
  await anna.page.reload();
  await anna.message("It is me").waitFor();
  assert.match(await anna.timeline.innerText(), /A file.*now belongs to another person.*It is me/s);
  await inspect(anna, "next owner");
  await next.waitForTick("It is me", "Delivered");
  await bar.getByRole("button", { name: "Accept" }).click();
  await next.waitForTick("It is me", "Read");
});

story("a key that is made at the logout works until it is replaced, and can be deleted", async ({ ben, benId }) => {
  await ben.askToLogOut();
  const oldKey = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();

  // The tab closes while it shows a replacement, so the old key must still work.
  await ben.page.reload();
  await ben.showList();
  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  for (const name of ["Replace the key", "Replace"]) await ben.button(name).click();
  await ben.page.locator(".recovery-key").waitFor();
  await ben.page.reload();
  await ben.page.getByText("Replacing your recovery key is not finished").waitFor();
  await ben.askToLogOut();
  await ben.confirmLogOut();

  await ben.logIn(benId);
  await ben.button("Help").click();
  await ben.button("Use your recovery key").waitFor();
  await inspect(ben, "help");
  await ben.button("Use your recovery key").click();
  await enterKey(ben, oldKey);
  await ben.button("Done").click();
  await ben.chatRow("Anna").getByText("Morning!").waitFor();

  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  await ben.page.getByText("Up to date").waitFor();
  await inspect(ben, "settings");
  await ben.button("Replace the key").click();
  await ben.button("Replace").click();
  await inspect(ben, "replacement");
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your new recovery key works now.").waitFor();
  await ben.button("Restore from the backup").click();
  await enterKey(ben, oldKey);
  await ben.page.getByRole("alert").getByText("not the one for your backup").waitFor();
  await ben.page.keyboard.press("Escape");
  await ben.button("Delete the key").click();
  await ben.button("Delete").click();
  await ben.page.getByText("You have no recovery key.").waitFor();
});

story("Ben joins by Anna's link, and she edits while he is logged out: after both have recovered, she is told", async ({ anna, ben, annaId, benId }) => {
  await anna.createGroup("Family", []);
  await anna.say("Welcome");
  await anna.waitForTick("Welcome", "Sent");
  await anna.page.getByTitle("Chat details").click();
  await anna.page.getByRole("button", { name: /^Invite with a link/ }).click();
  await anna.button("Create link").click();
  await ben.page.goto(await anna.page.getByRole("textbox", { name: "Invite link" }).inputValue());
  await anna.page.keyboard.press("Escape");
  await ben.button("Join").click();
  await anna.timeline.getByText(/You gave .*Ben.* access to new messages/).waitFor();
  await anna.say("Meet at noon");
  await anna.waitForTick("Meet at noon", "Read");
  assert.equal(await anna.timeline.getByText("added by the server").count(), 0);

  const logOut = async (app: AppPage) => {
    await app.askToLogOut();
    const key = await makeKey(app);
    await app.button("I have saved it").click();
    await app.page.getByText("Your recovery key brings them back.").waitFor();
    await app.confirmLogOut();
    return key;
  };
  const recover = async (app: AppPage, user: string, key: string) => {
    await app.logIn(user);
    await app.button("Enter your recovery key").click();
    await enterKey(app, key);
    await app.openChat("Family");
  };
  const bensKey = await logOut(ben);
  await anna.messageAction("Meet at noon", "Edit");
  await anna.say("Meet at nine");
  const annasKey = await logOut(anna);
  await recover(ben, benId, bensKey);
  await ben.message("Meet at noon").waitFor();
  await recover(anna, annaId, annasKey);
  await anna.message("Meet at nine").getByText(/Ben.* could not read your edit/).waitFor();
  await anna.waitForTick("Meet at nine", "Sent");

  // A newer message does not hide the mark in the list.
  const mark = anna.chatRow("Family").getByRole("img", { name: /Ben.* could not read something that you sent/ });
  await ben.say("See you");
  await anna.chatRow("Family").getByText("See you").waitFor();
  await mark.waitFor();
  await inspect(anna, "unreadable edit");
  await anna.message("Meet at nine").getByRole("button", { name: "Send again" }).click();
  await ben.message("Meet at nine").waitFor();
  await mark.waitFor({ state: "hidden" });
  assert.equal(await anna.page.getByText("could not read").count(), 0);
});

story("what is done with Anna's password alone is shown: a device, a contact and a member", async ({ anna, ben, annaId, benId }) => {
  await anna.createGroup("Parents", [benId]);
  await anna.say("Who fetches?");
  await ben.openChat("Parents");
  await ben.say("I do");
  await anna.message("I do").waitFor();
  const group = /g_[\w-]+/.exec(anna.page.url())?.[0];
  const eve = await open("desktop");
  await eve.register("eve", "Eve");
  await eve.startChat(benId, "Ben");
  await eve.button("End-to-end encrypted").waitFor();

  const { token } = await request("POST", "/v1/devices", { user: annaId, password, deviceName: "script" });
  await anna.page.getByText("A device without encryption keys is linked to your account").waitFor();
  await request("PUT", `/v1/groups/${group}/members/eve`, {}, token);
  await ben.timeline.getByText(/added .*Eve/).waitFor();
  await ben.say("At four");
  await ben.timeline.getByText("(eve) was added by the server or by a link").waitFor();
  await ben.timeline.getByText("A new device logged in as").waitFor();
  await inspect(ben, "unannounced member");

  await request("PUT", "/v1/contacts/eve", undefined, token);
  await anna.button("Status").click();
  await anna.page.getByRole("button", { name: /^New post/ }).click();
  await anna.button("Remove Eve").waitFor();
  await inspect(anna, "unannounced contact");
  await anna.page.getByRole("textbox", { name: "Text" }).fill("On holiday");
  await anna.button("Post").click();
  await anna.page.getByRole("list", { name: "Who can read your posts" }).getByText("Eve").waitFor();
  await inspect(anna, "audience");
});
