// A new device takes over the chats of one that runs an earlier release.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { Client, register } from "../client/src/index.js";
import { AppPage, password, viewports } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, type TestNode } from "./node.js";

let node: TestNode;
let browser: Browser;

before(async () => {
  node = await startNode({ args: ["--shards", "2"] });
  browser = await startBrowser();
});

after(() => Promise.all([browser?.close(), node?.stop()]));

// Dora's old device sent her chat with Carl, and could not upload its photo.
test("the parts of a history that release 0.5 has sent are imported, and name what is missing", async (t) => {
  const carl = { url: node.url, user: "carl", password };
  await register(carl);
  const uploader = await Client.open(carl);
  const dora = await AppPage.open(browser, node.url, { viewport: viewports.desktop });
  t.after(() => Promise.all([uploader.close(), dora.close()]));
  await dora.register("dora", "Dora");

  const receive = async (name: string) => {
    const part = await readFile(new URL(`../app/src/transfer/testdata/${name}`, import.meta.url), "utf8");
    const { media } = await uploader.media.upload(new Blob([part]), { type: "document" });
    const pointer = { ...media, key: media.key && [...media.key], device: 1 }; // the sender must be a linked device
    await dora.page.evaluate((row) => localStorage.setItem(`rookery.account.history.${row.id}`, JSON.stringify(row)), pointer);
    await dora.page.reload();
  };

  await receive("part-1.jsonl");
  await dora.page.getByRole("progressbar", { name: "Files: 0 of 1" }).waitFor();
  await receive("part-2.jsonl");
  await dora.page.getByText(/has arrived, except:Files: 1 \(carl: flag/).waitFor();
  await dora.openChat("carl");
  await dora.message("The flag").waitFor();
  assert.deepEqual(await dora.texts(), ["Good morning", "The flag"]);
});
