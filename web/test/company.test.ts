// A company's server: its own login, name and icon, under a path behind nginx. Each test builds on the one before.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { Browser } from "playwright-core";
import { AppPage, viewports } from "./app-page.js";
import { accessibilityFaults, startBrowser } from "./browser.js";
import { api, startProvider, startProxy } from "./company.js";
import { freeAddress, startNode, until } from "./node.js";

const icon = fileURLToPath(new URL("../app/public/icon-maskable.png", import.meta.url));
const cleanups: (() => unknown)[] = [];
let url: string, otherUrl: string, issuer: string, browser: Browser, marta: AppPage, ben: AppPage, stopProxy: () => void;

before(async () => {
  const address = await freeAddress();
  [url, otherUrl] = [`http://${address}/chat/`, `http://${address}/other/`];
  const provider = await startProvider([url, otherUrl], { Marta5: "Marta Núñez", ben: "Ben" });
  cleanups.push(provider.stop);
  issuer = provider.url;
  const start = async (...args: string[]) => {
    const node = await startNode({ args: ["--shards", "1", "--trusted-proxies", "127.0.0.1", "--issuer", issuer, "--issuer-keys", `${issuer}/jwks`, ...args] });
    cleanups.push(node.stop);
    return node.url;
  };
  const folder = await mkdtemp(join(tmpdir(), "rookery-proxy-"));
  cleanups.push(() => rm(folder, { recursive: true }));
  stopProxy = await startProxy(folder, address, {
    "/chat": await start("--issuer-audience", "web", "--directory", "--web-app-name", "Acme <Chat>", "--web-app-icon", icon),
    "/other": await start("--issuer-audience", api, "--issuer-client-id", "web", "--issuer-login-parameters", `scope=openid+chat&resource=${api}`),
  });
  cleanups.push(stopProxy);
  browser = await startBrowser();
  cleanups.push(() => browser.close());
  [marta, ben] = await Promise.all([AppPage.open(browser, url.slice(0, -1), { permissions: ["notifications"] }), AppPage.open(browser, url, { serviceWorkers: "block" })]);
});

after(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
});

// An address with a path is no origin, so `problems` has every request.
afterEach(() => {
  const allowed = [url.slice(0, -1), otherUrl, issuer].flatMap((to) => [to, to.replace("http", "ws")]).concat("blob:");
  assert.deepEqual([...marta.problems, ...ben.problems].filter((problem) => !allowed.some((to) => problem.startsWith(`request to ${to}`))), []);
});

async function visitProvider(app: AppPage, user: string, button = "Log in"): Promise<void> {
  await app.button(button).click();
  await app.page.getByLabel("Employee").fill(user);
  await app.page.getByLabel("Employee").press("Enter");
}

async function logInFirst(app: AppPage, user: string): Promise<void> {
  const published = app.page.waitForResponse((r) => r.ok() && r.url().endsWith("/v1/prekeys") && (r.request().postData() ?? "").includes('"certificate"'));
  await Promise.all([published, visitProvider(app, user)]);
}

async function screenshots(app: AppPage, name: string): Promise<void> {
  if (!process.env.SCREENSHOTS) return;
  for (const width of ["phone", "desktop"] as const) {
    await app.page.setViewportSize(viewports[width]);
    await app.screenshot(`company ${name} ${width}`);
  }
}

test("the page and the manifest have the operator's name and icon", async () => {
  await marta.heading("Log in to Acme <Chat>").waitFor();
  assert.equal(await marta.page.title(), "Acme <Chat>");
  const address = await marta.page.locator("link[rel=manifest]").evaluate((link: HTMLLinkElement) => link.href);
  const manifest = await (await fetch(address)).json();
  assert.deepEqual([manifest.name, new URL(manifest.start_url, address).href, new URL(manifest.scope, address).href], ["Acme <Chat>", url, url]);
  for (const source of [manifest.icons[0].src, await marta.page.getAttribute("link[rel=icon]", "href"), await marta.page.getAttribute("main img", "src")]) {
    assert.ok((await readFile(icon)).equals(Buffer.from(await (await fetch(new URL(source, url))).arrayBuffer())), source);
  }
  assert.deepEqual(await accessibilityFaults(marta.page), []);
});

