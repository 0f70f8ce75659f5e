// Times the app with 500 chats and 100,000 messages stored, half of them in one chat. Run it on an idle machine.
// An argument sets another number of messages, and --against another binary, whose app takes turns with this one.
// The profile is on disk, because a private one keeps IndexedDB in memory.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { chromium, type Page } from "playwright-core";
import { password } from "./app-page.js";
import { launchOptions } from "./browser.js";
import { binary, startNode } from "./node.js";

const { values, positionals } = parseArgs({ allowPositionals: true, options: { against: { type: "string" }, rounds: { type: "string", default: "5" } } });
const chats = 500;
const messages = Number(positionals[0] ?? 100_000);
const cases = [{ name: "list", chat: "", most: 1000 }, { name: "long chat", chat: "long", most: 200 }, { name: "short chat", chat: "user250", most: 200 }];
/** Against another binary, the target is this many times its median. */
const mostRatio = 1.2;
const cleanUps: (() => Promise<void>)[] = [];

function storeChat(page: Page, id: string, count: number): Promise<void> {
  return page.evaluate(async ({ id, count }) => {
    const opening = indexedDB.open("rookery-history");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const tx = opening.result.transaction(["chats", "messages"], "readwrite");
    let last;
    for (let order = 1; order <= count; order++) {
      const time = Date.now() - (count - order) * 60_000;
      const body = { type: "text", text: `Message ${order} with ${id}, about as long as most messages are.` };
      last = { chat: id, id: String(order).padStart(36, "0"), from: order % 2 ? id : "alice", order, time, position: `${time.toString(16).padStart(12, "0")}0000`, body, revision: 1 };
      tx.objectStore("messages").put(last);
    }
    tx.objectStore("chats").put({ id, time: last?.time, last, unread: [], received: count, seen: count, delivered: count, read: count, undelivered: [], timers: [] });
    await new Promise((resolve) => tx.addEventListener("complete", resolve));
    opening.result.close();
  }, { id, count });
}

/** The milliseconds until the list is painted after a navigation, or a chat after it is opened. */
function timePaint(page: Page, chat = ""): Promise<number> {
  return page.evaluate(async (chat) => {
    const start = chat ? performance.now() : 0;
    if (chat) location.hash = `/chat/${chat}`;
    while (!document.querySelector(chat ? "article .text" : ".chat-row")?.textContent.includes(chat)) await new Promise(requestAnimationFrame);
    await new Promise((resolve) => setTimeout(resolve));
    return Math.round(performance.now() - start);
  }, chat);
}

/** Starts a node, and fills the history of a browser that is logged in there. */
async function setUp(program: string) {
  const node = await startNode({ args: ["--shards", "2"], program });
  const profile = await mkdtemp(join(tmpdir(), "rookery-profile-"));
  cleanUps.push(node.stop, () => rm(profile, { recursive: true }));
  const context = await chromium.launchPersistentContext(profile, { ...launchOptions(), locale: "en-GB" });
  cleanUps.push(() => context.close());

  await fetch(`${node.url}/v1/users`, { method: "POST", body: JSON.stringify({ user: "alice", password }) });
  const page = await context.newPage();
  await page.goto(node.url);
  await page.getByLabel("Username").fill("alice");
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
  await page.getByText("No chats yet").waitFor();

  const each = Math.ceil(messages / 2 / chats);
  for (let i = 1; i < chats; i++) await storeChat(page, `user${i}`, each);
  await storeChat(page, "long", messages - each * (chats - 1));
  await page.goto("about:blank");
  return { url: node.url, page, times: cases.map(() => [] as number[]) };
}

function medianOf(times: number[]): number {
  return times.toSorted((a, b) => a - b)[times.length >> 1] ?? Infinity;
}

try {
  const own = await setUp(binary);
  const other = values.against ? await setUp(values.against) : undefined;
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { url, page, times } of other ? [own, other] : [own]) {
      await page.goto(url, { waitUntil: "commit" });
      for (const [i, { chat }] of cases.entries()) {
        times[i].push(await timePaint(page, chat));
        await page.waitForTimeout(1000); // the user chooses a chat
      }
      await page.goto("about:blank");
    }
  }

  for (const [i, { name, most }] of cases.entries()) {
    const target = other ? Math.round(mostRatio * medianOf(other.times[i])) : most;
    console.log(`${name}: median ${medianOf(own.times[i])} ms of ${own.times[i].join(", ")}; target ${target} ms`);
    if (other) console.log(`  the other binary: median ${medianOf(other.times[i])} ms of ${other.times[i].join(", ")}`);
    if (medianOf(own.times[i]) > target) process.exitCode = 1;
  }
} finally {
  for (const cleanUp of cleanUps.reverse()) await cleanUp();
}
