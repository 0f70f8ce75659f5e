// Client.run, backlogs and the log, against the scripted server. web/test/conformance/bots.ts has a real node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { JsonObject } from "@bufbuild/protobuf";
import { Queue, type Task } from "../src/bot-queue.js";
import { Client, memoryStore, newId, type BotMessage, type Content, type Message, type Protection, type Store } from "../src/index.js";
import { Log } from "../src/log.js";
import { replyId } from "../src/reply.js";
import { deliver, payloads, setUp, socket } from "./scripted-server.js";

/** Waits for a condition without the clock, which the test holds. */
async function reach(what: string, condition: () => unknown): Promise<void> {
  for (const end = process.uptime() + 60; !condition(); await turn()) assert.ok(process.uptime() < end, `gave up waiting for ${what}`);
}

async function startBot(t: TestContext, handler: (message: BotMessage) => unknown, store?: Store, timeout?: number): Promise<ReturnType<typeof setUp> & { client: Client; ended: Promise<void> }> {
  const script = setUp(t);
  const client = await script.open(store);
  const listeners = process.listenerCount("SIGTERM");
  const ended = client.run(handler, { timeout });
  ended.catch(() => undefined); // the test looks at it later
  await reach("the bot to start", () => process.listenerCount("SIGTERM") > listeners);
  await socket().welcome();
  return { ...script, client, ended };
}

/** Accepts the client's sends, and returns them. */
async function accept(): Promise<JsonObject[]> {
  const sends = socket().take("send");
  await socket().say(...sends.map(({ id }) => ({ sent: { id, order: 1 } })));
  return sends;
}

test("a bot runs 16 conversations at once, each in order, and acks up to the oldest unfinished message", async (t) => {
  const running = new Map<string | undefined, () => void>();
  const { client, pass, ended } = await startBot(t, ({ text }) => new Promise<void>((resolve) => running.set(text, resolve)));
  const finish = async (text: string): Promise<void> => {
    running.get(text)?.();
    await turn();
    await pass(100);
  };
  const others = Array.from({ length: 16 }, (_, i) => deliver(4 + i, `other ${i}`, newId(), `user${i}`));
  await socket().say(deliver(1, "own", newId(), "alice"), deliver(2, "first"), deliver(3, "second"), ...others);
  assert.deepEqual([...running.keys()], ["first", ...Array.from({ length: 15 }, (_, i) => `other ${i}`)]);

  await finish("other 0");
  assert.equal([...running.keys()].at(-1), "other 15");
  assert.deepEqual(socket().take("ack"), [{ seq: "1" }]);
  await finish("first");
  assert.deepEqual(socket().take("ack"), [{ seq: "2" }]);

  void client.close();
  await finish("second");
  await pass(2000);
  await ended;
  assert.deepEqual(socket().take("ack"), [{ seq: "4" }], "the handlers that did not end are not acked");
});

test("a bot stays within 256 events of a handler that does not end, and rejects when it is displaced", async (t) => {
  let calls = 0;
  const { pass, ended, log } = await startBot(t, () => ++calls === 1 && new Promise(() => undefined));
  await socket().say(deliver(1, "hangs"), ...Array.from({ length: 300 }, (_, i) => deliver(2 + i, "quick", newId(), "carol")));
  assert.equal(calls, 256);

  socket().close(4102);
  await turn();
  await pass(2000);
  await assert.rejects(ended, { code: "displaced" });
  assert.match(log[0], /has stopped: another program/);
});

