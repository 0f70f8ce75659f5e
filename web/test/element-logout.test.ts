// The logout of <rookery-chat> erases the user's data, also during an outage and after a crash.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { api, composer, holds, links, open, say, scenario, shows, site } from "./element-stories.js";
import { until } from "./node.js";

const devicesOf = async (user: string): Promise<unknown[]> => (await api("GET", `/users/${user}`)).devices;

/** The names of the origin's databases, keys and caches that contain a text. */
const traces = (page: Page, text: string) => page.evaluate(async (part) => {
  const databases = (await indexedDB.databases()).map(({ name }) => String(name));
  return [...databases, ...Object.keys(localStorage), ...Object.keys(sessionStorage), ...(await caches.keys())].filter((name) => name.includes(part)).sort();
}, text);

/** Runs the guide's logout, and returns what it tells the backend. */
async function logOut(page: Page, user: string): Promise<unknown> {
  const [request] = await Promise.all([page.waitForRequest("**/logout"), page.evaluate(`logOut("${user}")`)]);
  return request.postDataJSON();
}

scenario("logout: a page that loads during an outage erases one user, in every tab", "nia", async (page) => {
  await api("PUT", "/users/nia2", {});
  await open(page, { user: "nia", conversation: "bob", lang: "de" });
  await page.evaluate(`Promise.all([chat.send("private"), add({ user: "nia2" }).send("kept", "bob")])`);
  await page.evaluate(`sessionStorage["${site.node.url}/ nia rookery.account.recoveryKey"] = localStorage.cart = 1; indexedDB.open("cart"); caches.open("cart")`);
  await site.node.kill();
  try {
    const others = await traces(page, " nia2 ");
    const tab = await page.context().newPage();
    await tab.goto(`${site.url}/copy`);
    assert.deepEqual(await logOut(tab, "nia"), { linkedDevice: 1 });
    await page.getByRole("alert").getByText("abgemeldet").waitFor();
    assert.equal(await page.locator("iframe").count(), 1);
    assert.deepEqual(await traces(tab, " nia "), []);
    assert.deepEqual(await page.evaluate("Object.keys(sessionStorage)"), []);
    const left = await traces(page, " nia2 ");
    assert.deepEqual(others.filter((name) => !left.includes(name)), []);

    // This page has no copy, and gets the script from the browser's cache.
    await open(tab, { user: "nia2" });
    await assert.rejects(tab.evaluate("chat.logout()"), /Cannot reach/);
    assert.deepEqual(await tab.evaluate("chat.logout({ force: true })"), { linkedDevice: 1 });
    assert.deepEqual(await traces(tab, ""), ["cart", "cart", "cart"]);
  } finally {
    await site.node.start();
  }
});

scenario("logout: while a group is late, the data goes, and the result names the device", "lev", async (page) => {
  await page.route("**/v1/devices/*", async (route) => {
    const response = await route.fetch();
    if (route.request().method() !== "DELETE") return route.fulfill({ response });
    await until("the end of the session", () => page.evaluate(`new Promise((done) => {
      indexedDB.open("${site.node.url}/ lev rookery").onsuccess = ({ target: { result: db } }) => {
        db.transaction("records").objectStore("records").count("login").onsuccess = (event) => done(event.target.result === 0);
        db.close();
      };
    })`));
    await route.fulfill({ response, status: 503, json: { code: "unavailable", reason: "outcome_unknown" } });
  });
  for (const [i, force] of [false, true].entries()) {
    await open(page, { user: "lev" });
    await page.evaluate(`chat.send("private", "bob")`);
    assert.deepEqual(await page.evaluate(`chat.logout({ force: ${force} })`), { linkedDevice: i + 1 });
    assert.deepEqual(await traces(page, " lev "), []);
  }
});

