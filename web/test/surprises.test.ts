// Ordinary actions that must not lose data, leak data or mislead. Ann has a desktop, and later a phone. The other users are
// programs.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Locator } from "playwright-core";
import { Client, memoryStore, register } from "../client/src/index.js";
import { AppPage, password, viewports, type Upload } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

const isFocused = (control: Locator) => until("the focus", () => control.evaluate((element) => element === document.activeElement));

async function pick(app: AppPage, files: Upload[]): Promise<void> {
  await app.button("Attach").click();
  const [chooser] = await Promise.all([app.page.waitForEvent("filechooser"), app.page.getByRole("menuitem", { name: "Photos and videos" }).click()]);
  await chooser.setFiles(files);
}

/** A tenth of a second of silence, as a WAV file. */
function silence(name: string): Upload {
  const header = Buffer.from("524946464403000057415645666d74201000000001000100401f0000401f0000010008006461746120030000", "hex");
  return { name, mimeType: "audio/wav", buffer: Buffer.concat([header, Buffer.alloc(800, 128)]) };
}

/** Reads an archive's names from its local headers alone, as a streaming reader does. */
function streamedNames(archive: Buffer): string[] {
  const [localHeader, sizeFollowsData] = [0x04034b50, 8];
  const names: string[] = [];
  for (let at = 0; archive.readUInt32LE(at) === localHeader; ) {
    assert.equal(archive.readUInt16LE(at + 6) & sizeFollowsData, 0, "a streaming reader cannot find the end of this entry");
    const nameEnd = at + 30 + archive.readUInt16LE(at + 26);
    names.push(archive.toString("utf8", at + 30, nameEnd));
    at = nameEnd + archive.readUInt16LE(at + 28) + archive.readUInt32LE(at + 18);
  }
  return names;
}

