// <rookery-chat> in the pages of another origin, in Chromium.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { rename, rm } from "node:fs/promises";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Client } from "../client/src/index.js";
import { AppPage } from "./app-page.js";
import { api, browser, composer, holds, links, open, otherOrigin, say, scenario, shows, site } from "./element-stories.js";
import { until } from "./node.js";

const bobSays = (user: string, text: string) => api("POST", "/messages", { from: "bob", to: { user }, id: randomUUID(), payload: btoa(text) });

/** The texts that the server can read. */
async function stored(user: string, conversation: string): Promise<string[]> {
  const { messages = [] } = await api("GET", `/users/${user}/conversations/${conversation}/messages`);
  return messages.flatMap(({ deliver }: { deliver?: { kind: string; payload: string } }) => (deliver?.kind === "TEXT" ? atob(deliver.payload) : []));
}

/** Makes the check before each send fail, so that messages stay queued. */
const holdSends = (page: Page) => page.route("**/v1/identities", (route) => route.abort());

scenario("the guide's first example chats, takes a theme, and leaves its page alone", "alice", async (page, chat) => {
  await page.goto(`${site.url}/guide`);
  await page.getByLabel("Search").focus();
  await bobSays("alice", "<b>hello</b>");
  await shows(chat, "<b>hello</b>");
  assert.equal(await page.evaluate("document.activeElement.localName"), "input");
  await say(chat, "hi");
  await until("the answer", async () => (await stored("bob", "alice")).includes("hi"));
  await composer(chat).press("Escape");
  await chat.getByLabel("Files to send").setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") });
  await chat.getByRole("button", { name: "Remove a.txt" }).waitFor();
  await chat.getByLabel("Caption").press("Enter");
  await chat.locator("article", { hasText: "a.txt" }).getByRole("img", { name: "Sent", exact: true }).waitFor();

  await page.evaluate(`document.body.style.cssText = "letter-spacing: 9px; --rookery-bubble-own: rgb(1, 2, 3)"`);
  const look = () => chat.locator(".own .bubble").first().evaluate((bubble) => `${getComputedStyle(bubble).backgroundColor} ${getComputedStyle(bubble).letterSpacing}`);
  await until("the theme", async () => (await look()) === "rgb(1, 2, 3) normal");
  assert.equal(await chat.getByRole("navigation").isVisible(), false);
  assert.deepEqual(await page.evaluate("[document.title, history.length, location.hash, codes]"), ["Shop", 2, "", []]);
});

scenario("two elements that precede the script share a device, and draw custom messages", "carol", async (page, chat) => {
  await open(page, { user: "carol", conversation: "bob" }, `${site.url}/bare`);
  await page.evaluate(`add({ user: "carol", lang: "de" }); chat.renderers = { offer: ({ data }) => "<i>" + data.price.toFixed(2) }`);
  await page.addScriptTag({ url: `${site.node.url}/rookery-chat.js` });
  await page.evaluate(`Promise.all([{ type: "offer", data: { price: 3 }, text: "three" }, { type: "offer", text: "no price" }, { type: "constructor", text: "unknown" }].map((m) => chat.send(m)))`);
  for (const text of ["<i>3.00", "no price", "unknown"]) await shows(chat, text);
  const inbox = page.locator("[lang=de] iframe").contentFrame();
  await inbox.locator("html[lang=de] .chat-row").click();
  await shows(inbox, "three");

  await page.evaluate("chat.remove()");
  await bobSays("carol", "still there?");
  await shows(inbox, "still there?");
  await page.evaluate(`document.body.replaceChildren(chat); chat.send("back")`);
  await shows(chat, "still there?");
  await until("the answer", async () => (await stored("bob", "carol")).includes("back"));
  assert.equal(links("carol"), 1);
});

scenario("React changes the conversation and the user, and draws a message", "dave", async (page, chat) => {
  await page.goto(`${site.url}/react`);
  await page.evaluate(`show({ user: "dave", conversation: "bob" })`);
  await bobSays("dave", "your price?");
  await holds(page, "window.unread === 1");
  await page.evaluate(`document.querySelector("rookery-chat").send({ type: "offer", data: { price: 7 }, text: "seven" })`);
  await chat.getByRole("button", { name: "Take 7" }).click();
  await shows(chat, "Taken 7");
  await chat.getByRole("log").getByRole("img", { name: "Sent", exact: true }).waitFor();
  await page.evaluate(`show({ user: "dave", conversation: "dave" })`);
  await holds(page, "cards === 0");
  await composer(chat).fill("private");
  await page.evaluate(`show({ user: "bob", conversation: "dave" })`);
  await shows(chat, "Take 7");
  assert.equal(await composer(chat).inputValue(), "");
  await page.evaluate("show(null)");
  await holds(page, "cards === 0");
  assert.equal(links("dave"), 1);
});