scenario("logout: neither files that hang nor a database that stays open keep the data", "ole", async (page) => {
  await open(page, { user: "ole" });
  await page.evaluate(`chat.send("private", "bob")`);
  await page.route("**/assets/*.js", () => undefined);
  await page.clock.install();
  await open(page, { user: "ole" });
  await page.evaluate(`new Promise((done) => (indexedDB.open("${site.node.url}/ ole rookery-history").onsuccess = (event) => done(window.held = event.target.result)))`);
  const messages = () => page.evaluate(`new Promise((done) => (held.transaction("messages").objectStore("messages").count().onsuccess = (event) => done(event.target.result)))`);
  assert.equal(await messages(), 1);
  await page.evaluate("void chat.logout({ force: true }).then((result) => (window.result = result))");
  await page.clock.fastForward(5000);
  assert.deepEqual(await holds(page, "window.result"), { linkedDevice: 1 });
  assert.equal(await messages(), 0);
  await until("the unlinking", async () => (await devicesOf("ole")).length === 0);
  await page.evaluate("held.close()");
  await until("the deletion", async () => (await traces(page, " ole ")).length === 0);
});

scenario("logout: a tab that closes or crashes meanwhile leaves nothing", "quin", async (page) => {
  await page.goto(`${site.url}/bare`);
  for (const crash of [false, true]) {
    const tab = await page.context().newPage();
    if (crash) await tab.addInitScript(`addEventListener("pagehide", (event) => event.stopImmediatePropagation())`);
    await open(tab, { user: "quin" });
    await tab.evaluate(`chat.send("private", "bob")`);
    await tab.evaluate(`{
      const frame = chat.shadowRoot.querySelector("iframe").contentWindow;
      const { fetch } = frame;
      frame.fetch = (url, request) => (request?.method === "DELETE" ? new Promise(() => (window.hangs = true)) : fetch(url, request));
    }`);
    await tab.evaluate("void chat.logout({ force: true }); indexedDB.databases()");
    await holds(tab, "window.hangs");
    assert.equal(await tab.locator("iframe").isVisible(), false);
    await tab.goto(`${site.url}/${crash ? "copy" : "bare"}`);
    await until("the erasure", async () => (await traces(page, crash ? "quin" : " quin rookery-history")).length === 0);
    await until("the unlinking", async () => (await devicesOf("quin")).length === 0);
  }
});

/** Ends the page as a crash does: without `pagehide`, and with localStorage as the browser last wrote it to the disk. */
async function prepareCrash(page: Page): Promise<() => Promise<void>> {
  const written = await page.evaluate("JSON.stringify(localStorage)");
  return async () => {
    await page.goto(`${site.url}/bare`);
    await page.evaluate(`localStorage.clear(); Object.assign(localStorage, ${written}); 0`);
  };
}

for (const [user, options] of [["tom", "{}"], ["tim", "{ force: true }"]] as const) {
  scenario(`logout(${options}): the next page finishes it after a crash, although the browser has lost its last writes`, user, async (page, chat) => {
    await page.addInitScript(`addEventListener("pagehide", (event) => event.stopImmediatePropagation())`);
    await open(page, { user, conversation: "bob" });
    await say(chat, "private");
    const crash = await prepareCrash(page);
    await page.evaluate(`{
      const frame = chat.shadowRoot.querySelector("iframe").contentWindow;
      const { fetch } = frame;
      frame.fetch = (url, request) => (request?.method === "DELETE" ? fetch(url, request).then(() => new Promise(() => (window.unlinked = true))) : fetch(url, request));
    }`);
    await page.evaluate(`window.setTimeout = () => 0; void chat.logout(${options})`); // the loader must not give up waiting
    await holds(page, "window.unlinked");
    await crash();

    await page.goto(site.url);
    await until("the erasure", async () => (await traces(page, user)).length === 0);
    await open(page, { user, conversation: "bob" });
    await say(chat, "next login");
    await open(page, { user, conversation: "bob" });
    await shows(chat, "next login");
    assert.equal(links(user), 2);
  });
}

