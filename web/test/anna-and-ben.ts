// Stories of two people who use the web app. Anna has a desktop's width and Ben a phone's. Each story has users of its own.
// A file that imports this one gets a node and a browser.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Locator } from "playwright-core";
import { AppPage, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { startNode, type TestNode } from "./node.js";

export const errand = "Fetch the kids at four";
export const placeholder = "This device cannot read this message";
export const couldNotRead = /Ben.* could not read this message/;

export let node: TestNode;
let browser: Browser;
const pages: AppPage[] = [];

before(async () => {
  node = await startNode({ args: ["--shards", "2"] });
  browser = await startBrowser();
});

after(() => Promise.all([browser?.close(), node?.stop()]));

export async function open(width: keyof typeof viewports): Promise<AppPage> {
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
export function story(name: string, run: (cast: Cast) => Promise<void>): void {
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

export async function inspect(app: AppPage, screen: string): Promise<void> {
  await app.screenshot(`recovery ${screen}`);
  assert.deepEqual(await accessibilityFaults(app.page), [], screen);
  assert.ok(await app.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${screen} fits the window`);
}

export function dialog(app: AppPage, name: string): Locator {
  return app.page.getByRole("dialog", { name, exact: true });
}

/** Waits until the logout's dialog warns of exactly this. */
export function waitForLoss(app: AppPage, items: string): Promise<void> {
  return dialog(app, "Log out?").getByRole("alert").getByText(`You may lose what your backup lacks: ${items}.`, { exact: true }).waitFor();
}

/** Waits until the logout's dialog asks the user to look on this device first. */
export function waitForRequestToLook(app: AppPage, device: number): Promise<void> {
  return dialog(app, "Log out?").getByRole("alert").getByText(new RegExp(`look for your chats and files on .*Device \\W*${device}`)).waitFor();
}

export async function safetyNumber(app: AppPage): Promise<string> {
  await app.button("End-to-end encrypted").click();
  const number = await app.page.locator(".safety-number").innerText();
  await app.button("Close").click();
  return number;
}

/** Makes a key in the open dialog, and returns it. */
export async function makeKey(app: AppPage): Promise<string> {
  await app.button("Make a recovery key").click();
  return app.page.locator(".recovery-key").innerText();
}

export async function enterKey(app: AppPage, key: string): Promise<void> {
  await app.page.getByRole("textbox", { name: "Recovery key" }).fill(key);
  await app.button("Restore").click();
}

export async function request(method: string, path: string, body?: object, token = ""): Promise<Record<string, string>> {
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(node.url + path, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return JSON.parse(text || "{}") as Record<string, string>;
}
