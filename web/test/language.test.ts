// The app in other languages. The tests share one page, and build on each other.

import assert from "node:assert/strict";
import { test } from "node:test";
import { languages } from "../app/src/text/catalogue.js";
import { password, viewports } from "./app-page.js";
import { startBrowser, watchForProblems } from "./browser.js";
import { startNode, until } from "./node.js";

test("languages", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  // The sizes of responses from a service worker are not those on the wire.
  const context = await browser.newContext({ locale: "hi-IN", viewport: viewports.desktop, reducedMotion: "reduce", serviceWorkers: "block" });
  const problems = await watchForProblems(context, node.url);
  const catalogues: string[] = [];
  context.on("request", (request) => catalogues.push(...(/(?<=\/assets\/)(?:first-)?\w\w(?=-.{8}\.json$)/.exec(request.url()) ?? [])));
  const page = await context.newPage();
  const button = (name: string) => page.getByRole("button", { name, exact: true });

  // Hindi and Arabic have the largest catalogues, of nearly the same size.
  await t.test("a newcomer registers in the browser's language after loading less than 170 kB", async (t) => {
    await page.goto(node.url);
    await button("नया खाता बनाएँ").click();
    await page.getByLabel("यूज़रनेम").fill("asha");
    await page.getByLabel("पासवर्ड").fill(password);
    await button("खाता बनाएँ").click();
    await page.getByText("अभी कोई चैट नहीं है").waitFor();
    assert.equal(await page.locator("html[lang=hi]").getAttribute("dir"), "ltr");
    assert.deepEqual(catalogues, ["first-hi"]);

    const loads = await page.evaluate(() =>
      performance.getEntries().filter((entry) => entry instanceof PerformanceResourceTiming).map(({ name, encodedBodySize }) => ({ name, bytes: encodedBodySize })),
    );
    // Only the files count: how many API calls have finished by now depends on timing.
    const total = loads.filter(({ name }) => !name.includes("/v1/")).reduce((sum, { bytes }) => sum + bytes, 0);
    t.diagnostic(`first load: ${total} bytes`);
    assert.ok(loads.some(({ name, bytes }) => name.endsWith(".json") && bytes > 0), "the total includes the catalogue");
    assert.ok(total < 170_000, `the first load has ${total} bytes: ${JSON.stringify(loads)}`);
  });

  await t.test("the user changes to Arabic, which is laid out from the right", async () => {
    await button("आपकी प्रोफ़ाइल").click();
    await page.getByRole("button", { name: "भाषा" }).click();
    await page.getByRole("radio", { name: "العربية" }).check();
    await button("सेव करें").click();
    const list = await page.getByRole("heading", { name: "الدردشات", exact: true }).boundingBox();
    assert.ok(list && list.x > viewports.desktop.width / 2, "the list of chats is on the right");
    assert.equal(await page.locator("html[lang=ar]").getAttribute("dir"), "rtl");
    assert.deepEqual(catalogues, ["first-hi", "hi", "first-ar"]);
  });

  await t.test("a first visit stores the whole catalogue, so that every screen is translated offline", async (t) => {
    const installed = await browser.newContext({ locale: "de-DE" });
    t.after(() => installed.close());
    const page = await installed.newPage();
    await page.goto(node.url);
    const stored = await until("the catalogue", () => page.evaluate(async () => (await caches.match("de"))?.text()));
    assert.match(stored, /Verknüpfte Geräte/);
  });

  await t.test("the banner without a connection is one line on a small phone, in every language", async () => {
    await page.setViewportSize({ width: 320, height: 600 });
    await page.routeWebSocket(/./, (socket) => socket.close());
    // With only loopback, the browser would always say that it is offline.
    await page.addInitScript(`Object.defineProperty(navigator, "onLine", { get: () => localStorage.getItem("onLine") === "true" })`);
    const texts = new Set<string | null>();
    for (const language of Object.keys(languages)) {
      for (const onLine of [true, false]) {
        await page.evaluate((items) => void Object.assign(localStorage, items), { "rookery.language": language, onLine });
        await page.reload();
        const { textContent, clientHeight } = await page.locator(".banner:has(.spinner)").evaluate(({ textContent, clientHeight }) => ({ textContent, clientHeight }));
        assert.ok(clientHeight < 45, `${textContent} is ${clientHeight} pixels high`);
        if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/banner-${language}-${onLine}.png` });
        texts.add(textContent);
      }
    }
    assert.equal(texts.size, 2 * Object.keys(languages).length);
    assert.deepEqual(problems, []);
  });
});
