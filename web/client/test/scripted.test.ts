// The client against a server that the test plays frame by frame, with a clock that the test moves.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { JsonObject } from "@bufbuild/protobuf";
import { memoryStore, newId, type Client, type StoredEvent } from "../src/index.js";
import { deliver, FakeSocket, payloads, setUp, socket, texts } from "./scripted-server.js";

test("an entry is acked only after the handler has taken it, and a handler that throws gets it again", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  await socket().welcome();
  const calls: StoredEvent[] = [];
  const errors: string[] = [];
  client.on("error", (e) => errors.push(e.error.code));
  await socket().say(deliver(1, "one"), deliver(2, "two"));
  await pass(100);
  assert.deepEqual(socket().take("ack"), [], "there is no handler");

  let finish = (): void => undefined;
  client.receive((event) => {
    if (calls.push(event) === 1) throw new Error("the disk is full");
    return calls.length === 3 && new Promise<void>((resolve) => (finish = resolve));
  });
  await turn();
  await pass(500);
  await pass(100);
  assert.deepEqual(texts(calls), ["one", "one", "two"]);
  assert.deepEqual(errors, ["handler"]);
  assert.deepEqual(socket().take("ack"), [{ seq: "1" }]);
  finish();
  await client.close();
  assert.deepEqual(socket().take("ack"), [{ seq: "2" }]);
});

test("a message is shown once across reconnects, restarts and a server that was restored", async (t) => {
  const { open, pass } = setUp(t);
  const [store, id, events] = [memoryStore(), newId(), [] as StoredEvent[]];
  let client = await open(store);
  client.receive((event) => events.push(event));
  await socket().welcome();
  await socket().say(deliver(5, "first", id), deliver(5, "first", id));
  await client.close();

  client = await open(store);
  client.receive((event) => events.push(event));
  assert.equal(socket().take("hello")[0].acked, "5");
  await socket().say({ ref: 1, error: { code: "invalid_argument" } });
  await pass(500);
  assert.equal(socket().take("hello")[0].acked, undefined);
  await socket().welcome();
  await socket().say(deliver(1, "first", id), deliver(2, "same id, other sender", id, "carol"));
  assert.deepEqual(texts(events), ["first", "same id, other sender"]);
});

test("at most 64 messages of a conversation are unanswered, and a restart resends the rest in order", async (t) => {
  const { open } = setUp(t);
  const store = memoryStore();
  const client = await open(store);
  const numbers = Array.from({ length: 70 }, (_, i) => String(i));
  await Promise.all(numbers.map((n) => client.queue("bob", n)));
  await socket().welcome();
  const sends = socket().take("send");
  assert.deepEqual(payloads(sends), numbers.slice(0, 64));
  await socket().say({ sent: { id: sends[0].id, order: 1 } });
  assert.deepEqual(payloads(socket().take("send")), ["64"]);
  await client.close();

  const again = await open(store);
  assert.equal(again.outbox.length, 70);
  const results: string[] = [];
  again.receive((event) => event.type === "sent" && results.push(event.message.id));
  await socket().welcome();
  const resent = socket().take("send");
  assert.deepEqual(resent.slice(0, 63), sends.slice(1));
  assert.deepEqual(results, [sends[0].id], "the result had waited for a handler");
  assert.equal(again.outbox.length, 69);
});

test("a temporary refusal holds only its conversation, which then starts over in order", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  const delayed: string[] = [];
  client.on("delayed", (e) => delayed.push(e.error.code));
  await socket().welcome();
  const [a, b] = [await client.queue("bob", "a"), await client.queue("bob", "b")];
  await turn();
  socket().take("send");
  await socket().say({ error: { id: a.id, code: "mailbox_full", retryable: true, retryAfterMs: 2000 } });
  await Promise.all([client.queue("bob", "c"), client.queue("carol", "other")]);
  await socket().say({ error: { id: b.id, code: "failed_precondition", reason: "out_of_order", retryable: true } });
  await pass(1999);
  assert.deepEqual(payloads(socket().take("send")), ["other"]);
  await pass(1);
  assert.deepEqual(payloads(socket().take("send")), ["a", "b", "c"]);
  assert.deepEqual(delayed, ["mailbox_full"]);
});