test("a failing handler is retried without repeating its replies, and its error cannot forge a line of the log", async (t) => {
  let attempts = 0;
  const { client, pass, log, ended } = await startBot(t, async (message) => {
    attempts++;
    void message.reply({ type: "reaction", emoji: "👀" });
    await message.reply("answer");
    throw new Error("bad \x1b[2J\nrookery: forged");
  });
  const id = newId();
  await socket().say(deliver(1, "a private question", id));
  const ids = [0, 1].map((place) => [replyId({ id, conversation: "bob", from: { user: "bob" } } as Message, place), place === 0 ? id : undefined]);
  assert.deepEqual((await accept()).map((send) => [send.id, send.replyTo]), ids);
  assert.match(log[0], /has failed for the message .* in bob, and will be retried \(attempt 1\): Error: bad {2}\[2J\n {2}rookery: forged/);
  await idle(pass, 5);
  assert.deepEqual([attempts > 2, socket().take("send"), socket().take("ack")], [true, [], []], "the server may have forgotten the ids by a later attempt");
  assert.match(log.join(), /dropped as a duplicate/);
  assert.doesNotMatch(log.join(), /private/);
  await Promise.all([client.close(), ended]);
});

test("a message whose handler closes the client is acked", async (t) => {
  const { client, ended } = await startBot(t, async (): Promise<void> => client.close());
  await socket().say(deliver(1, "quit"), deliver(2, "later"));
  t.mock.timers.tick(2000);
  await ended;
  assert.deepEqual([socket().take("ack"), client.state.status], [[{ seq: "1" }], "closed"]);
});

test("a handler that ignores its timeout is retried, and cannot reply behind the retry", async (t) => {
  const seen: BotMessage[] = [];
  const { client, pass, log, ended } = await startBot(t, (message) => seen.push(message) === 1 && new Promise(() => undefined), undefined, 10_000);
  await socket().say(deliver(1, "one"), deliver(2, "two"));
  await idle(pass, 13);
  assert.deepEqual([seen.map(({ text, signal }) => `${text} ${signal.aborted}`), lastAck()], [["one true", "one false", "two false"], "2"]);
  assert.match(log[0], /will be retried.*timeout of 10000 ms/);
  await assert.rejects(seen[0].reply("late"), { name: "TimeoutError" });
  await assert.rejects(client.run(() => undefined, { timeout: 0 }), { code: "invalid_argument" });
  await Promise.all([client.close(), ended]);
});

test("a user who makes handlers hang in many groups, and floods those, holds up no other user", async (t) => {
  let handled = 0;
  const { client, pass, ended } = await startBot(t, ({ from, signal }) => (from.user === "bob" ? once(signal, "abort") : handled++));
  const inGroup = (seq: number): JsonObject => ({ deliver: { ...(deliver(seq, "hang").deliver as JsonObject), conversation: { group: `g_${seq % 20}` } } });
  await socket().say(...Array.from({ length: 900 }, (_, i) => (i < 600 ? inGroup(1 + i) : deliver(1 + i, "quick", newId(), "carol"))));
  await idle(pass, 10);
  assert.deepEqual([handled, lastAck()], [300, "900"]);
  void client.close();
  await idle(pass, 3);
  await ended;
});

for (const [name, failure, isDropped] of [
  ["the refusal of its reply", (refusal: unknown) => new Error("no answer", { cause: refusal }), true],
  ["its own error after a refusal", () => new Error("the database is down"), false],
] as const) {
  test(`a message whose handler fails with ${name} is ${isDropped ? "dropped" : "retried"}`, async (t) => {
    const { client, pass, log, ended } = await startBot(t, (message) => message.reply("answer").catch((e: unknown) => Promise.reject(failure(e))));
    await socket().say(deliver(1, "question"));
    const [{ ref, send }] = socket().frames.splice(0).filter((frame) => "send" in frame);
    assert.equal(send.knownDevice, undefined, "this server does not know the field");
    await socket().say({ ref, error: { id: send.id, code: "permission_denied" } });
    await pass(100);
    assert.deepEqual([log.length, /is dropped/.test(log[0]), lastAck()], [1, isDropped, isDropped ? "1" : undefined]);
    await Promise.all([client.close(), ended]);
  });
}

test("a full mailbox holds only its conversation, and costs no message", async (t) => {
  const seen: unknown[] = [];
  const { client, pass, ended } = await startBot(t, (message) => seen.push(message.text) && message.reply("answer"));
  await socket().say(deliver(1, "one"), deliver(2, "two"), deliver(3, "three"));
  const [{ ref, send }] = socket().frames.splice(0).filter((frame) => "send" in frame);
  await socket().say({ ref, error: { id: send.id, code: "mailbox_full", retryable: true, retryAfterMs: 5000 } });
  await socket().say(deliver(4, "other", newId(), "carol"));
  await accept();
  await idle(pass, 3);
  assert.deepEqual([seen, client.outbox.length, lastAck()], [["one", "other"], 1, "4"]);
  for (let i = 0; i < 20; i++) await idle(pass, 1).then(accept);
  assert.deepEqual([seen, client.outbox.length], [["one", "other", "two", "three"], 0]);
  await Promise.all([client.close(), ended]);
});

test("a reply with a misspelt option is refused before a draft shows its text", async (t) => {
  let reply: Promise<Message> | undefined;
  const { client, ended } = await startBot(t, (message) => void (reply ??= message.reply(["secret"], { ttl: 60 } as never)));
  await socket().say(deliver(1, "go"));
  assert.deepEqual([socket().take("typing"), socket().take("send")], [[], []]);
  await assert.rejects(async () => reply, { code: "invalid_argument", message: /^ttl: is not an option/ });
  await Promise.all([client.close(), ended]);
});

test("a reply streams its pieces as drafts, and a stream that fails ends the typing", async (t) => {
  let next = (): void => undefined;
  async function* pieces(text?: string): AsyncIterable<string> {
    yield "Hel";
    await new Promise<void>((resolve) => (next = resolve));
    if (text === "break") throw new Error("the model is gone");
    yield "lo";
  }
  const { client, pass, ended } = await startBot(t, (message) => message.reply(pieces(message.text)));
  await socket().say(deliver(1, "go"));
  const [draft] = socket().take("typing");
  next();
  await turn();
  const sends = await accept();
  assert.deepEqual([draft.draft, draft.id, payloads(sends)], ["Hel", sends[0].id, ["Hello"]]);

  await pass(100);
  await socket().say(deliver(2, "break"));
  next();
  await turn();
  assert.deepEqual(socket().take("typing").map(({ on }) => on), [true, undefined]);
  assert.deepEqual(socket().take("send"), []);
  await Promise.all([client.close(), ended]);
});

test("a handler that answers a backlog beyond the outbox's limit is slowed down, and does not fail", async (t) => {
  const { open, log } = setUp(t);
  const client = await open(memoryStore());
  await socket().welcome();
  await Promise.all(Array.from({ length: 9998 }, () => client.queue("carol", "earlier")));
  let handled = 0;
  client.receive(async (event) => {
    if (event.type !== "message") return;
    for (const text of ["one", "two"]) await client.queue("bob", text);
    handled++;
  });
  await socket().say(...[1, 2, 3, 4].map((seq) => deliver(seq, "question")));
  await reach("the first answers", () => client.outbox.length > 10_000 || log.length > 0);
  await turn();
  assert.deepEqual([handled, log], [2, []]);
  await assert.rejects(client.queue("bob", "outside a handler"), { code: "queue_full" });

  await accept(); // the results come behind the two waiting questions
  await reach("the other answers", () => handled === 4);
  assert.deepEqual(log, []);
  await client.close();
});

test("a repeated handler can send an id whose result waits behind it, and its error is logged", async (t) => {
  const { open, pass, log } = setUp(t);
  const client = await open();
  await socket().welcome();
  const id = newId();
  let sends = 0;
  client.receive(async (event) => {
    if (event.type !== "message") return;
    await client.send("bob", "answer", { id });
    if (++sends === 1) throw new Error("the database is down");
  });
  await socket().say(deliver(1, "question"));
  await accept();
  await pass(500);
  assert.equal(sends, 2);
  assert.match(log.join(), /the handler has failed.*the database is down/);
  await client.close();
});

test("the log says once why the client cannot connect, and when it has", async (t) => {
  const { open, pass, log } = setUp(t);
  const client = await open();
  t.mock.method(globalThis, "fetch", async () => new Response("Bad Gateway", { status: 502 }));
  for (let i = 0; i < 3; i++) {
    socket().close(1006);
    await reach("a line", () => log.length > 0);
    await pass(2000);
  }
  await socket().welcome();
  assert.equal(log.length, 2);
  assert.match(log[0], /cannot connect.*127\.0\.0\.1:1.*HTTP status 502/);
  assert.match(log[1], /connected now/);
  await client.close();
});

test("a bot that cannot log in or register says both", async (t) => {
  t.mock.method(globalThis, "fetch", async (url: string) =>
    url.endsWith("/v1/users")
      ? Response.json({ code: "permission_denied", detail: "registration is closed" }, { status: 403 })
      : Response.json({ code: "unauthenticated", detail: "wrong password" }, { status: 401 }),
  );
  const ended = Client.run({ url: "http://127.0.0.1:1", user: "echo", password: "correct horse" }, () => undefined);
  await assert.rejects(ended, { code: "permission_denied", message: /wrong password.*registration is closed/ });
});

test("replies to a quarantined conversation stay queued in order, and hold up neither the bot nor other conversations", async (t) => {
  const { client, pass, ended } = await startBot(t, (message) => message.reply(message.text ?? ""));
  await socket().say(deliver(1, "one"), deliver(2, "two"));
  const [{ ref, send }] = socket().frames.splice(0).filter((frame) => "send" in frame);
  await socket().say({ ref, error: { id: send.id, code: "unavailable", reason: "quarantined", retryable: true, retryAfterMs: 5000 } });
  await socket().say(deliver(3, "other", newId(), "carol"));
  assert.deepEqual(payloads(await accept()), ["other"]);
  await pass(100);
  assert.deepEqual(socket().take("ack").at(-1), { seq: "3" });

  await pass(5000);
  assert.deepEqual(payloads(await accept()), ["one", "two"]);
  await client.close();
  await ended;
});

/** Lets time pass in steps, and answers the heartbeats. */
async function idle(pass: (ms: number) => Promise<void>, seconds: number): Promise<void> {
  for (let i = 0; i < 4 * seconds; i++) {
    await pass(250);
    await socket().say({ pong: {} });
  }
}

const lastAck = (): unknown => socket().take("ack").at(-1)?.seq;

async function storedIds(store: Store): Promise<string[]> {
  return (await store.list("chats/bot/aside/")).map(([, value]) => (JSON.parse(value) as { message: Message }).message.id);
}

test("a bot outlasts an outage of its database in order, and acks nothing meanwhile, in case it loses its store", async (t) => {
  const [handled, store] = [[] as unknown[], memoryStore()];
  let isDown = true;
  const { client, pass, ended } = await startBot(t, ({ text }) => (isDown ? assert.fail("the database is down") : handled.push(text)), store);
  await socket().say(...[1, 2, 3, 4].map((seq) => deliver(seq, `m${seq}`)));
  await idle(pass, 120);
  assert.deepEqual([lastAck(), (await storedIds(store)).length], [undefined, 4]);

  isDown = false;
  await socket().say(deliver(5, "new"));
  await idle(pass, 1);
  assert.deepEqual([handled, lastAck(), await storedIds(store)], [["m1", "m2", "m3", "m4", "new"], "5", []]);
  await Promise.all([client.close(), ended]);
});

test("new messages cause at most one retry per second, and each of the first failures is logged", async (t) => {
  let attempts = 0;
  const failure = new Error("the database is down");
  const { client, log, pass, ended } = await startBot(t, () => (attempts++, Promise.reject(failure)));
  for (let seq = 1; seq <= 20; seq++) await socket().say(deliver(seq, `m${seq}`));
  assert.equal(attempts, 1);

  await idle(pass, 4);
  assert.ok(attempts > 1);
  assert.equal(log.filter((line) => line.includes("will be retried")).length, attempts);
  await Promise.all([client.close(), ended]);
});

test("an outage keeps the order, after whichever attempt it ends", async (t) => {
  const handled: unknown[] = [];
  let failures = 0;
  const { client, pass, ended } = await startBot(t, ({ text }) => (failures-- > 0 ? assert.fail("the database is down") : handled.push(text)));
  for (let round = 0; round < 6; round++) {
    failures = round;
    await socket().say(...["one", "two", "three"].map((text, i) => deliver(1 + 3 * round + i, text)));
    await idle(pass, 15);
    assert.deepEqual(handled.splice(0), ["one", "two", "three"]);
  }
  await Promise.all([client.close(), ended]);
});

test("a poison message holds its conversation for an hour at most", async (t) => {
  const handled: unknown[] = [];
  const { client, pass, ended } = await startBot(t, ({ text }) => (text === "bad" ? assert.fail("always") : handled.push(text)));
  t.mock.method(globalThis, "fetch", async () => Response.json({ timers: [] }));
  await socket().say(deliver(1, "bad"), deliver(2, "good"));
  for (const [minutes, want] of [[59, []], [2, ["good"]]] as const) {
    for (let left = minutes * 3; left > 0; left--) await pass(20_000).then(() => socket().say({ pong: {} }));
    assert.deepEqual(handled, want);
  }
  await Promise.all([client.close(), ended]);
});

test("a proxy that fails only for uploads stops no user, and the log names it", async (t) => {
  const handled: unknown[] = [];
  const { client, pass, log, ended } = await startBot(t, ({ text }): unknown => (text === "file" ? client.request("POST", "/v1/media?type=document") : handled.push(text)));
  t.mock.method(globalThis, "fetch", async (url: string) => (url.includes("/v1/media") ? new Response("<html>", { status: 500 }) : Response.json({})));
  await socket().say(...Array.from({ length: 300 }, (_, i) => deliver(1 + i, "file")), deliver(301, "same"));
  await idle(pass, 2);
  await socket().say(deliver(302, "other", newId(), "carol"));
  await idle(pass, 3);
  assert.deepEqual([handled, lastAck()], [["other", "same"], "302"]);
  assert.match(log[0], /a proxy .* answered POST \/v1\/media with HTTP status 500/);
  await Promise.all([client.close(), ended]);
});

test("a logout acks nothing, unless it fails", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  client.receive(() => undefined);
  await socket().welcome();
  let refuse: ((response: Response) => void) | undefined;
  t.mock.method(globalThis, "fetch", (_: string, { method }: RequestInit) => new Promise((resolve) => (method === "DELETE" ? (refuse = resolve) : resolve(Response.json({})))));
  const refused = assert.rejects(client.logout(), { code: "permission_denied" });
  await reach("the unlinking", () => refuse);
  await socket().say(deliver(1, "after the vault was saved"));
  await idle(pass, 1);
  assert.equal(lastAck(), undefined);

  refuse?.(Response.json({ code: "permission_denied" }, { status: 403 }));
  await refused;
  await idle(pass, 1);
  assert.equal(lastAck(), "1");
  await client.close();
});

