// Client.run, backlogs and the log, against the scripted server. web/test/conformance/bots.ts has a real node.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { JsonObject } from "@bufbuild/protobuf";
import { Client, newId, type BotMessage, type Message } from "../src/index.js";
import { replyId } from "../src/reply.js";
import { deliver, payloads, setUp, socket } from "./scripted-server.js";

/** Waits for a condition without the clock, which the test holds. */
async function reach(what: string, condition: () => unknown): Promise<void> {
  for (const end = process.uptime() + 60; !condition(); await turn()) assert.ok(process.uptime() < end, `gave up waiting for ${what}`);
}

async function startBot(t: TestContext, handler: (message: BotMessage) => unknown): Promise<ReturnType<typeof setUp> & { client: Client; ended: Promise<void> }> {
  const script = setUp(t);
  const client = await script.open();
  const listeners = process.listenerCount("SIGTERM");
  const ended = client.run(handler);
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

test("a failing handler is tried three times with the same reply ids, and its error cannot forge a line of the log", async (t) => {
  const { client, pass, log, ended } = await startBot(t, async (message) => {
    void message.reply({ type: "reaction", emoji: "👀" });
    await message.reply("answer");
    throw new Error("bad \x1b[2J\nrookery: forged");
  });
  const id = newId();
  await socket().say(deliver(1, "a private question", id));
  const ids = [0, 1].map((place) => [replyId({ id, conversation: "bob", from: { user: "bob" } } as Message, place), place === 0 ? id : undefined]);
  for (const pause of [250, 500, 100]) {
    assert.deepEqual(socket().take("ack"), []);
    assert.deepEqual((await accept()).map((send) => [send.id, send.replyTo]), ids);
    await pass(pause);
  }
  assert.deepEqual(socket().take("ack"), [{ seq: "1" }]);
  assert.equal(log.length, 4);
  assert.match(log[1], /dropped as a duplicate/);
  assert.match(log[3], /which is skipped: Error: bad {2}\[2J\n {2}rookery: forged/);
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

test("a handler that runs for a minute is logged", async (t) => {
  let finish = (): void => undefined;
  const { client, pass, log, ended } = await startBot(t, () => new Promise<void>((resolve) => (finish = resolve)));
  await socket().say(deliver(1, "hangs", newId(), "carol"));
  await pass(60_000);
  assert.match(log.join(), /in carol has run for a minute/);
  finish();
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
  const client = await open();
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

test("a bot waits for a server that is away, and for a minute for quarantined peers, who hold up no other", async (t) => {
  const handled: string[] = [];
  const { client, pass, ended } = await startBot(t, async ({ from }): Promise<void> => {
    await client.account.profile(from.user).catch(() => Promise.reject(new Error("the handler's own error")));
    handled.push(from.user);
  });
  let away = true;
  t.mock.method(globalThis, "fetch", async (url: string) => 
    url.includes("gone") ? Response.json({ code: "unavailable", reason: "quarantined" }, { status: 503 }) : Response.json({}, { status: away ? 503 : 200 }),
  );
  const ofGonePeers = Array.from({ length: 60 }, (_, i) => deliver(1 + i, "hello", newId(), `gone${i % 20}`));
  await socket().say(...ofGonePeers, deliver(61, "hello"));
  await idle(pass, 120);
  away = false;
  await idle(pass, 30);
  assert.deepEqual([handled, socket().take("ack")], [["bob"], []]);

  await idle(pass, 60);
  assert.deepEqual(socket().take("ack").at(-1), { seq: "61" });
  await Promise.all([client.close(), ended]);
});

test("a bot skips a file whose last block is lost, so that each download first breaks off", async (t) => {
  const { client, pass, ended } = await startBot(t, (): Promise<unknown> => client.media.downloadPicture("m_lost"));
  t.mock.method(globalThis, "fetch", async (url: string, { headers }: { headers: Record<string, string> }) => {
    if (!url.includes("m_lost")) return Response.json({});
    if (headers.Range) return Response.json({ code: "unavailable", reason: "file_lost" }, { status: 503 });
    return new Response(new ReadableStream({ start: (body) => body.enqueue(new Uint8Array(10)), pull: (body) => body.error(new Error("cut")) }));
  });
  await socket().say(deliver(1, "hello"));
  await idle(pass, 600);
  assert.deepEqual(socket().take("ack"), [{ seq: "1" }]);
  await Promise.all([client.close(), ended]);
});

for (const peer of ["bob", "carol"]) {
  test(`a bot skips no message of bob while the shard of ${peer} has no majority`, async (t) => {
    let away = true;
    let handled = 0;
    const { client, pass, ended } = await startBot(t, async (): Promise<void> => {
      if (peer === "carol") await client.account.profile(peer).catch(() => undefined);
      if (away) throw new Error("the handler's own timeout");
      handled++;
    });
    t.mock.method(globalThis, "fetch", async (url: string) => Response.json({}, { status: away && url.includes(peer) ? 503 : 200 }));
    await socket().say(deliver(1, "hello"));
    await idle(pass, 180);
    assert.deepEqual(socket().take("ack"), []);

    away = false;
    await idle(pass, 30);
    assert.deepEqual([handled, socket().take("ack")], [1, [{ seq: "1" }]]);
    await Promise.all([client.close(), ended]);
  });
}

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
