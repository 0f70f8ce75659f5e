// Stories of <rookery-chat> in the pages of another origin. A file that imports this one gets a site, its node and a browser.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { FrameLocator, Page } from "playwright-core";
import { startBrowser, watchForProblems } from "./browser.js";
import { startSite } from "./element-site.js";
import { until } from "./node.js";

export const [site, browser] = await Promise.all([startSite(), startBrowser({ hosts: ["other.test"] })]);
after(() => Promise.all([browser.close(), site.stop()]));
export const { api } = site;
export const otherOrigin = site.url.replace("127.0.0.1", "other.test");
await api("PUT", "/users/bob", {});

/** Runs a story with a new user in a new browser. */
export function scenario(name: string, user: string, story: (page: Page, chat: FrameLocator) => Promise<void>): void {
  test(name, async (t) => {
    await api("PUT", `/users/${user}`, {});
    const context = await browser.newContext({ locale: "en-GB", reducedMotion: "reduce" });
    t.after(() => context.close());
    context.setDefaultTimeout(60_000);
    const problems = await watchForProblems(context, site.url, site.node.url, otherOrigin);
    const page = await context.newPage();
    await story(page, page.locator("iframe").first().contentFrame());
    assert.deepEqual(problems, []);
  });
}

/** Loads a page with one element, whose name there is `chat`. */
export async function open(page: Page, properties: object, url = site.url): Promise<void> {
  await page.goto(url);
  await page.evaluate(`window.chat = add(${JSON.stringify(properties)})`);
}

export const composer = (chat: FrameLocator) => chat.getByRole("textbox", { name: "Message", exact: true });
export const shows = (chat: FrameLocator, text: string) => chat.getByRole("log").getByText(text, { exact: true }).waitFor();
export const holds = (page: Page, condition: string) => until(condition, () => page.evaluate(condition));
export const links = (user: string) => site.linked.filter((linked) => linked === user).length;

export async function say(chat: FrameLocator, text: string): Promise<void> {
  await composer(chat).fill(text);
  await composer(chat).press("Enter");
  await shows(chat, text);
}