scenario("drafts and queued messages outlast a reload, an unlink and a failed getToken, but not a logout", "erin", async (page, chat) => {
  const load = () => open(page, { user: "erin", conversation: "bob" });
  await holdSends(page);
  await load();
  for (const text of ["one", "two"]) await say(chat, text);
  await composer(chat).fill("draft");
  await load();
  await bobSays("erin", "online");
  await shows(chat, "online");
  await api("DELETE", "/users/erin/devices/1");
  await holds(page, `codes.includes("unauthenticated")`);
  await page.evaluate("sessionStorage.broken = 1");
  await chat.getByRole("button", { name: "Try again" }).click();
  await chat.getByText("getToken failed: Error: no session").waitFor();
  await page.evaluate("sessionStorage.clear()");
  await chat.getByRole("button", { name: "Try again" }).click();
  await shows(chat, "two");

  // A device that was unlinked between two visits needs no click.
  await page.goto("about:blank");
  await api("DELETE", "/users/erin/devices/2");
  await page.unrouteAll();
  await load();
  await until("the queue", async () => (await stored("bob", "erin")).includes("two"));
  assert.deepEqual(await stored("bob", "erin"), ["online", "one", "two"]);
  assert.equal(await composer(chat).inputValue(), "draft");

  await page.evaluate("chat.send('three').then(() => chat.logout())");
  assert.ok((await stored("bob", "erin")).includes("three"));
  assert.deepEqual((await api("GET", "/users/erin")).devices, []);
  await load();
  assert.equal(await composer(chat).inputValue(), "");

  // On a shared computer, the data must go even while the server cannot be told.
  await composer(chat).fill("private");
  await page.route("**/v1/devices/*", (route) => route.abort());
  await assert.rejects(page.evaluate("chat.logout()"));
  await page.evaluate("chat.logout({ force: true })");
  await load();
  assert.equal(await composer(chat).inputValue(), "");
  assert.equal((await api("GET", "/users/erin")).devices.length, 2);
});

scenario("a token that the server refuses is renewed without a new device", "fay", async (page) => {
  await page.goto(site.url);
  await page.evaluate(`add({ user: "fay", getToken: async (request) => ({ ...(await getToken(request)), token: "expired" }) }).send("hi", "bob")`);
  await until("the message", async () => (await stored("bob", "fay")).includes("hi"));
  assert.equal(links("fay"), 1);
});

scenario("a message is refused if its group becomes encrypted between the check and the send", "gus", async (page, chat) => {
  const { group } = await api("PUT", "/group-keys/plans", { name: "Plans", owner: "bob", members: ["gus"] });
  await open(page, { user: "gus", conversation: group });
  await say(chat, "plain");
  await until("the message", async () => (await stored("bob", group)).includes("plain"));
  const { token } = await api("POST", "/users/bob/devices", {});
  await fetch(`${site.node.url}/v1/groups/${group}`, { method: "PATCH", headers: { Authorization: `Bearer ${token}` }, body: '{"encrypted":true}' });
  await say(chat, "secret");
  await holds(page, `codes.includes("encrypted")`);
  await composer(chat).waitFor({ state: "detached" });
  assert.deepEqual(await stored("bob", group), ["plain"]);
});

scenario("a new device reads a closed group, and its user learns of an erasure", "otto", async (page, chat) => {
  const { group } = await api("PUT", "/group-keys/delivered", { name: "Order", owner: "bob", members: ["otto"] });
  await api("POST", "/messages", { from: "bob", to: { group }, id: randomUUID(), payload: btoa("at the door") });
  await api("POST", `/groups/${group}/close`);
  await open(page, { user: "otto", conversation: group });
  await shows(chat, "at the door");
  await shows(chat, "The server closed the group");
  await chat.getByText("This group is closed.").waitFor();
  assert.equal(await composer(chat).count(), 0);

  await api("DELETE", "/users/otto?purge=true");
  await chat.getByText("This account was deleted.").waitFor();
});

scenario("with keys it encrypts for the web app, and without them it refuses that chat", "hana", async (page, chat) => {
  const ivan = await AppPage.open(browser, site.node.url, { serviceWorkers: "block" });
  await ivan.register("ivan", "Ivan");
  await open(page, { user: "hana", conversation: "ivan", encrypt: true });
  await say(chat, "sealed");
  await ivan.openChat("hana");
  await ivan.message("sealed").waitFor();
  await ivan.say("sealed too");
  await shows(chat, "sealed too");
  await ivan.close();

  const refuses = async (keyless: Page) => {
    await open(keyless, { user: "hana", conversation: "ivan" });
    await keyless.evaluate(`chat.send("secret")`);
    await holds(keyless, `codes.includes("encrypted")`);
    await keyless.frameLocator("iframe").getByRole("status").getByText("This chat is encrypted").waitFor();
    assert.deepEqual(await stored("ivan", "hana"), []);
  };
  const second = await browser.newPage({ locale: "en-GB" });
  await refuses(second).finally(() => second.close());
  // The chat stays encrypted when the user's last keys are gone.
  await page.evaluate("chat.logout()");
  await refuses(page);
});