test("a handler can wait for its own send", async (t) => {
  const client = await setUp(t).open();
  const orders: number[] = [];
  client.receive(async (event) => event.type === "message" && orders.push((await client.send("bob", "pong")).order));
  await socket().welcome();
  await socket().say(deliver(1, "ping"));
  await socket().say({ sent: { id: socket().take("send")[0].id, order: 7 } });
  assert.deepEqual(orders, [7]);
});

test("a signal goes without wake to a server that has no push", async (t) => {
  const client = await setUp(t).open();
  await socket().welcome();
  client.signal("bob", "ring", { wake: true });
  await turn();
  await socket().say({ ref: 2, error: { code: "failed_precondition" } });
  assert.deepEqual(socket().take("signalTo").map((signal) => signal.wake), [true, undefined]);
});

test("what does not fit in memory is fetched again once the handler has caught up", async (t) => {
  const { open } = setUp(t);
  const client = await open();
  await socket().welcome();
  const large = "x".repeat(16 << 20);
  const raw = (seq: number): JsonObject => ({ deliver: { seq, id: newId(), kind: "ENCRYPTED", payload: btoa(large) } });
  await socket().say(raw(1), raw(2), deliver(3, "dropped"), { drained: {} });
  const events: StoredEvent[] = [];
  client.receiveBatch((batch) => events.push(...batch));
  await turn();
  assert.equal(events.length, 2);
  assert.equal(client.state.synced, false);
  assert.equal(socket().take("hello")[0].acked, "2");
  await socket().welcome();
  await socket().say(deliver(3, "dropped"), { drained: {} });
  assert.deepEqual([texts(events), client.state.synced], [["dropped"], true]);
});

test("a read mark waits for drained, and is sent again if its connection breaks", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  client.read("bob", 3);
  const connect = async (): Promise<number> => {
    await socket().welcome({ heartbeat: "600s" });
    assert.deepEqual(socket().take("read"), []);
    await socket().say({ drained: {} });
    return socket().take("read").length;
  };
  const disconnect = async (): Promise<void> => {
    socket().close(1006);
    await pass(500);
  };
  const pingRefs = () => socket().frames.flatMap((frame) => ("ping" in frame ? [Number(frame.ref)] : []));

  // If the server fails to store a read mark, it closes the connection within 15 s.
  assert.equal(await connect(), 1);
  await pass(15_000);
  assert.deepEqual(pingRefs(), []);
  await disconnect();

  // The connection dies without closing, and only the answer to an earlier ping still arrives.
  assert.equal(await connect(), 1);
  await pass(60_000);
  await socket().say({ ref: pingRefs()[0] - 1, pong: {} });
  await disconnect();

  assert.equal(await connect(), 1);
  await pass(30_000);
  await socket().say({ ref: pingRefs()[0], pong: {} });
  await disconnect();
  assert.equal(await connect(), 0);
});

test("the client leaves a silent server, moves on after 1013, and stops when it is displaced", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  await socket().welcome();
  await pass(30_000);
  assert.equal(socket().take("ping").length, 1);
  await pass(30_000);
  assert.equal(client.state.status, "offline");
  await pass(500);
  await socket().welcome();
  socket().close(1013);
  await pass(1000);
  assert.deepEqual(FakeSocket.all.map((s) => new URL(s.url).port), ["1", "1", "2"]);
  await socket().welcome();
  const waiting = client.send("bob", "hi");
  socket().close(4102);
  await assert.rejects(waiting, { code: "displaced" });
  await pass(60_000);
  assert.deepEqual([client.state.status, FakeSocket.all.length], ["closed", 3]);
});

test("a store that fails closes the client, and nothing is acked", async (t) => {
  const { open, pass } = setUp(t);
  const store = memoryStore();
  const client = await open(store);
  client.receive(() => undefined);
  await socket().welcome();
  store.write = () => Promise.reject(new Error("the disk is full"));
  await assert.rejects(client.queue("bob", "hi"), { code: "store" });
  await socket().say(deliver(1, "one"));
  await pass(100);
  assert.deepEqual([client.state.status, client.state.error?.code, socket().take("ack"), socket().take("send")], ["closed", "store", [], []]);
});

test("a restored server repeats no direct message, however many it delivers again", async (t) => {
  const { open, pass } = setUp(t);
  const [store, events] = [memoryStore(), [] as StoredEvent[]];
  const messages = Array.from({ length: 301 }, (_, i) => ({ id: newId(), from: { user: "bob" }, conversation: { user: "bob" }, order: i + 1, time: i + 1, payload: btoa(String(i)) }));
  for (const floor of [0, 2 ** 48]) {
    const client = await open(store);
    client.receive((event) => void events.push(event));
    await socket().welcome();
    await socket().say(...messages.slice(0, floor ? 301 : 300).map((message) => ({ deliver: { ...message, seq: String(floor + message.order) } })));
    await pass(100);
    await client.close();
  }
  assert.deepEqual(texts(events), messages.map((_, i) => String(i)));
});