const day = 86_400_000;

test("a message outlasts an outage of over a day, and few of its failures are logged", async (t) => {
  const handled: unknown[] = [];
  let isDown = true;
  const { client, pass, log, ended } = await startBot(t, ({ text }) => (isDown ? assert.fail("the database is down") : handled.push(text)));
  t.mock.method(globalThis, "fetch", async () => Response.json({ timers: [] }));
  await socket().say(deliver(1, "kept"));
  await idle(pass, 10);
  for (const minutes of [25 * 60, 16]) {
    for (let left = minutes * 3; left > 0; left--) await pass(20_000).then(() => socket().say({ pong: {} }));
    isDown = false;
  }
  assert.deepEqual(handled, ["kept"]);
  assert.ok(log.length <= 12, `the log has ${log.length} lines`);
  await Promise.all([client.close(), ended]);
});

for (const [name, age, timeToLive, left] of [
  ["waits for 30 days by default", 29 * day, undefined, ["old"]],
  ["is dropped after 30 days by default", 31 * day, undefined, []],
  ["waits for a longer time-to-live", 31 * day, "7776000s", ["old"]],
  ["is dropped after a shorter time-to-live", day / 12, "3600s", []],
] as const) {
  test(`a failing message ${name}`, async (t) => {
    const store = memoryStore();
    const { open, pass, log } = setUp(t);
    const client = await open(store);
    await store.write({ "chats/bot/aside/0000000000000001": JSON.stringify({ message: stored("old", { type: "text", text: "text" }), replies: [], since: Date.now() - age, timer: 0 }) }, true);
    let attempts = 0;
    const ended = client.run(() => assert.fail(`attempt ${++attempts}`));
    await socket().welcome({ ...(timeToLive && { timeToLive }) });
    await reach("the first attempt", () => (void pass(1), attempts > 0));
    for (let steps = 180; steps > 0; steps--) await pass(20_000).then(() => socket().say({ pong: {} }));
    assert.deepEqual([await storedIds(store), /is dropped/.test(log.join())], [left, left.length === 0]);
    await Promise.all([client.close(), ended]);
  });
}

