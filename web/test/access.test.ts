// Back, the order of sends, the photo viewer, screen readers and keyboards. The tests share one chat, and build on each other.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Locator } from "playwright-core";
import { Client, register, type Content } from "../client/src/index.js";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

const gone = (element: Locator) => element.waitFor({ state: "hidden" });
const focused = (element: Locator) => element.and(element.page().locator(":focus")).waitFor();

test("by touch, keyboard and ear", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  await register({ url: node.url, user: "ben7", password, name: "Ben" });
  const ben = await Client.open({ url: node.url, user: "ben7", password });
  t.after(() => ben.close());
  const received: Content[] = [];
  ben.receiveBatch((events) => void received.push(...events.flatMap((event) => (event.type === "message" ? [event.message.content] : []))));
  const take = async (count: number) => {
    await until(`${count} messages`, () => received.length >= count);
    return received.splice(0);
  };
  const takeTexts = async (count: number) => (await take(count)).map((content) => ("media" in content ? content.media.caption : "text" in content && content.text));

  const ann = await AppPage.open(browser, node.url, { serviceWorkers: "block", viewport: viewports.phone });
  const { page } = ann;
  const devtools = await page.context().newCDPSession(page);
  const dialog = page.getByRole("dialog");
  const back = () => page.evaluate(() => history.back());
  const choose = async (menu: string, item: string) => {
    await ann.button(menu).press("Enter");
    await page.getByRole("menuitem", { name: item, exact: true }).press("Enter");
  };
  let offline = false;
  await page.routeWebSocket(/./, (socket) => (offline ? socket.close() : socket.connectToServer()));
  await ann.submitRegistration("ａｎｎ１", "Ann");
  await ann.startChat("ｂｅｎ７", "Ben");
  const small = await ann.drawPhoto("small.png", 600, 400);

  await t.test("a text waits for the photo before it, also offline and across a reload", async () => {
    offline = true;
    await page.reload();
    await ann.sendFile("Photos and videos", await ann.drawPhoto("long.png", 1000, 9000), "1");
    await ann.say("2");
    await page.reload();
    await ann.sendFile("Photos and videos", small, "3");
    await ann.say("4");
    offline = false;
    await page.reload();
    assert.deepEqual(await takeTexts(4), ["1", "2", "3", "4"]);
    await ann.waitForTick("4", "Delivered");
    assert.deepEqual(await ann.texts(), ["1", "2", "3", "4"]);
  });

  await t.test("the viewer steps and zooms, and a long screenshot fills its width", async () => {
    const opener = ann.message("3").getByTitle("Open photo");
    const photo = (name: string) => dialog.getByRole("img", { name, exact: true });
    const wider = (name: string, width: number) => until("the photo's width", async () => ((await photo(name).boundingBox())?.width ?? 0) > width);
    const touch = async (...steps: number[][]) => {
      for (const [i, xs] of steps.entries()) await devtools.send("Input.dispatchTouchEvent", { type: i ? "touchMove" : "touchStart", touchPoints: xs.map((x, id) => ({ x, y: 330, id })) });
      await devtools.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
    };
    await opener.press("Enter");
    await dialog.press("ArrowLeft");
    await wider("1", 300);
    assert.deepEqual(await accessibilityFaults(page), []);
    await ann.screenshot("viewer phone");
    await touch([300], [200], [100]);
    await wider("3", 300);
    await touch([150, 200], [125, 225], [100, 250]);
    await wider("3", 900);
    await page.keyboard.press("0");
    await page.setViewportSize(viewports.desktop);
    assert.equal((await photo("3").boundingBox())?.width, 600);
    await page.keyboard.press("+");
    await wider("3", 800);
    await ann.screenshot("viewer desktop");
    await page.setViewportSize(viewports.phone);
    await back();
    await focused(opener);
  });

  await t.test("a cancelled or refused upload lets the rest go", async () => {
    let refuse = (): void => undefined;
    const refused = new Promise<void>((resolve) => (refuse = resolve));
    await page.route(/\/v1\/media\?/, (route) => refused.then(() => route.fulfill({ status: 413 })));
    await ann.sendFile("Photos and videos", small, "cancelled");
    await ann.say("5");
    await ann.button("Cancel").click();
    assert.deepEqual(await takeTexts(1), ["5"]);
    await ann.sendFile("Photos and videos", small, "refused");
    await ann.say("6");
    refuse();
    assert.deepEqual(await takeTexts(1), ["6"]);
    await ann.message("refused").getByText("Not sent.").waitFor();
    await page.unrouteAll();
  });

  await t.test("a long screenshot keeps its size, and an original its bytes after a warning", async () => {
    await ann.sendFile("Photos and videos", await ann.drawPhoto("long.png", 1000, 9000), "long");
    await page.getByLabel("Files to send").setInputFiles(small);
    await page.getByLabel("Send the original").check();
    await dialog.getByText("may reveal where it was taken").waitFor();
    await ann.screenshot("original");
    await page.getByLabel("Caption").press("Enter");
    const [long, original] = (await take(2)).flatMap((content) => ("media" in content ? [content.media] : []));
    assert.deepEqual([long.width, long.height], [1000, 9000]);
    assert.deepEqual(Buffer.from(await (await ben.media.download(original)).arrayBuffer()), small.buffer);
  });

  await t.test("a screen reader hears a new message, and no backlog", async () => {
    await ann.leave();
    await ben.send("ann1", "old");
    await ann.enter();
    await ann.openChat("Ben");
    await ann.message("old").waitFor();
    const [heard] = await Promise.all([page.locator(".announcer:not(:empty)").textContent(), ben.send("ann1", "new")]);
    assert.equal(heard, "Ben: new");
  });

  await t.test("an input method keeps Enter and Escape, and a field follows its text's direction", async () => {
    const endCompositions = async () => {
      for (const key of ["Enter", "Escape"]) {
        await devtools.send("Input.imeSetComposition", { text: "に", selectionStart: 1, selectionEnd: 1 });
        await page.keyboard.press(key);
        await page.keyboard.insertText("日");
        // Safari's order of events.
        await devtools.send("Input.dispatchKeyEvent", { type: "keyDown", key, windowsVirtualKeyCode: 229, text: key === "Enter" ? "\r" : "" });
      }
    };
    await choose("Attach", "Location");
    await page.getByLabel("Coordinates").fill("３５．６、１３９．７");
    await page.getByLabel("Name of the place").fill("בית");
    await endCompositions();
    await dialog.locator("input:dir(rtl)").press("Enter");
    assert.deepEqual((await take(1)).map((place) => place.type === "location" && [place.latitude, place.name]), [[35.6, "בית日日"]]);
    await focused(ann.composer);
    await endCompositions();
    await page.keyboard.press("Enter");
    assert.deepEqual(await takeTexts(1), ["日日"]);
  });

  await t.test("the keyboard reaches messages above a notice, and the search in a Hebrew layout", async () => {
    await ben.send("ann1", { type: "timer", seconds: 3600 });
    await ann.timeline.locator(".message.notice").waitFor();
    await ann.button("Attach").press("Shift+Tab");
    await focused(page.getByRole("button", { name: /^Message actions: .+, \d+:\d+, ./ }).last());
    await page.locator(":focus").dispatchEvent("keydown", { key: "ל", code: "KeyK", ctrlKey: true });
    await focused(page.getByRole("searchbox"));
  });

  await t.test("Back closes one thing at a time, and then leaves", async () => {
    await choose("Main menu", "Profile and settings");
    await page.getByLabel("Display name").waitFor();
    await back();
    await focused(ann.button("Main menu"));
    await ann.openChat("Ben");
    await ann.button("Chat menu").press("Enter");
    await page.getByRole("menu").waitFor();
    await back();
    await focused(ann.button("Chat menu"));
    await choose("Chat menu", "Photos, files and links");
    await page.getByRole("tabpanel").getByTitle("Open photo").first().click();
    for (const top of [dialog, page.getByRole("tabpanel"), ann.composer]) {
      await top.waitFor();
      await back();
      await gone(top);
    }
    await focused(ann.chatRow("Ben"));
    await ann.openChat("Ben");
    await page.reload();
    await ann.button("Back to chats").click();
    await back();
    await page.waitForURL("about:blank");
    assert.deepEqual(ann.problems, []);
  });
});