test("no silent surprises", async (t) => {
  const node = await startNode({ args: ["--shards", "1", "--media-size", "1MiB", "--media-document-size", "2MiB"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const program = async (user: string) => {
    await register({ url: node.url, user, password });
    const client = await Client.open({ url: node.url, user, password, encrypt: true, store: memoryStore(), logger: false });
    t.after(() => client.close());
    client.receive(() => undefined);
    await client.encryption.status();
    return client;
  };
  const [ben, cat, dan] = [await program("ben"), await program("cat"), await program("dan")];
  await program("eve");
  const ann = await AppPage.open(browser, node.url, { serviceWorkers: "block", permissions: ["clipboard-read", "clipboard-write"] });
  const { page } = ann;
  const search = page.getByRole("searchbox", { name: "Search chats and messages" });
  const look = async (app: AppPage, screen: string) => {
    await app.screenshot(`surprises ${screen}`);
    assert.deepEqual(await accessibilityFaults(app.page), [], screen);
  };

  await t.test("a refusal names its field", async () => {
    await ann.submitRegistration("ann", "A".repeat(200));
    await page.getByText("“Name” is too long.").waitFor();
    await ann.register("ann", "Ann");
  });

  await t.test("only what was on screen is read, and Enter opens a hit of the present query", async () => {
    let readUpTo = 0;
    ben.on("receipt", (receipt) => (readUpTo = receipt.readUpTo));
    const texts = Array.from({ length: 120 }, (_, i) => ({ 59: "A *very* important day", 79: "A plain day" })[i] ?? `Note ${i + 1}`);
    await Promise.all(texts.map((text) => ben.send("ann", text)));
    await ann.chatRow("ben").getByText("120 unread").waitFor();
    await ann.chatRow("ben").click();
    await ann.button("Accept").press("Enter");
    await isFocused(ann.composer);
    await until("the first screen's receipt", () => readUpTo > 1);
    await ann.composer.press("Escape");

    await search.fill("plain");
    await page.getByRole("list", { name: "Matching messages" }).getByText("day").waitFor();
    await search.fill('"very important"');
    await search.press("Enter");
    const hit = ann.message("A very important day");
    await until("the hit", () => hit.evaluate((element) => element.getBoundingClientRect().top > 0 && element.getBoundingClientRect().bottom < innerHeight));
    await look(ann, "hit");
    await search.fill("");

    // After scrolling back to the first unread message, the read mark advances with the view again. If the jump to the
    // search result had moved the mark, it would already be beyond message 60.
    const before = readUpTo;
    await ann.message(`Note ${before}`).evaluate((element) => element.scrollIntoView());
    await until("the next screen's receipt", () => readUpTo > before);
    assert.ok(readUpTo < 59, `read up to ${readUpTo}`);
    await until("the count", () => ann.chatRow("ben").getByText(`${120 - readUpTo} unread`).isVisible());
    await page.getByRole("button", { name: /^Go to the newest message/ }).click();
    await until("the last receipt", () => readUpTo === 120);
  });

  await t.test("the focus stays among the messages after a deletion", async () => {
    await ann.messageAction("Note 120", "Delete for me");
    await page.getByRole("dialog").getByRole("button", { name: "Delete" }).press("Enter");
    await isFocused(ann.timeline);
  });

  await t.test("a file above the server's limit is refused at once, and audio keeps its name", async () => {
    await pick(ann, [{ name: "big.bin", mimeType: "application/octet-stream", buffer: Buffer.alloc(3 << 20) }, silence("Für Elise.wav")]);
    await page.getByText(/big\.bin.*The limit is 2\.1 MB/).first().waitFor();
    await ann.button("Remove Für Elise.wav").waitFor();
    assert.equal(await ann.button("Remove big.bin").count(), 0);
    await page.getByLabel("Caption").press("Enter");
    await ann.timeline.locator(".audio").getByText("Für Elise.wav").waitFor();
    await ann.chatRow("ben").getByText("Für Elise.wav").waitFor();
    await look(ann, "audio");
  });

  await t.test("an exported chat can be read as a stream", async () => {
    await ann.button("Chat menu").click();
    await page.getByRole("menuitem", { name: "Export chat" }).click();
    await page.getByLabel("Include photos and files").check();
    const [download] = await Promise.all([page.waitForEvent("download"), ann.button("Export").click()]);
    assert.deepEqual(streamedNames(readFileSync(await download.path())), ["chat.txt", "1-Für Elise.wav"]);
  });

  await t.test("a name is found with a capital, and one that never existed is not called deleted", async () => {
    await search.fill("Cat");
    await ann.button("Write to Cat").click();
    await ann.waitForChat("cat");
    await ann.say("Hello");
    await ann.waitForTick("Hello", "Delivered");

    await page.route("**/v1/users/nobody", (route) => route.abort());
    await page.evaluate(() => (location.hash = "/chat/nobody"));
    await ann.waitForChat("nobody");
    await ann.say("Anyone?");
    await ann.message("Anyone?").getByText("Not sent.").waitFor();
    await page.unrouteAll();
    await page.getByText("There is no account with the username “nobody”").waitFor();
  });

  await t.test("Enter adds each typed member, known or not, and neither removes one nor creates the group", async () => {
    await ann.button("New chat").click();
    await ann.button("New group").click();
    await page.getByLabel("Group name").fill("Choir");
    const panel = page.getByRole("region", { name: "New group" });
    await panel.getByRole("searchbox").focus();
    for (const name of ["ben", "Dan", "eve", "cat", ""]) {
      await page.keyboard.type(name);
      await page.keyboard.press("Enter");
    }
    await panel.locator(".chip").nth(3).waitFor();
    for (const picked of ["ben", "Dan"]) {
      await page.keyboard.type(picked);
      await page.keyboard.press("Enter");
      await until("the empty field", async () => (await panel.getByRole("searchbox").inputValue()) === "");
      assert.equal(await panel.locator(".chip").count(), 4, `${picked} stays picked`);
    }
    await panel.getByRole("checkbox").first().press("Enter");
    await look(ann, "members");
    await ann.button("Create group").click();
    await page.getByTitle("Chat details").getByText("5 members").waitFor();
  });

  await t.test("a removed member can copy and discard their draft", async () => {
    const { group } = await cat.groups.create({ name: "Club", members: ["ann"] });
    await ann.openChat("Club");
    await ann.composer.fill("A long thought");
    await cat.groups.remove(group, "ann");
    await ann.button("Copy").click();
    await until("the clipboard", async () => (await page.evaluate(() => navigator.clipboard.readText())) === "A long thought");
    await look(ann, "draft");
    await ann.button("Discard").click();
    await ann.openChat("cat");
    assert.doesNotMatch(await ann.chatRow("Club").innerText(), /Draft/);
  });

  await t.test("a status post is listed only for its readers, and needs one", async () => {
    await dan.statuses.post("Before Ann");
    for (const author of [dan, cat]) await author.contacts.add("ann");
    await cat.statuses.post("For Ann");
    const contact = (method: string, user: string) => fetch(`${node.url}/v1/contacts/${user}`, { method, headers: { Authorization: authorization } });
    const [request] = await Promise.all([page.waitForRequest("**/v1/statuses*"), ann.button("Status").click()]);
    const { authorization = "" } = await request.allHeaders();
    for (const user of ["cat", "dan"]) await contact("PUT", user);
    await until("cat's post", () => ann.button("Refresh").click().then(() => ann.heading("New").isVisible()));
    assert.equal(await ann.heading("Not readable on this device").count(), 0);

    const newPost = page.getByRole("button", { name: /^New post/ });
    await newPost.click();
    await page.getByLabel("Only…").check();
    await page.getByRole("checkbox", { name: /dan/ }).check();
    await page.getByRole("textbox", { name: "Text" }).fill("For Dan");
    const keepAll = page.getByRole("button", { name: /^Keep / });
    await until("the post", async () => {
      await keepAll.or(ann.button("Post")).evaluateAll((buttons: HTMLElement[]) => buttons[0]?.click());
      return ann.heading("My status").isVisible();
    });
    await contact("DELETE", "dan");
    await newPost.click();
    await page.getByRole("checkbox", { name: /cat/ }).waitFor();
    await page.getByRole("checkbox", { name: /dan/ }).waitFor({ state: "detached" });
    await page.getByRole("textbox", { name: "Text" }).fill("For nobody");
    await ann.button("Post").click();
    await page.getByText("Choose at least one contact.").waitFor();
    await ann.button("Close").click();
  });

  const phone = await AppPage.open(browser, node.url, { serviceWorkers: "block", viewport: viewports.phone, isMobile: true, hasTouch: true });
  await phone.logIn("ann");
  const loss = phone.page.getByRole("dialog", { name: "Erase the only copy of your chats?" });
  const askToUnlink = async (app: AppPage) => {
    await app.button("Your profile").click();
    await app.page.getByRole("button", { name: /^Linked devices/ }).click();
    await app.page.getByRole("button", { name: /^Unlink / }).click();
  };

  await t.test("a browser without the chats warns before it erases their only copy", async () => {
    await phone.page.getByText("Approve this device on another of yours").waitFor();
    await askToUnlink(phone);
    await loss.getByText("first approve this browser").waitFor();
    await loss.getByText("your safety number has changed").waitFor();
    await look(phone, "only copy");
    await phone.button("Cancel").click();
    await phone.button("Back").click();

    await phone.page.getByRole("button", { name: /^Change password/ }).click();
    for (const label of ["Current password", "New password", "New password again"]) await phone.page.getByLabel(label, { exact: true }).fill(password);
    await phone.page.getByLabel("Log out my other devices").check();
    await phone.page.getByRole("dialog").getByRole("button", { name: "Change password" }).click();
    await loss.getByRole("button", { name: "Cancel" }).click();
    await loss.waitFor({ state: "detached" });
    await phone.button("Close").click();

    await ann.enter();
    await ann.button("Review").click();
    await page.getByLabel("Send it my chat history").uncheck();
    await ann.button("The codes match").click();
    await page.getByText("The device is approved.").first().waitFor();
    await phone.page.getByText("Approve this device on another of yours").waitFor({ state: "detached" });
    await phone.enter();
    await askToUnlink(phone);
    await loss.getByRole("button", { name: "Cancel" }).click();

    await askToUnlink(ann);
    await page.getByRole("dialog", { name: /^Unlink / }).getByRole("button", { name: "Cancel" }).click();
  });

  await t.test("on a phone, Enter in a caption begins a line, and the field grows", async () => {
    await phone.enter();
    await phone.startChat("cat", "cat");
    await pick(phone, [await phone.drawPhoto("flag.png", 80, 40)]);
    await phone.button("Remove flag.png").waitFor();
    const caption = phone.page.getByLabel("Caption");
    await caption.pressSequentially("One\nTwo\nThree");
    assert.deepEqual(await caption.evaluate((area: HTMLTextAreaElement) => [area.value, area.scrollHeight - area.clientHeight]), ["One\nTwo\nThree", 0]);
    await look(phone, "caption");
  });

  assert.deepEqual([...ann.problems, ...phone.problems], []);
});