// The apps give each message its chat's timer as its ttl.
test("a message leaves the store at the end of its ttl, also if the bot never got its timer", async (t) => {
  const store = memoryStore();
  const { client, pass, ended } = await startBot(t, () => assert.fail("always"), store);
  t.mock.method(globalThis, "fetch", async () => Response.json({ timers: [] }));
  await socket().say({ deliver: { ...(deliver(1, "text", "fleeting").deliver as JsonObject), expires: String(BigInt(Date.now() + 30_000) << 16n) } });
  for (const left of [["fleeting"], []]) {
    await idle(pass, 20);
    assert.deepEqual(await storedIds(store), left);
  }
  await Promise.all([client.close(), ended]);
});

// A bot of release 0.9 wrote the fixture against the scripted server. The bot had replied once to the message, and had not acked
// the message.
test("a bot handles a message of its store once, although the server delivers it again", async (t) => {
  const [handled, store] = [[] as unknown[], memoryStore()];
  await store.write(JSON.parse(readFileSync(new URL("testdata/aside.json", import.meta.url), "utf8")) as Record<string, string>, true);
  const [id] = await storedIds(store);
  const { client, pass, ended } = await startBot(t, async (message) => handled.push(message.text, (await message.reply("answer")).order), store);
  await idle(pass, 2);
  await socket().say(deliver(1, "kept", id));
  await idle(pass, 1);
  assert.deepEqual([handled, lastAck(), socket().take("send"), await storedIds(store)], [["kept", 0], "1", [], []]);
  await Promise.all([client.close(), ended]);
});

