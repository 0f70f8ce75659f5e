// A browser may have the only copy of its chats, so only its owner may erase them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

async function request(url: string, method: string, path: string, body?: object, token?: string) {
  const response = await fetch(url + path, { method, headers: token ? { Authorization: `Bearer ${token}` } : {}, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return JSON.parse(text || "{}") as { token: string; devices: { device: number; name: string }[] };
}

/** Logs in on tablets, which can read too, until they have replaced the browser. It returns the last one's token. */
function crowdOut(url: string): Promise<string> {
  return until("the browser to be replaced", async () => {
    const { token } = await request(url, "POST", "/v1/devices", { user: "ben", password, deviceName: "Tablet", replaceOldest: true });
    await request(url, "PUT", "/v1/prekeys", { suite: "another", identity: btoa("key") }, token);
    const { devices } = await request(url, "GET", "/v1/devices", undefined, token);
    return devices.some(({ name }) => name.startsWith("Chrome")) ? undefined : token;
  });
}

test("a device that the server has unlinked keeps its chats for its account, and for nobody else", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const ben = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const askToLogIn = async () => {
    await ben.enter();
    await ben.page.getByText("Your chats are kept.").waitFor();
    await ben.button("Log in").click();
    await ben.page.getByLabel("Password").fill(password);
  };
  await ben.register("ben", "Ben");
  await ben.createGroup("Notes", []);
  await ben.say("the only copy");
  await ben.waitForTick("the only copy", "Sent");
  await ben.leave();

  await crowdOut(node.url);
  await askToLogIn();
  await ben.button("Log in").click();
  await ben.button("Log out that device").click();
  await ben.openChat("Notes");
  await ben.message("the only copy").waitFor();

  await ben.showList();
  await ben.button("Main menu").click();
  await ben.page.getByRole("menuitem", { name: "Profile and settings" }).click();
  await ben.page.getByRole("button", { name: /^Linked devices/ }).click();
  await ben.button("Rename Tablet").first().click();
  await ben.page.getByRole("dialog").getByLabel("Name", { exact: true }).fill("<b>Kitchen</b>");
  await ben.button("Save").click();
  await ben.page.getByRole("listitem").filter({ hasText: "<b>Kitchen</b>" }).getByText("Last used: Today").waitFor();
  await ben.screenshot("linked devices");
  await ben.leave();

  // The account is deleted while the login form is open, and its name is taken again.
  const token = await crowdOut(node.url);
  await askToLogIn();
  await request(node.url, "DELETE", "/v1/users/ben", { password }, token);
  await ben.button("Create an account").click();
  await ben.button("Create account").click();
  await ben.page.getByText("No chats yet").waitFor();
});

test("the owner erases the chats of a lost device that the server has logged out", async (t) => {
  const node = await startNode({ args: ["--shards", "1", "--rate-login", "1000/1000"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const lost = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await lost.register("ben", "Ben");
  await lost.createGroup("Notes", []);
  await lost.say("a secret");
  await lost.waitForTick("a secret", "Sent");
  await lost.leave();
  const token = await crowdOut(node.url);
  await lost.enter();
  await lost.page.getByText("Your chats are kept.").waitFor();
  await lost.leave();

  const { devices } = await request(node.url, "GET", "/v1/devices", undefined, token);
  for (const { device } of devices) await request(node.url, "DELETE", `/v1/devices/${device}`, undefined, token);
  const phone = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await phone.logIn("ben");
  await phone.button("Main menu").click();
  await phone.page.getByRole("menuitem", { name: "Profile and settings" }).click();
  await phone.page.getByRole("button", { name: /^Linked devices/ }).click();
  await phone.page.getByRole("button", { name: /^Erase chats on logged-out devices/ }).click();
  await phone.screenshot("erasing logged-out devices");
  await phone.page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await phone.page.getByText("The devices will erase their chats").waitFor();

  await lost.page.goto(node.url);
  await lost.page.getByText("This device was logged out.", { exact: true }).waitFor();
  await lost.page.getByLabel("Password").waitFor();
});