scenario("mistakes get errors that name their cause", "jo", async (page, chat) => {
  await open(page, { user: "jo" }, otherOrigin);
  await page.getByRole("alert").getByText(`--cors-origin ${otherOrigin}`).waitFor();
  const refusal = (call: string) => page.evaluate(`${call}.catch((error) => error instanceof Error && error.code)`);
  assert.equal(await refusal(`chat.send("hi", "bob")`), "cors");

  await open(page, { user: "jo" }, `${site.url}/bare`);
  await page.addScriptTag({ url: "/rookery-chat.js" });
  await page.getByRole("alert").getByText("data-server").waitFor();
  assert.equal(await refusal("add({}).logout({ force: true })"), "failed_precondition");

  await open(page, { user: "jo", conversation: "a/b" });
  await page.getByRole("alert").getByText("conversation must be an id").waitFor();
  await page.evaluate(`Object.assign(chat, { conversation: "bob", getToken: () => getToken({ user: "bob" }) })`);
  await chat.getByText("returned a device of bob").waitFor();
  assert.equal(await refusal("chat.send({ price: 1 })"), "invalid_argument");
  assert.equal(await refusal(`Promise.all([chat.send("hi"), chat.remove()])`), "closed");
});

scenario("it takes the page's colour scheme, fits a phone, and draws a renderer's button as one", "kai", async (page, chat) => {
  await page.setViewportSize({ width: 360, height: 640 });
  await open(page, { user: "kai", conversation: "bob" });
  await page.evaluate(`chat.renderers = { offer: () => document.createElement("button") }; chat.send({ type: "offer", text: "" })`);
  const layout = await chat.locator(".custom-card button").evaluate((button) => ({
    button: getComputedStyle(button).backgroundColor,
    overflow: document.documentElement.scrollHeight - innerHeight,
    avatarHasMargin: Number(document.querySelector(".conversation > .bar .avatar")?.getBoundingClientRect().left) >= 8,
  }));
  assert.deepEqual(layout, { button: "rgb(10, 113, 99)", overflow: 0, avatarHasMargin: true });

  const shown = () => chat.locator("body").evaluate((body) => (getComputedStyle(body).backgroundColor === "rgb(255, 255, 255)" ? "light" : "dark"));
  for (const [system, change, want] of [
    ["light", `chat.style.colorScheme = "only dark"`, "dark"],
    ["dark", `chat.style.colorScheme = "normal"`, "light"],
    ["dark", `document.head.innerHTML += '<meta name="color-scheme" content="light dark">'`, "dark"],
  ] as const) {
    await page.emulateMedia({ colorScheme: system });
    await page.evaluate(change);
    await until(`a ${want} chat after ${change}`, async () => (await shown()) === want);
  }
});

scenario('encrypt="false" makes no keys, and a refused link names the reason', "lea", async (page, chat) => {
  await open(page, { user: "lea", encrypt: "false" });
  assert.deepEqual(await page.evaluate("codes"), ["invalid_argument"]);
  await page.evaluate(`Object.assign(chat, { encrypt: false, getToken: async () => ({ status: 404, detail: "there is no such user" }) })`);
  assert.match(await chat.getByRole("alert").innerText(), /there is no such user/);
  assert.equal(links("lea"), 0);
});

test("a policy that blocks only the WebSocket is reported", async (t) => {
  const page = await browser.newPage();
  t.after(() => page.close());
  await page.goto(site.url);
  await page.evaluate(`document.head.innerHTML += '<meta http-equiv="Content-Security-Policy" content="connect-src ${site.url} ${site.node.url}">'; add({ user: "bob" })`);
  await holds(page, `codes.includes("network")`);
});

scenario("a file can be chosen offline, and a change of conversation closes its dialog without taking the focus", "max", async (page, chat) => {
  await open(page, { user: "max", conversation: "bob" });
  await composer(chat).click();
  await page.route("**/assets/*.js", (route) => route.abort());
  await chat.getByLabel("Files to send").setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") });
  await chat.getByLabel("Caption").waitFor();
  await page.getByLabel("Search").focus();
  await page.evaluate(`chat.conversation = "max"`);
  await chat.getByLabel("Caption").waitFor({ state: "detached" });
  assert.equal(await page.evaluate("document.activeElement.localName"), "input");
});

