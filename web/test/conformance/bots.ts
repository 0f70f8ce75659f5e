// The scenario's second part: every SDK in $SDKS runs an echo bot, which must stay up. Eight users write to all the bots.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { Client, register, type Message } from "../../client/src/index.js";
import { replyId } from "../../client/src/reply.js";
import { startNode, until, type TestNode } from "../node.js";
import { Driver } from "./driver.js";
import { startGate, type Gate } from "./gate.js";
import { sdks, steps, type Part } from "./steps.js";

interface Cast extends Part {
  bot: Driver;
  gate: Gate;
  /** The ids and texts that each user must get from this bot. */
  replies: Map<string, string[]>;
}

const password = "correct horse";
const failOn = "a text that nobody can handle";
/** The backlog of all users together is above the SDKs' default of 1,024 queued messages. */
const backlogOfUser = 130;

let folder: string;
let node: TestNode;
let casts: Cast[] = [];
const users: Client[] = [];
/** The messages that the users have got, by user. */
const received = new Map<string, Message[]>();
const step = steps(() => casts, () => casts.map(({ bot }) => bot));

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "rookery-bots-"));
  node = await startNode({ args: ["--shards", "2", "--password-workers", "4", "--rate-login", "1000/1000", "--rate-sends", "10000/10000"] });
  for (let i = 1; i <= 8; i++) {
    const account = { url: node.url, user: `user${i}`, password };
    await register(account);
    const user = await Client.open({ ...account, logger: false });
    const messages: Message[] = [];
    user.receiveBatch((events) => messages.push(...events.flatMap((event) => (event.type === "message" ? event.message : []))));
    received.set(user.user, messages);
    users.push(user);
  }
  await node.kill();
  casts = await Promise.all(sdks.map(async (sdk) => {
    const user = `${sdk}-bot`;
    const gate = await startGate(node.url);
    gate.open();
    return { sdk, gate, bot: new Driver(sdk, { url: node.url, user, password, store: join(folder, user), encrypt: false }), replies: new Map() };
  }));
});

after(async () => {
  await Promise.all([...users.map((user) => user.close()), ...casts.map(({ bot }) => bot.kill())]);
  for (const { gate } of casts) gate.stop();
  await node?.stop();
  await rm(folder, { recursive: true, force: true });
});

/** Sends a text that the bot must handle, and answer once. The result is the message's id. */
async function ask({ bot, replies }: Cast, { user }: Client, sent: Promise<Message>, text: string, mayRepeat = false): Promise<string> {
  const message = await sent;
  bot.ledger.expectMessage({ id: message.id, from: user, conversation: user, encrypted: false, text });
  if (mayRepeat) bot.ledger.allowRepeats(message.id);
  replies.set(user, [...(replies.get(user) ?? []), `${replyId({ ...message, conversation: user }, 0)} echo: ${text}`]);
  return message.id;
}

async function expectReplies({ bot, replies }: Cast): Promise<void> {
  await bot.catchUp();
  for (const [user, want] of replies) {
    const got = (): Message[] => (received.get(user) ?? []).filter(({ from }) => from.user === bot.user);
    await until(`the replies of ${bot.user} to ${user}`, () => got().length >= want.length);
    assert.deepEqual(got().map(({ id, content }) => `${id} ${content.type === "text" && content.text}`), want);
  }
}

step("a bot starts before its node, and says why it waits", async ({ bot }) => {
  await bot.run(failOn);
  await bot.logged(new URL(node.url).host);
});

step("the node starts, and the bot registers and skips its own account's messages", async (cast) => {
  const [first] = users;
  const account = { url: node.url, user: cast.bot.user, password, logger: false } as const;
  await until("the bot to register", () => first.account.profile(account.user).catch(() => undefined));
  const twin = await Client.open(account);
  try {
    await until("the bot to log in", async () => (await twin.account.devices()).length === 2);
    const { id } = await twin.send(first.user, "from the bot's own account");
    cast.replies.set(first.user, [`${id} from the bot's own account`]);
  } finally {
    await twin.logout({ force: true });
  }
  for (const text of ["hello", "stream"]) await ask(cast, first, first.send(account.user, text), text);
  await expectReplies(cast);
}, async () => {
  await node.start();
  for (const user of users) user.wake();
});

