// The app's buttons, with its base styles alone.

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { test } from "node:test";
import { startBrowser } from "./browser.js";

test("a label that wraps keeps its distance from the button's edge", async (t) => {
  const browser = await startBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 200, height: 400 } });
  await page.setContent('<!doctype html><button class="button"><span>Send my chats to Chrome on Linux (Device 2)</span></button>');
  await page.addStyleTag({ path: fileURLToPath(new URL("../app/src/styles/base.css", import.meta.url)) });

  const [button, label] = await Promise.all([page.locator("button").boundingBox(), page.locator("span").boundingBox()]);
  assert.ok(button && label && label.height > 40, "the label wraps");
  assert.ok(label.y - button.y >= 4, "the label has space above it");
});