test("a restored server neither repeats a group's backlog nor takes a delivery back", async (t) => {
  const { open, pass } = setUp(t);
  const store = memoryStore();
  const floor = 2 ** 48;
  const ids = Array.from({ length: 302 }, () => newId());
  const post = (seq: number, order: number): JsonObject => ({
    deliver: { seq: String(seq), id: ids[order], from: { user: "bob" }, conversation: { group: "g_1" }, order, time: order, payload: btoa(String(order)) },
  });
  const receipt = (seq: number, fields: JsonObject): JsonObject => ({ receipt: { seq: String(seq), conversation: { user: "bob" }, by: "bob", ...fields } });
  const events: StoredEvent[] = [];
  async function run(...frames: JsonObject[]): Promise<void> {
    const client = await open(store);
    client.receive((event) => void events.push(event));
    await socket().welcome();
    await socket().say(...frames);
    await pass(100);
    await client.close();
  }
  const orders = Array.from({ length: 300 }, (_, i) => i + 1);
  await run(...orders.map((n) => post(n, n)), receipt(301, { deliveredUpTo: 4, readUpTo: 3, undelivered: [{ first: 2, last: 2 }] }));
  const lost = { first: "1", last: String(floor) };
  await run(...[...orders, 301].map((n) => post(floor + n, n)), receipt(floor + 302, { deliveredUpTo: String(floor + 1), undelivered: [lost] }));
  assert.deepEqual(texts(events), [...orders, 301].map(String));
  const undelivered = [{ first: 2, last: 2 }, { first: 5, last: floor }];
  assert.deepEqual(events.at(-1), { type: "receipt", conversation: "bob", by: "bob", deliveredUpTo: floor + 1, readUpTo: 3, undelivered });
});

test("after a return to a snapshot, no old receipt or read mark covers a message with the same order", async (t) => {
  const { open, pass } = setUp(t);
  const [store, events, conversation] = [memoryStore(), [] as StoredEvent[], { user: "bob" }];
  async function run(seq: number, order: number, receipt: JsonObject): Promise<{ reads: JsonObject[] }> {
    const client = await open(store);
    client.receive((event) => void events.push(event));
    await client.queue("bob", "hi");
    await socket().welcome();
    await socket().say({ sent: { id: socket().take("send")[0].id, conversation, order, time: seq } });
    await socket().say({ receipt: { seq, conversation, by: "bob", ...receipt } });
    await socket().say({ deliver: { seq: seq + 1, id: newId(), from: conversation, conversation, order, time: seq } }, { drained: {} });
    client.read("bob", order);
    await pass(100);
    await client.close();
    return { reads: socket().take("read") };
  }
  await run(1, 5, { deliveredUpTo: 5, readUpTo: 5, undelivered: [{ first: 2, last: 4 }] });
  const { reads } = await run(100, 3, { deliveredUpTo: 3 });
  assert.deepEqual(reads, [{ conversation, order: "3" }]);
  const expected = { type: "receipt", conversation: "bob", by: "bob", deliveredUpTo: 3, readUpTo: 2, undelivered: [{ first: 2, last: 2 }] };
  assert.deepEqual(events.findLast(({ type }) => type === "receipt"), expected);
});

test("drafts leave ten times a second at most, and none follows its message in either direction", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  await socket().welcome();
  const id = newId();
  for (let ms = 0; ms < 250; ms += 10) {
    client.draft("bob", id, String(ms));
    await turn();
    await pass(10);
  }
  await client.queue("bob", "whole", { id });
  client.draft("bob", id, "late");
  await turn();
  await pass(1000);
  assert.deepEqual(socket().take("typing").map(({ draft }) => draft), ["0", "90", "190"]);

  const drafts: unknown[] = [];
  client.on("typing", ({ draft }) => drafts.push(draft));
  const typing = (draft: string): JsonObject => ({ typing: { from: { user: "bob" }, conversation: { user: "bob" }, on: true, id, draft } });
  await socket().say(typing("early"), deliver(1, "whole", id), typing("late"));
  assert.deepEqual(drafts, ["early"]);
});