scenario("the device outlasts a node without its data, until the user gives it up", "kim", async (page, chat) => {
  const { node } = site;
  await open(page, { user: "kim", conversation: "bob" });
  await say(chat, "hello");
  await until("the message to be stored", async () => (await stored("kim", "bob")).length);
  await node.kill();
  await rename(node.data, `${node.data}.real`);
  await node.start();
  await chat.getByRole("button", { name: "Try again" }).waitFor();
  await node.kill();
  await rm(node.data, { recursive: true });
  await rename(`${node.data}.real`, node.data);
  await node.start();
  const tab = await page.context().newPage();
  await open(tab, { user: "kim", conversation: "bob" });
  await shows(tab.locator("iframe").contentFrame(), "hello");
  assert.equal(links("kim"), 1);
  await tab.close();

  await chat.getByRole("button", { name: "Log out" }).click();
  await chat.getByRole("dialog").getByRole("button", { name: "Log out" }).click();
  await say(chat, "anew");
  assert.equal(links("kim"), 2);
});

scenario("a device that the server has replaced keeps its history, but not for the name's next owner", "max", async (page, chat) => {
  const crowdOut = async () => {
    await page.goto("about:blank");
    await until("the device to disconnect", async () => !JSON.stringify(await api("GET", "/users/max")).includes(`"online":true`));
    for (let i = 0; i < 10; i++) await api("POST", "/users/max/devices", { replaceOldest: true });
  };
  await open(page, { user: "max", conversation: "bob" });
  await say(chat, "hello");
  await until("the message to be stored", async () => (await stored("max", "bob")).length);
  await crowdOut();
  // The server's history must not stand in for the browser's.
  await page.route(/\/v1\/conversations(\?|\/[^/]+\/messages)/, (route) => route.abort());
  await open(page, { user: "max", conversation: "bob" });
  await until("a new device", () => links("max") === 2);
  await bobSays("max", "welcome back");
  await shows(chat, "welcome back");
  await shows(chat, "hello");

  // The element learns of its loss, and gets no new device until the name has another owner.
  await crowdOut();
  await page.goto(site.url);
  await page.evaluate(`sessionStorage.broken = "yes"; window.chat = add({ user: "max", conversation: "bob" })`);
  await holds(page, `codes.includes("token")`);
  await api("DELETE", "/users/max");
  await api("PUT", "/users/max", {});
  await bobSays("max", "who are you?");
  await page.evaluate("sessionStorage.clear()");
  await open(page, { user: "max", conversation: "bob" });
  await shows(chat, "who are you?");
  assert.equal(await chat.getByText("hello", { exact: true }).count(), 0);
});

scenario("a device that is replaced while it is online keeps its history, and waits for the user", "ivo", async (page, chat) => {
  await open(page, { user: "ivo", conversation: "bob" });
  await say(chat, "hello");
  await until("the message to be stored", async () => (await stored("ivo", "bob")).length);

  // A login replaces a connected device only if all are connected.
  const others: Client[] = [];
  try {
    for (let i = 0; i < 10; i++) {
      const other = await Client.open({ url: site.node.url, credentials: await api("POST", "/users/ivo/devices", { replaceOldest: true }), logger: false });
      others.push(other);
      await until("the device to connect", () => other.state.status === "online");
    }
    await chat.getByText("Your chats are kept.").waitFor();
    assert.equal(links("ivo"), 1);
  } finally {
    await Promise.all(others.map((other) => other.close()));
  }

  await page.route(/\/v1\/conversations(\?|\/[^/]+\/messages)/, (route) => route.abort());
  await chat.getByRole("button", { name: "Try again" }).click();
  await until("a new device", () => links("ivo") === 2);
  await shows(chat, "hello");
});

scenario("the name's next owner inherits neither a draft nor an unsent message", "uma", async (page, chat) => {
  await holdSends(page);
  await open(page, { user: "uma", conversation: "bob" });
  await say(chat, "unsent");
  await composer(chat).fill("draft");
  await api("DELETE", "/users/uma");
  await holds(page, `codes.includes("unauthenticated")`);
  await api("PUT", "/users/uma", {});
  await bobSays("uma", "who are you?");
  await open(page, { user: "uma", conversation: "bob" });
  await shows(chat, "who are you?");
  assert.deepEqual([await composer(chat).inputValue(), await chat.getByText("unsent", { exact: true }).count()], ["", 0]);
});

scenario("a device that a restore has lost is replaced, and its history stays", "lee", async (page, chat) => {
  const restore = await site.node.backUp();
  await open(page, { user: "lee", conversation: "bob" });
  await say(chat, "hello");
  await until("the message to be stored", async () => (await stored("lee", "bob")).length);
  await restore();
  await site.node.start();
  await until("a new device", () => links("lee") === 2);
  await say(chat, "again");
  await until("the message to be stored", async () => (await stored("lee", "bob")).length);
  await shows(chat, "hello");
});
