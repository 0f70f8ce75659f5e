// Times the app with 500 chats and 100,000 messages stored, half of them in one chat. Run it on an idle machine.
// An argument sets another number of messages, and --against another binary, whose app takes turns with this one.
// The profile is on disk, because a private one keeps IndexedDB in memory.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { chromium, type Page } from "playwright-core";
import { password, storeChat } from "./app-page.js";
import { launchOptions } from "./browser.js";
import { binary, startNode } from "./node.js";

const { values, positionals } = parseArgs({ allowPositionals: true, options: { against: { type: "string" }, rounds: { type: "string", default: "5" } } });
const chats = 500;
const messages = Number(positionals[0] ?? 100_000);
const cases: { name: string; time: (page: Page) => Promise<number>; most: number }[] = [
  { name: "list", time: (page) => timePaint(page), most: 1000 },
  { name: "long chat", time: (page) => timePaint(page, "long"), most: 200 },
  { name: "short chat", time: (page) => timePaint(page, "user250"), most: 200 },
  { name: "first search", time: (page) => timeSearch(page, "about"), most: 3000 },
  { name: "next search", time: (page) => timeSearch(page, "user250"), most: 300 },
];
/** Against another binary, the target is this many times its median. */
const mostRatio = 1.2;
const cleanUps: (() => Promise<void>)[] = [];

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

/** The milliseconds until a word's matches are shown. The app waits for further keys during 150 of them. */
async function timeSearch(page: Page, word: string): Promise<number> {
  const start = performance.now();
  await page.getByRole("searchbox").fill(word);
  // The former matches stay until then. They are from many chats, so few of them have the next word.
  await page.locator("mark", { hasText: word }).nth(20).waitFor();
  return Math.round(performance.now() - start);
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
      for (const [i, { time }] of cases.entries()) {
        times[i].push(await time(page));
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
