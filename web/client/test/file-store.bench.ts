// Prints a bot's CPU time for each message that it answers, by its store: cd web && node --import tsx client/test/file-store.bench.ts
// The sender is another process, and the stores take turns.
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNode } from "../../test/node.js";
import { Client, memoryStore, register, type Store } from "../src/index.js";
import { fileStore } from "../src/node.js";

const messages = 200;
const password = "correct horse";

interface Job {
  url: string;
  bot: string;
  /** Whether all messages are sent at once, or each after the answer to the one before. */
  burst: boolean;
}

async function signUp(url: string, user: string, store: Store): Promise<Client> {
  await register({ url, user, password });
  return Client.open({ url, user, password, store, logger: false });
}

async function converse({ url, bot, burst }: Job): Promise<void> {
  const sender = await signUp(url, `to-${bot}`, memoryStore());
  let answers = 0;
  await new Promise<void>((resolve) => {
    sender.receive((event) => {
      if (event.type !== "message") return;
      if (++answers === messages) resolve();
      else if (!burst) void sender.queue(bot, "hello");
    });
    for (let i = 0; i < (burst ? messages : 1); i++) void sender.queue(bot, "hello");
  });
  await sender.close();
}

async function compare(): Promise<void> {
  const node = await startNode({ args: ["--shards", "1", "--rate-login", "1000/1000", "--rate-sends", "10000/10000"] });
  const root = await mkdtemp(join(tmpdir(), "rookery-file-store-"));
  const sender = fork(new URL(import.meta.url));
  let runs = 0;

  async function microseconds(store: Store, burst: boolean): Promise<number> {
    const bot = await signUp(node.url, `bot${runs++}`, store);
    bot.receive(async (event) => event.type === "message" && bot.queue(event.message.conversation, "hello again"));
    const before = process.cpuUsage();
    sender.send({ url: node.url, bot: bot.user, burst } satisfies Job);
    await once(sender, "message");
    await bot.close();
    const { user, system } = process.cpuUsage(before);
    return Math.round((user + system) / messages);
  }

  try {
    for (const burst of [true, true, true, true, false]) {
      const memory = await microseconds(memoryStore(), burst);
      const file = await microseconds(fileStore(join(root, String(runs))), burst);
      console.log({ burst, memory, file, times: (file / memory).toFixed(1) });
    }
  } finally {
    sender.disconnect();
    await Promise.all([node.stop(), rm(root, { recursive: true })]);
  }
}

if (process.send) process.on("message", (job: Job) => void converse(job).then(() => process.send?.("done")));
else await compare();
