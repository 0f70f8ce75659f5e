// A tab stays open for weeks, and so runs the last release beside a tab of the new one.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { AppPage } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { binary, startNode } from "./node.js";

const lastRelease = execFileSync(fileURLToPath(new URL("../../.ci/released", import.meta.url)), { encoding: "utf8" }).trim();

/** The tab gets the number from the encryption of the connected tab. */
async function showSafetyNumber(tab: AppPage): Promise<void> {
  await tab.button("End-to-end encrypted").click();
  await tab.page.getByText("You have not verified this number.").waitFor();
  await tab.button("Close").click();
}

test("an encrypted chat goes on in a tab of the last release and in a new tab", async (t) => {
  const node = await startNode({ program: `${lastRelease}/bin/rookery`, args: ["--shards", "2"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [oldTab, bob] = await Promise.all([open(), open()]);
  await Promise.all([oldTab.register("alice", "Alice"), bob.register("bob", "Bob")]);
  await oldTab.startChat("bob", "Bob");
  await oldTab.say("before");
  await bob.openChat("Alice");
  await bob.message("before").waitFor();
  await showSafetyNumber(oldTab); // the new node will not have the old dialog's script

  await node.kill();
  await node.start(binary);
  const newTab = await oldTab.newTab();
  await newTab.openChat("Bob");
  await newTab.say("from the new tab");
  await bob.message("from the new tab").waitFor();
  await oldTab.say("from the old tab");
  await bob.message("from the old tab").waitFor();

  for (const tab of [oldTab, newTab]) {
    await tab.message("from the old tab").waitFor();
    assert.deepEqual(await tab.texts(), ["before", "from the new tab", "from the old tab"]);
    assert.equal(await tab.page.getByText("Disconnected").count(), 0);
    await showSafetyNumber(tab);
  }
});