test("the outbox keeps files and mentions across a restart", async (t) => {
  const { open } = setUp(t);
  const store = memoryStore();
  const first = await open(store);
  const { id } = await first.queue("bob", { type: "document", media: { id: "m_1", sha256: "0".repeat(64), contentType: "a/b", size: 1, name: "a" } }, { mentions: ["bob"] });
  const next = await first.queue("bob", "next");
  await first.close();
  await open(store);
  await socket().welcome();
  const sends = socket().take("send").map((send) => [send.id, send.media, send.mentions]);
  assert.deepEqual(sends, [[id, ["m_1"], ["bob"]], [next.id, undefined, undefined]]);
});

test("the result of a rewritten message has the new text, also after a restart", async (t) => {
  const { open } = setUp(t);
  const store = memoryStore();
  let client = await open(store);
  await socket().welcome();
  await client.queue("bob", "darn");
  await turn();
  await socket().say({ sent: { id: socket().take("send")[0].id, order: 1, payload: btoa("****") } });
  await client.close();
  client = await open(store);
  const event = await new Promise<StoredEvent>((resolve) => client.receive(resolve));
  assert.deepEqual(event.type === "sent" && event.message.content, { type: "text", text: "****" });
  await client.close();
});

test("a close for a late hello keeps the token", async (t) => {
  const { open, pass } = setUp(t);
  t.mock.method(globalThis, "fetch", async () => Response.json({ token: "fresh", nodes: [] }));
  const client = await open();
  socket().close(4101, "no hello in time; the first frame must be hello");
  await turn();
  const code = client.state.error?.code;
  await pass(1000);
  await client.close();
  assert.deepEqual([code, FakeSocket.all.length], ["network", 2]);
});

const causes: Record<string, (client: Client, pass: (ms: number) => Promise<void>) => Promise<void> | void> = {
  "a lost connection": () => socket().close(1006),
  "an expired token": () => socket().close(4101),
  async goAway(_, pass) {
    await socket().say({ goAway: { reconnectAfterMs: 5000 } });
    socket().close(1012);
    await pass(5000);
  },
  async "the network's return"(client, pass) {
    await socket().say({ goAway: { reconnectAfterMs: 60_000 } });
    socket().close(1012);
    await pass(1000);
    client.wake();
  },
};
for (const [cause, strike] of Object.entries(causes)) {
  test(`clients redial at different times after ${cause}`, async (t) => {
    const { open, pass } = setUp(t);
    let roll = 0;
    t.mock.method(Math, "random", () => roll);
    t.mock.method(globalThis, "fetch", async () => Response.json({ token: "fresh", nodes: [] }));
    const waits = new Set<number>();
    for (roll of [0.1, 0.5, 0.9]) {
      const client = await open();
      await socket().welcome();
      const first = socket();
      await strike(client, pass);
      await turn();
      let waited = 0;
      for (; socket() === first; waited += 25) {
        assert.ok(waited < 1000, "the client does not redial");
        await pass(25);
      }
      waits.add(waited);
      await client.close();
    }
    assert.equal(waits.size, 3);
  });
}

test("a client that a node moves without a wait redials at once", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  await socket().welcome();
  const first = socket();
  await first.say({ goAway: { reconnectAfterMs: 1 } });
  first.close(1012);
  await turn();
  await pass(1);
  assert.ok(socket() !== first, "the client waits");
  await client.close();
});

test("an idle client pings ten times in five minutes, the first time before the server would", async (t) => {
  const { open, pass } = setUp(t);
  await open();
  await socket().welcome();
  const times: number[] = [];
  for (let second = 1; second <= 300; second++) {
    await pass(1000);
    if (socket().take("ping").length === 0) continue;
    times.push(second);
    await socket().say({ pong: {} });
  }
  assert.ok(times[0] <= 28, `the first ping came after ${times[0]} s`);
  assert.deepEqual([times.length, FakeSocket.all.length], [10, 1]);
});

test("a client that has never been welcomed leaves a node that refuses it", async (t) => {
  const { open, pass } = setUp(t);
  const client = await open();
  for (let refusals = 0; refusals < 2; refusals++) {
    socket().close(1006);
    await turn();
    await pass(2000);
  }
  assert.deepEqual(FakeSocket.all.map(({ url }) => new URL(url).port), ["1", "1", "2"]);
  await client.close();
});
