// The part of the conformance scenario that tests a bot's failures. Every SDK in $SDKS runs an echo bot, which must
// cope with refused replies, a hostile user, a hung handler and an outage.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { Client, newId, register } from "../../client/src/index.js";
import { createApiKey, startNode, until, type TestNode } from "../node.js";
import { Driver } from "./driver.js";
import { sdks, steps, type Part } from "./steps.js";

interface Cast extends Part {
  bot: Driver;
  ann: User;
  ben: User;
}

interface User {
  client: Client;
  /** The texts of the messages and drafts that the user has received. */
  texts: string[];
}

const password = "correct horse";
const failOn = "a text that nobody can handle";

let folder: string;
let node: TestNode;
let apiKey: string;
let casts: Cast[] = [];
const clients: Client[] = [];
const step = steps(() => casts, () => casts.map(({ bot }) => bot));

async function signUp(user: string, { fetches = true } = {}): Promise<User> {
  await register({ url: node.url, user, password });
  const client = await Client.open({ url: node.url, user, password, logger: false });
  const texts: string[] = [];
  if (fetches) client.receive((event) => event.type === "message" && event.message.from.user !== user && event.message.content.type === "text" && texts.push(event.message.content.text));
  client.on("typing", ({ draft }) => draft && texts.push(draft));
  clients.push(client);
  await until(`${user} to connect`, () => client.state.status === "online");
  return { client, texts };
}

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "rookery-failures-"));
  node = await startNode({ args: ["--shards", "2", "--password-workers", "4", "--rate-login", "1000/1000", "--rate-sends", "10000/10000", "--mailbox-size", "2MiB"] });
  apiKey = await createApiKey(node);
  casts = await Promise.all(sdks.map(async (sdk) => {
    const user = `${sdk}-bot`;
    await register({ url: node.url, user, password });
    const bot = new Driver(sdk, { url: node.url, user, password, store: join(folder, user), encrypt: false });
    return { sdk, bot, ann: await signUp(`${sdk}-ann`), ben: await signUp(`${sdk}-ben`) };
  }));
});

after(async () => {
  await Promise.all([...clients.map((client) => client.close()), ...casts.map(({ bot }) => bot.kill())]);
  await node?.stop();
  await rm(folder, { recursive: true, force: true });
});

/** Sends a text to the bot, records that the bot's handler must receive the text, and returns the message's id. */
async function ask({ bot }: Cast, { client }: User, text: string, group?: string): Promise<string> {
  const { id } = await client.send(group ?? bot.user, text);
  bot.ledger.expectMessage({ id, from: client.user, conversation: group ?? client.user, encrypted: false, text });
  return id;
}

async function askThroughBackend({ bot }: Cast, { client: { user } }: User, text: string): Promise<string> {
  const id = newId();
  const response = await fetch(`${node.url}/v1/server/messages`, {
    method: "POST",
    headers: { Authorization: `Bearer ${apiKey}`, "Content-Type": "application/json" },
    body: JSON.stringify({ from: user, id, to: { user: bot.user }, payload: btoa(text) }),
  });
  assert.ok(response.ok, `the backend's send has the status ${response.status}`);
  bot.ledger.expectMessage({ id, from: user, conversation: user, encrypted: false, text });
  return id;
}

/** Waits until the user has received the replies to these texts, and nothing else since the last call. */
async function expectAnswers({ client, texts }: User, ...questions: string[]): Promise<void> {
  await until(`the answers to ${client.user}`, () => texts.length >= questions.length);
  assert.deepEqual(texts.splice(0), questions.map((text) => `echo: ${text}`));
}

/**
 * Waits until the bot logs that it dropped the message. If the handler gets the message again, `bot.ledger` fails the
 * test.
 */
async function expectDropped({ bot }: Cast, id: string): Promise<void> {
  await bot.logged(id, "is dropped");
  assert.equal(bot.stderr.split("\n").filter((line) => line.includes(id)).length, 1);
}

step("a reply goes to the account that asked, and not to the next owner of its name", async (cast) => {
  const name = `${cast.sdk}-tenant`;
  const former = await signUp(name);
  const ids = [await ask(cast, former, "private"), await ask(cast, former, "stream"), await askThroughBackend(cast, former, "private too")];
  await former.client.account.delete(password);
  const next = await signUp(name);
  await cast.bot.run(failOn);
  await ask(cast, next, "mine");
  await askThroughBackend(cast, next, "mine too");
  await expectAnswers(next, "mine", "mine too");
  for (const id of ids) await expectDropped(cast, id);
});

step("a reply that can never be sent ends its message, with one line in the log", async (cast) => {
  const { group } = await cast.ann.client.groups.create({ name: "news", members: [cast.bot.user], whoMaySend: "ADMINS" });
  const logged = cast.bot.stderr.length;
  await expectDropped(cast, await ask(cast, cast.ann, "announcement", group));
  const lines = cast.bot.stderr.slice(logged).trim().split("\n");
  // On the JVM, each log line is preceded by a header line, which is not counted.
  assert.equal(lines.filter((line) => !line.endsWith(" im.rookery")).length, 1);
});

step("a user whose mailbox is full does not stop the bot", async (cast) => {
  const script = await signUp(`${cast.sdk}-script`, { fetches: false });
  for (let i = 0; i < 9; i++) await ask(cast, script, "x".repeat(60_000)); // the last answer exceeds the bot's share of the mailbox
  await cast.bot.logged(script.client.user, "delayed", "mailbox");
  // The handler must not receive these messages, because their sender's mailbox is full.
  await Promise.all(Array.from({ length: 20 }, (_, i) => script.client.send(cast.bot.user, `more ${i}`)));
  const questions = Array.from({ length: 300 }, (_, i) => `question ${i}`);
  await Promise.all(questions.map((text) => ask(cast, cast.ann, text)));
  await expectAnswers(cast.ann, ...questions);
  await cast.bot.terminate();
});

step("an outage of the bot's database loses nothing, and keeps each conversation's order across SIGKILL", async (cast) => {
  const { bot, ann, ben } = cast;
  const downFile = join(folder, `${bot.user}-down`);
  const questions = Array.from({ length: 10 }, (_, i) => `order ${i}`);
  const options = { downFile, store: join(folder, `${bot.user}-outage`) };
  await writeFile(downFile, "");
  await bot.run(failOn, options);
  const [first] = await Promise.all([ann, ben].flatMap((user) => questions.map((text) => ask(cast, user, text))));
  await bot.logged(first, "the handler has failed");
  await bot.kill();
  const logged = bot.stderr.length;
  await bot.run(failOn, options);
  await until("a failure after the restart", () => bot.stderr.includes(first, logged));
  await rm(downFile);
  for (const user of [ann, ben]) await expectAnswers(user, ...questions);
  await bot.terminate();
});

step("a handler that hangs is cancelled after the timeout, and its message is retried although it ignores that", async (cast) => {
  const { bot, ann, ben } = cast;
  await bot.run(failOn, { store: join(folder, `${bot.user}-outage`), timeoutMs: 3000 });
  const id = await ask(cast, ann, "hang");
  bot.ledger.allowRepeats(id);
  await ask(cast, ben, "meanwhile");
  await expectAnswers(ben, "meanwhile");
  await bot.logged("the handler is cancelled");
  await bot.logged(id, "the handler has failed", "timeout");
  await expectAnswers(ann, "hang");
});