test("a failing message leaves the store when it is deleted, or disappears", async (t) => {
  const store = memoryStore();
  const { client, pass, ended } = await startBot(t, ({ content }) => assert.equal(content.type, "delete"), store);
  t.mock.method(globalThis, "fetch", async (url: string) => Response.json({ timers: url.includes("carol") ? [{ seconds: 60, time: "1" }] : [] }));
  const message = (seq: number, user: string, id: string, more: JsonObject): JsonObject => ({ deliver: { ...(deliver(seq, "text", id, user).deliver as JsonObject), time: "2", ...more } });
  const change = (json: string): JsonObject => ({ kind: "CONTROL", replyTo: "secret", payload: btoa(json) });
  await socket().say(message(1, "bob", "secret", {}), message(2, "bob", "edit", change('{"edit":{"text":"new"}}')), message(3, "carol", "fleeting", {}));
  await idle(pass, 5);
  assert.deepEqual((await storedIds(store)).sort(), ["edit", "fleeting", "secret"]);
  await socket().say(message(4, "bob", "deletion", change('{"delete":{}}')));
  await idle(pass, 1);
  assert.deepEqual(await storedIds(store), ["fleeting"]);
  await idle(pass, 60);
  assert.deepEqual(await storedIds(store), []);
  await Promise.all([client.close(), ended]);
});