scenario("logout: a draft that a crash brings back is erased, and another user's stays", "una", async (page, chat) => {
  await api("PUT", "/users/una2", {});
  const isStored = (text: string) => holds(page, `Object.values(localStorage).some((value) => value.includes("${text}"))`);
  for (const user of ["una2", "una"]) {
    await open(page, { user, conversation: "bob" });
    await composer(chat).fill(`${user} writes`);
    await isStored(`${user} writes`);
  }
  const crash = await prepareCrash(page);
  await page.evaluate("chat.logout()");
  await crash();

  await open(page, { user: "una2", conversation: "bob" });
  assert.equal(await composer(chat).inputValue(), "una2 writes");
  assert.deepEqual(await traces(page, " una "), []);
});

scenario("logout: a refusal has its reason, and the next page erases nothing", "vic", async (page, chat) => {
  const refusal = () => page.evaluate("chat.logout().catch((error) => error instanceof Error && [error.code, error.reason])");
  await open(page, { user: "vic", conversation: "bob" });
  await composer(chat).fill("draft");
  await page.route("**/v1/devices/*", (route) => route.abort());
  assert.deepEqual(await refusal(), ["network", ""]);
  await page.unrouteAll();
  await page.evaluate(`chat.send("refused", "nobody")`);
  assert.deepEqual(await refusal(), ["failed_precondition", "unsent"]);

  await open(page, { user: "vic", conversation: "bob" });
  assert.equal(await composer(chat).inputValue(), "draft");
  assert.equal(links("vic"), 1);
});

scenario("logout: a device that getToken returns afterwards is unlinked", "ray", async (page) => {
  await page.goto(site.url);
  await page.evaluate(`window.chat = add({ user: "ray", getToken: (request) => getToken(request).then((login) => new Promise((done) => (window.answer = () => done(login)))) })`);
  await holds(page, "Boolean(window.answer)");
  await page.evaluate("chat.logout({ force: true }).then(answer)");
  await until("the unlinking", async () => (await devicesOf("ray")).length === 0);
});

scenario("logout: pictures stay between visits, and go with the chats", "sue", async (page, chat) => {
  await api("PUT", "/users/pictured", {});
  const headers = { Authorization: `Bearer ${(await api("POST", "/users/pictured/devices", {})).token}` };
  const body = await readFile(new URL("../../client/internal/picture/testdata/animated.webp", import.meta.url));
  const upload = await fetch(`${site.node.url}/v1/media?type=image`, { method: "POST", headers: { ...headers, "Content-Type": "image/webp" }, body });
  const { id } = (await upload.json()) as { id: string };
  assert.ok((await fetch(`${site.node.url}/v1/users/pictured`, { method: "PATCH", headers, body: JSON.stringify({ picture: id }) })).ok);
  const visit = async (): Promise<void> => {
    await open(page, { user: "sue", conversation: "pictured" });
    await chat.locator("img[src^=blob]").first().waitFor();
  };

  await visit();
  await holds(page, `caches.match("${site.node.url}/v1/media/${id}").then(Boolean)`);
  const downloads: string[] = [];
  page.on("request", (request) => request.url().includes(id) && downloads.push(request.url()));
  await visit();
  assert.deepEqual(downloads, []);
  await page.evaluate("chat.logout()");
  assert.deepEqual(await traces(page, " sue "), []);
});

scenario("logout: an old copy of the script chats, unlinks, and starts again at the next login", "pia", async (page, chat) => {
  await open(page, { user: "pia", conversation: "bob" }, `${site.url}/old-copy`);
  await say(chat, "hello");
  await page.evaluate("chat.logout()");
  assert.deepEqual((await api("GET", "/users/pia")).devices, []);
  assert.deepEqual(await traces(page, " pia "), []);
  assert.deepEqual(await logOut(page, "pia"), {});
  await page.evaluate(`chat.user = "pia"; chat.send("again").then(() => chat.remove())`);
  assert.deepEqual(await logOut(page, "pia"), { linkedDevice: 2 });
});
