// Albums, the photo viewer, forwarding, and what a stranger sends. The tests continue one story.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Locator } from "playwright-core";
import { newId } from "../client/src/ids.js";
import { Client, register, type Message } from "../client/src/index.js";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

let node: TestNode, browser: Browser, ann: AppPage, ben: Client;
const received: Message[] = [];
/** The ids of Ben's album. */
const photos: string[] = [];

const album = () => ann.message("Holiday");
const tiles = (message = album()) => message.getByTitle("Open photo");
const viewer = () => ann.page.getByRole("dialog", { name: /^Ben/ });
const inViewer = (name: string) => viewer().getByRole("button", { name, exact: true });
const menuItem = (name: string) => ann.page.getByRole("menuitem", { name, exact: true });
const focused = (element: Locator) => element.and(ann.page.locator(":focus")).waitFor();
const describe = ({ content }: Message) => ("media" in content ? content.media.name : content.type === "text" && content.text);

async function take(count: number): Promise<Message[]> {
  await until(`${count} messages`, () => received.length >= count);
  return received.splice(0);
}

async function inspect(name: string, within: string): Promise<void> {
  assert.deepEqual(await accessibilityFaults(ann.page, within), []);
  for (const width of process.env.SCREENSHOTS ? (["desktop", "phone"] as const) : []) {
    await ann.page.setViewportSize(viewports[width]);
    for (const colorScheme of ["dark", "light"] as const) {
      await ann.page.emulateMedia({ colorScheme });
      await ann.screenshot(`${name} ${width} ${colorScheme}`);
    }
  }
}

before(async () => {
  [node, browser] = await Promise.all([startNode({ args: ["--shards", "1"] }), startBrowser()]);
  await register({ url: node.url, user: "ben", password, name: "Ben" });
  ben = await Client.open({ url: node.url, user: "ben", password, logger: false });
  ben.receive((event) => event.type === "message" && event.message.from.user === "ann" && received.push(event.message));
  ann = await AppPage.open(browser, node.url, { serviceWorkers: "block", viewport: viewports.phone });
  await ann.register("ann", "Ann");
});

after(async () => {
  await Promise.all([browser.close(), ben.close()]);
  await node.stop();
});

test("a stranger's album has one button, which loads all its photos", async () => {
  await ben.account.update({ about: "https://example.org/about" });
  await ben.send("ann", { type: "contact", name: "Shop", phones: ["+49 30 123456"], emails: ["shop@example.org"] });
  // As the app does, it makes all ids before the first upload.
  photos.push(...Array.from({ length: 6 }, newId));
  for (let i = 1; i <= 6; i++) {
    const { name, mimeType, buffer } = await ann.drawPhoto(`${i}.png`, 400, i % 2 ? 300 : 700);
    const { media } = await ben.media.upload(new Blob([new Uint8Array(buffer)], { type: mimeType }), { type: "image", name, caption: i === 1 ? "Holiday" : undefined });
    await ben.send("ann", { type: "image", media }, { id: photos[i - 1] });
  }
  await ben.send("ann", "https://example.org/prize");
  await ann.chatRow("Ben").getByText("prize").click();
  const load = album().getByRole("button", { name: /^Load 6 photos/ });
  await load.waitFor();
  assert.equal(await ann.countStored("files"), 0);
  assert.equal(await album().getByText(/Load|Not saved/).count(), 1);
  await inspect("album of a stranger", ".album, .request");

  await load.press("Enter");
  await focused(tiles().first());
  await until("the files", async () => (await ann.countStored("files")) === 6);
  await album().getByRole("img", { name: "Photo 4.png" }).waitFor();
});