function stored(id: string, content: Content, protection?: Protection, user = "bob"): Message {
  return { id, conversation: user, from: { user, device: 1 }, order: 1, time: 0, clock: content.type === "timer" ? "1" : "2", replyTo: "secret", content, protection };
}

test("in an encrypted chat, only the author's encrypted timers and deletions apply to the retry queue", async () => {
  const store = memoryStore();
  const queue = new Queue(store, new Log(false));
  await queue.apply(stored("timer", { type: "timer", seconds: 60 }, "encrypted"));
  await queue.apply(stored("forged", { type: "timer", seconds: 1 }, "downgraded"));
  queue.add(stored("secret", { type: "text", text: "text" }, "encrypted"));
  await queue.save(Infinity);
  await queue.apply(stored("forged", { type: "delete" }, "downgraded"));
  await queue.apply({ ...stored("forged", { type: "delete" }, "encrypted", "carol"), conversation: "bob" });
  await queue.expire(59_000);
  assert.deepEqual(await storedIds(store), ["secret"]);
  await queue.expire(60_000);
  assert.deepEqual(await storedIds(store), []);
});

/** Fills a queue with messages from the given number of users, in 64 groups. `hasRoom` reports whether the queue stores another user's message. */
async function fullQueue(users: number): Promise<{ queue: Queue; tasks: Task[]; hasRoom: () => Promise<boolean> }> {
  const queue = new Queue({ list: async () => [], write: async () => undefined }, new Log(false));
  const add = (user: string, conversation: string): Task => queue.add({ ...stored(newId(), { type: "text", text: "text" }, undefined, user), conversation }) ?? assert.fail();
  const tasks = Array.from({ length: 16_384 }, (_, i) => add(`user${i % users}`, `g_${i % 64}`));
  await queue.save(Infinity);
  const other = add("bob", "bob");
  return { queue, tasks, hasRoom: () => queue.save(Infinity).then(() => other.size > 0) };
}