step("a stream without text fails, and a deletion ends the attempts", async (cast) => {
  const [{ bot }, [first]] = [cast, users];
  const { id } = await first.send(bot.user, "empty");
  bot.ledger.expectMessage({ id, from: first.user, conversation: first.user, encrypted: false, text: "empty" });
  bot.ledger.allowRepeats(id);
  await bot.logged("the stream has no text");
  await bot.logged(id, "will be retried");
  await first.send(bot.user, { type: "delete" }, { replyTo: id });
  await ask(cast, first, first.send(bot.user, "behind the deletion"), "behind the deletion");
  await expectReplies(cast);
  await bot.terminate();

  const attempts = bot.ledger.timesShown(id);
  await bot.run(failOn);
  await ask(cast, first, first.send(bot.user, "after the restart"), "after the restart");
  await expectReplies(cast);
  assert.equal(bot.ledger.timesShown(id), attempts);
});

step("a plain bot drops a message to which it may not reply in an encrypted group, and says why", async ({ bot }) => {
  const [first] = users;
  const { group } = await first.groups.create({ name: "secret", members: [bot.user], encrypted: true });
  for (const text of ["in the encrypted group", "stream"]) {
    const { id } = await first.send(group, text, { allowPlaintext: true });
    bot.ledger.expectMessage({ id, from: first.user, conversation: group, encrypted: false, text });
    await bot.logged(id, "is dropped", "end-to-end encrypted");
  }
  await bot.catchUp();
});

step("a message that keeps failing is logged, lets later ones pass once another has succeeded, outlasts SIGKILL, and is answered once", async (cast) => {
  const [{ bot }, [first, second]] = [cast, users];
  const id = await ask(cast, first, first.send(bot.user, failOn), failOn, true);
  await ask(cast, first, first.send(bot.user, "behind the failure"), "behind the failure", true);
  await bot.shown(id, 2);
  await ask(cast, second, second.send(bot.user, "no outage"), "no outage");
  await expectReplies(cast);
  await bot.logged("the handler fails on purpose");
  for (const secret of [password, failOn]) assert.ok(!bot.stderr.includes(secret), `the log has "${secret}"`);
  await bot.kill();

  await bot.logged(id); // this also reads the last events
  const attempts = bot.ledger.timesShown(id);
  await bot.run("the handler is repaired");
  await bot.shown(id, attempts + 1);
  await ask(cast, first, first.send(bot.user, "after the repair"), "after the repair");
  await expectReplies(cast);
  await bot.terminate();
});

step("a bot returns to a backlog, and answers each message once and in order", async (cast) => {
  const texts = Array.from({ length: backlogOfUser }, (_, i) => `waiting ${i}`);
  await Promise.all(users.map(async (user) => {
    const sends = texts.map((text) => user.send(cast.bot.user, text));
    for (const [i, text] of texts.entries()) await ask(cast, user, sends[i], text);
  }));
  await cast.bot.run(failOn);
  await expectReplies(cast);
  await cast.bot.terminate();
});

step("a handler's call fails at a proxy", async (cast) => {
  const { bot, gate } = cast;
  gate.failing = true;
  const ids = await Promise.all(users.map((user) => ask(cast, user, user.send(bot.user, "profile"), "profile")));
  await bot.run(failOn, { url: gate.url });
  for (const id of ids) await bot.logged(id, "will be retried");
  await bot.logged("a proxy");
});

step("the node restarts, and the outage has cost no message", async (cast) => {
  await expectReplies(cast);
  await cast.bot.terminate();
}, async () => {
  await node.kill();
  for (const { gate } of casts) gate.failing = false;
  await node.start();
  for (const user of users) user.wake();
});

step("a bot with an empty store answers what has failed or waited, and nothing earlier", async (cast) => {
  const [{ bot, gate }, [first]] = [cast, users];
  gate.failing = true;
  const id = await ask(cast, first, first.send(bot.user, "profile"), "profile");
  await bot.run(failOn, { url: gate.url });
  await bot.logged(id, "will be retried");
  await bot.terminate();
  await ask(cast, first, first.send(bot.user, "during the deployment"), "during the deployment");
  await bot.run(failOn, { store: join(folder, `${bot.user}-redeployed`) });
  await expectReplies(cast);
});

step("a bot warns of a second copy", async ({ bot }) => {
  const copy = await Client.open({ url: node.url, user: bot.user, password, logger: false });
  try {
    await until("the warning", () => bot.stderr.split("\n").some((line) => line.includes("another copy of the bot") && new RegExp(`device\\D+${copy.device}\\b`).test(line)));
  } finally {
    await copy.close();
  }
  await bot.terminate();
});