test("a stranger's links are text until the request is accepted", async () => {
  const links = ann.page.locator("main a");
  await ann.page.setViewportSize(viewports.desktop);
  await ann.button("Chat menu").click();
  await menuItem("Photos, files and links").click();
  await ann.page.getByRole("tab", { name: "Links" }).click();
  await ann.page.getByRole("tabpanel").getByText("https://example.org/prize").waitFor();
  assert.equal(await links.count(), 0);
  await ann.page.getByTitle("Chat details").click();
  await ann.page.getByText("https://example.org/about").waitFor();
  assert.equal(await links.count(), 0);

  await ann.button("Accept").click();
  await until("the links", async () => (await links.count()) === 4);
  assert.deepEqual(await links.allTextContents(), ["+49 30 123456", "shop@example.org", "https://example.org/prize", "https://example.org/about"]);
  await ann.button("Back").click();
  await ann.page.setViewportSize(viewports.phone);
});

test("an album is four squares with the number of the rest, one time, and the caption below", async () => {
  const boxes = await tiles().evaluateAll((all) => all.map((tile) => tile.getBoundingClientRect().toJSON() as DOMRect));
  assert.deepEqual([boxes.length, new Set(boxes.map(({ x }) => x)).size, new Set(boxes.map(({ y }) => y)).size], [4, 2, 2]);
  for (const { width, height } of boxes) assert.ok(Math.abs(width - height) < 1, `a tile of ${width} by ${height} is square`);
  assert.equal(await tiles().last().textContent(), "+2");
  assert.equal(await album().locator("time").count(), 1);
  assert.ok(((await album().getByText("Holiday").boundingBox())?.y ?? 0) >= (boxes[3]?.bottom ?? Infinity), "the caption is below the tiles");

  await ben.send("ann", { type: "reaction", emoji: "👍" }, { replyTo: photos[1] });
  await ben.send("ann", { type: "reaction", emoji: "😮" }, { replyTo: photos[5] });
  await album().locator(".tile").nth(1).getByText("👍").waitFor();
  await album().getByText("😮").waitFor();
  await inspect("album", ".message:has(.album)");
});

test("the viewer names the sender and the date, and saves and answers a photo that has no tile", async () => {
  await tiles().last().click();
  await viewer().getByRole("heading", { name: /^Ben ?Today, \d\d:\d\d$/ }).waitFor();
  await viewer().getByText("4 of 6").waitFor();
  await inViewer("Next photo").click();
  await viewer().getByText("5 of 6").waitFor();
  await viewer().getByRole("img", { name: "Photo" }).waitFor();
  await inspect("viewer", "dialog");
  const [download] = await Promise.all([ann.page.waitForEvent("download"), inViewer("Save").click()]);
  assert.equal(download.suggestedFilename(), "5.png");

  await inViewer("Reply").click();
  await focused(ann.composer);
  await ann.say("This one");
  assert.equal((await take(1))[0]?.replyTo, photos[4]);
});

test("a click beside the photo closes the viewer, and a drag or the double click that has opened it does not", async () => {
  await tiles().first().dblclick();
  const stage = viewer().getByRole("group", { name: "Photo" });
  const box = (await stage.boundingBox()) ?? assert.fail("no stage");
  await stage.getByRole("img").hover();
  await ann.page.mouse.down();
  await ann.page.mouse.move(box.x + 2, box.y + 2);
  await ann.page.mouse.up();
  await ann.page.mouse.down({ clickCount: 2 });
  await ann.page.mouse.up({ clickCount: 2 });
  await inViewer("Next photo").click();
  await viewer().getByText("2 of 6").waitFor();
  await stage.click({ position: { x: 2, y: 2 } });
  await viewer().waitFor({ state: "hidden" });
});

test("a quote leads to the album of a photo that has no tile", async () => {
  await ann.say(Array(24).fill("far").join("\n"));
  await ann.say(Array(24).fill("away").join("\n"));
  await take(2);
  await ann.message("This one").getByTitle("Go to the original message").dispatchEvent("click");
  await until("the album in view", () => album().evaluate((message) => message.getBoundingClientRect().top > 0));
});

test("a reply from the gallery's viewer returns to the chat on a phone", async () => {
  await ann.button("Chat menu").click();
  await menuItem("Photos, files and links").click();
  await ann.page.getByRole("tabpanel").getByTitle("Open photo").first().click();
  await inViewer("Reply").click();
  await focused(ann.composer);
  await ann.button("Cancel reply").click();
});