test("a user who floods the queue with poison loses their own messages, and an outage costs none", async () => {
  for (const [users, wantRoom] of [[3, true], [16, false]] as const) {
    const { queue, tasks, hasRoom } = await fullQueue(users);
    await queue.fail(tasks[0], [], 0, day);
    assert.equal(await hasRoom(), false, "in an outage");
    await queue.fail(tasks[0], [], Date.now() + 1, day);
    assert.deepEqual([await hasRoom(), tasks[16_383].isDone === true, queue.size], [wantRoom, wantRoom, 64 << 20]);
  }
});

test("a full queue drops a message that has been failing for a day while others succeed, but none for an outage", async () => {
  const { queue, tasks, hasRoom } = await fullQueue(16);
  tasks[5].since = Date.now() - day;
  await queue.fail(tasks[5], [], 0, 30 * day);
  assert.equal(await hasRoom(), false, "in an outage");
  queue.succeededAt = Date.now();
  assert.equal(await hasRoom(), false, "at the end of an outage");
  await queue.fail(tasks[5], [], queue.succeededAt, 30 * day);
  assert.deepEqual([await hasRoom(), tasks[5].isDone], [true, true]);
});

test("a reply to a peer who stays unavailable is left in the queue", async (t) => {
  const { client, pass, ended } = await startBot(t, (message) => message.reply("answer"));
  await socket().say(deliver(1, "one"));
  for (let refusals = 0; refusals < 7; await idle(pass, 1)) {
    for (const { ref, send } of socket().frames.splice(0).filter((frame) => "send" in frame)) {
      await socket().say({ ref, error: { id: send.id, code: "unavailable", retryable: true } });
      refusals++;
    }
  }
  assert.deepEqual([socket().take("ack"), client.outbox.length], [[{ seq: "1" }], 1]);
  await Promise.all([client.close(), ended]);
});

test("a process that outlives its bot's signal says why", async (t) => {
  const { pass, log, ended } = await startBot(t, () => undefined);
  process.listeners("SIGTERM").at(-1)?.("SIGTERM");
  await ended;
  await pass(2000);
  assert.match(log.join(), /keeps the process alive/);
});