test("an invite link survives a stale answer, a refusal and the login", async () => {
  await logInFirst(marta, "Marta5");
  await marta.createGroup("Sales", []);
  await marta.page.getByTitle("Chat details").click();
  await marta.page.getByRole("button", { name: /^Invite with a link/ }).click();
  await marta.button("Create link").click();
  const link = await marta.page.getByRole("textbox", { name: "Invite link" }).inputValue();
  await marta.page.keyboard.press("Escape");

  await ben.page.goto(link);
  await ben.page.getByText("to accept your invitation").waitFor();
  await ben.button("Log in").click();
  await ben.page.getByLabel("Employee").waitFor();
  await ben.page.goto(`${url}?code=old&state=old`);
  await ben.page.getByRole("alert").getByText("not started in this tab").waitFor();
  await visitProvider(ben, "");
  await ben.page.getByRole("alert").getByText("access_denied").waitFor();
  await screenshots(ben, "login");
  await logInFirst(ben, "ben");
  await ben.button("Join").click();
  await ben.waitForChat("Sales");
  assert.equal(new URL(ben.page.url()).search, "");
});

test("people are found in any case and by the start of their name, and get a photo", async () => {
  await ben.button("New chat").click();
  const field = ben.page.getByRole("region", { name: "New chat" }).getByRole("searchbox");
  await field.fill("nun");
  await ben.page.getByRole("list", { name: "Suggestions" }).getByText("Marta Núñez").waitFor();
  await screenshots(ben, "suggestions");
  await field.fill("marta5");
  await ben.page.getByRole("button", { name: "Look up “marta5”" }).click();
  await ben.waitForChat("Marta Núñez");
  await ben.openChat("Sales");
  await ben.sendFile("Photos and videos", await ben.drawPhoto("flag.png", 80, 40), "The flag");
  assert.deepEqual((await marta.photo("The flag")).halves, ["red", "blue"]);
});

test("a server at another path has its own login, here with an access token", async () => {
  await marta.waitUntilInstalled();
  await marta.page.goto(otherUrl);
  await marta.heading("Log in to Rookery").waitFor();
  await marta.button("Log in").click(); // the provider knows her already
  await marta.page.getByText("No chats yet").waitFor();
});

test("a refused token is renewed without the provider, and the history stays", async () => {
  await ben.page.context().route(/\/v1\/users\?/, (route) => route.continue({ headers: { Authorization: "Bearer expired" } }), { times: 1 });
  const renewed = ben.page.waitForResponse(`${url}v1/tokens*`);
  await ben.button("New chat").click();
  await ben.page.getByRole("region", { name: "New chat" }).getByRole("searchbox").fill("m");
  assert.equal((await (await renewed).json()).device, 1);
  await ben.enter();
  await ben.chatRow("Sales").getByText("The flag").waitFor();
});

test("after a logout the provider asks again, and a recovery key brings the chats back", async () => {
  await ben.button("Main menu").click();
  await ben.page.getByRole("menuitem", { name: "Profile and settings" }).click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  await ben.button("Make a recovery key").click();
  const key = await ben.page.locator(".recovery-key").innerText();
  await ben.button("I have saved it").click();
  await ben.page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  await ben.page.getByRole("region", { name: "Profile and settings" }).getByRole("button", { name: /^(Back|Close)/ }).click();
  await ben.askToLogOut();
  await ben.confirmLogOut();
  await visitProvider(ben, "ben");
  await ben.button("Enter your recovery key").click();
  await ben.page.getByRole("textbox", { name: "Recovery key" }).fill(key);
  await ben.button("Restore").click();
  await ben.page.getByText("Your chats are back.").waitFor();
  await ben.openChat("Sales");
  await ben.message("The flag").waitFor();
});

test("deleting the account needs a fresh login of the same user", async () => {
  await ben.button("Main menu").click();
  await ben.page.getByRole("menuitem", { name: "Profile and settings" }).click();
  await ben.button("Delete account").click();
  assert.equal(await ben.page.getByText("Change password").count(), 0);
  await visitProvider(ben, "Marta5", "Log in again to continue");
  await ben.button("Delete account").click();
  await ben.page.getByText("Nothing was deleted.").waitFor();
  await screenshots(ben, "delete");
  await visitProvider(ben, "ben", "Log in again to continue");
  await ben.button("Delete account").click();
  await ben.button("Log in").waitFor();
});

test("the service worker opens the app offline, and shows pushes with the operator's name and icon", async () => {
  await marta.waitUntilInstalled();
  stopProxy();
  await marta.page.goto(url);
  await marta.openChat("Sales");
  const worker = await until("the worker", () => marta.page.context().serviceWorkers().findLast((worker) => worker.url() === `${url}sw.js`));
  const shownFor = (conversation: object) => worker.evaluate(`new Promise((resolve) => {
    registration.showNotification = async (title, { icon }) => resolve([title, icon]);
    dispatchEvent(Object.assign(new PushEvent("push", { data: '${JSON.stringify({ conversation })}' }), { waitUntil() {} }));
  })`);
  assert.deepEqual(await shownFor({ group: "g_unknown" }), ["Acme <Chat>", "/chat/icon-192.png"]);
  assert.deepEqual(await shownFor({ group: marta.page.url().split("/").pop() }), ["Sales", "/chat/icon-192.png"]);
});