test("forwarding waits for a confirmation, and takes up to five chats", async () => {
  const names = ["Choir", "Family", "Neighbours", "School", "Team"];
  const groups = new Map<string, string>();
  for (const name of names) groups.set((await ben.groups.create({ name, members: ["ann"] })).group, name);
  await register({ url: node.url, user: "eve", password, name: "Eve" });
  const eve = await Client.open({ url: node.url, user: "eve", password, logger: false });
  await eve.send("ann", "Trust me").finally(() => eve.close());
  await ann.chatRow("Eve").waitFor({ state: "attached" });
  await tiles().nth(1).click();
  await inViewer("Forward").click();
  const dialog = ann.page.getByRole("dialog", { name: "Forward message to" });
  const box = (name: string) => dialog.getByRole("checkbox", { name });
  await dialog.getByText("Choose up to 5 chats.").waitFor();
  assert.ok(await dialog.getByRole("button", { name: "Send" }).isDisabled());
  for (const name of names) await box(name).check();
  assert.ok(await box("Ben").isDisabled());
  assert.equal(await box("Eve").count(), 0, "a stranger is not offered");
  await inspect("forward", ".forward");

  for (const name of names.slice(1)) await box(name).uncheck();
  await dialog.getByRole("searchbox").fill("tea");
  await dialog.getByRole("searchbox").press("Enter");
  await dialog.getByText("Choir, Team").waitFor();
  for (const key of ["ArrowDown", "ArrowDown", "Tab", "Enter"]) await ann.page.keyboard.press(key);
  await ann.page.getByText("Forwarding to Choir, Team.").waitFor();
  await viewer().waitFor({ state: "hidden" });
  const copies = (await take(2)).map((message) => `${groups.get(message.conversation)} ${describe(message)}`);
  assert.deepEqual(copies.sort(), ["Choir 2.png", "Team 2.png"]);
});

test("an album's menu forwards all its photos, in order", async () => {
  await ann.messageAction("Holiday", "Forward");
  await ann.heading("Forward 6 messages to").waitFor();
  await ann.forwardTo("Family");
  await ann.waitForChat("Family");
  assert.deepEqual((await take(6)).map(describe), ["1.png", "2.png", "3.png", "4.png", "5.png", "6.png"]);
  await album().getByText("+2").waitFor();
  await ann.waitForTick("Holiday", "Delivered");
  await album().getByText("Forwarded").waitFor();
  await inspect("album forwarded", ".message:has(.album)");
  await ann.showList();
  await ann.chatRow("Family").getByText("Holiday").waitFor();
  await ann.openChat("Ben");
});

test("a forward outlasts failing requests and a reload, and photos can be forwarded offline", async () => {
  // With only loopback, the browser is always offline, and so reports no change by itself.
  const setOnline = async (online: boolean) => {
    await ann.page.context().setOffline(!online);
    await ann.page.evaluate((type) => dispatchEvent(new Event(type)), online ? "online" : "offline");
  };
  const names = ["1.png", "2.png", "3.png", "4.png", "5.png", "6.png"];
  await ann.page.route("**/v1/media/**", (route) => route.abort());
  await ann.messageAction("Holiday", "Forward");
  await ann.forwardTo("School");
  await ann.waitForChat("School");
  await album().getByText("+2").waitFor();
  await inspect("forward waiting", ".message:has(.album)");
  await ann.page.reload();
  await ann.waitForTick("Holiday", "Waiting");
  await ann.page.unrouteAll();
  assert.deepEqual((await take(6)).map(describe), names);

  await ann.openChat("Ben");
  await setOnline(false);
  await ann.page.locator(".banner:has(.spinner)").waitFor();
  await ann.messageAction("Holiday", "Forward");
  await ann.forwardTo("Neighbours");
  await ann.waitForChat("Neighbours");
  await album().getByText("+2").waitFor();
  await setOnline(true);
  assert.deepEqual((await take(6)).map(describe), names);
  await ann.openChat("Ben");
});

test("each photo of an album can be selected, and deleted alone", async () => {
  await ann.messageAction("Holiday", "Select");
  await ann.page.getByText("6 selected").waitFor();
  await album().locator(".tile").nth(5).getByRole("checkbox").uncheck();
  await ann.page.getByText("5 selected").waitFor();
  await inspect("album selected", ".message:has(.album)");
  await ann.button("Cancel selection").click();

  await tiles().nth(2).click({ button: "right" });
  await menuItem("Delete for me").click();
  await ann.button("Delete").click();
  await album().getByText("+1").waitFor();
  await tiles().nth(2).click();
  await inViewer("Message actions").click();
  await menuItem("Delete for me").click();
  await ann.button("Delete").click();
  await viewer().waitFor({ state: "hidden" });
  await album().getByRole("img", { name: "Photo 6.png" }).waitFor();
  assert.equal(await album().getByText(/^\+/).count(), 0);
});

test("a photo that its sender deletes leaves the viewer, also under another dialog", async () => {
  await tiles().last().click();
  await viewer().locator(".viewer-stage img").waitFor();
  await inViewer("Forward").click();
  await ann.heading("Forward message to").waitFor();
  await ben.send("ann", { type: "delete" }, { replyTo: photos[5] });
  await ann.page.locator(".viewer-stage img").waitFor({ state: "detached" });
  await ann.page.getByRole("dialog", { name: "Forward message to" }).getByRole("button", { name: "Close" }).click();
  await ann.page.locator("dialog").first().waitFor({ state: "detached" });
});

test("an album is what was sent together, and leaves one row when it is deleted", async () => {
  await ann.sendFile("Photos and videos", await ann.drawPhoto("passport.png", 400, 300), "my passport");
  await focused(ann.composer); // on Attach, a second Enter would open its menu
  await take(1);
  await ann.page.waitForTimeout(300); // no person is faster
  await ann.page.getByLabel("Files to send").setInputFiles(await Promise.all(["a", "b", "c"].map((name) => ann.drawPhoto(`${name}.png`, 400, 300))));
  await ann.button("Remove c.png").waitFor();
  await ann.page.getByLabel("Caption").press("Enter");
  await take(3);
  const last = ann.timeline.locator("article").last();
  await last.getByRole("img", { name: "Delivered" }).waitFor();
  assert.deepEqual([await tiles(ann.message("my passport")).count(), await tiles(last).count()], [1, 3]);
  await ann.chatRow("Ben").getByText("3 photos").waitFor({ state: "attached" });
  await inspect("album after a photo", ".message:has(.album)");

  await last.getByRole("button", { name: "Message actions" }).click();
  await menuItem("Delete for everyone").click();
  await ann.button("Delete").click();
  await take(3);
  await last.getByText("You deleted 3 messages").waitFor();
  await inspect("album deleted", ".message:has(.placeholder)");
});

test("a double click on Send starts no recording", async () => {
  await ann.composer.fill("Twice");
  await ann.button("Send").hover();
  await ann.page.mouse.down();
  await ann.page.mouse.up();
  await ann.button("Record a voice message").waitFor();
  await ann.page.mouse.down({ clickCount: 2 });
  await ann.page.mouse.up({ clickCount: 2 });
  assert.deepEqual((await take(1)).map(describe), ["Twice"]);
  assert.equal(await ann.page.getByRole("timer").count(), 0);
});

test("an album that is being sent has one button, which cancels all its uploads", async () => {
  await ann.page.route(/\/v1\/media\?/, () => undefined);
  await ann.page.getByLabel("Files to send").setInputFiles([await ann.drawPhoto("a.png", 400, 300), await ann.drawPhoto("b.png", 300, 400)]);
  await ann.button("Remove b.png").waitFor();
  await ann.page.getByLabel("Caption").fill("Stuck");
  await ann.page.getByLabel("Caption").press("Enter");
  await tiles(ann.message("Stuck")).nth(1).waitFor();
  await inspect("album uploading", ".message:has(.transfer)");
  await ann.button("Cancel").click();
  await ann.say("Never mind");
  assert.deepEqual((await take(1)).map(describe), ["Never mind"]);
  assert.deepEqual(ann.problems, []);
});
