// What the model cannot do, it says: by a rejection, or to onError.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { openChats } from "../../src/chats/index.js";
import { problem, type Problem } from "../../src/errors.js";
import { newId } from "../../src/ids.js";
import type { RookeryError } from "../../src/index.js";
import { FakeClient, settled } from "./fake-client.js";

const edit = {
  conversation: "bob",
  id: "e1",
  replyTo: "m1",
  content: { type: "edit", text: "new" },
  queuedAt: 1,
} as const;

async function open(t: TestContext) {
  const bob = { number: "1", back: false };
  const encryption = { enabled: true, safety: async () => bob, hasReader: async () => bob.back };
  const client = Object.assign(new FakeClient(), { encryption });
  t.after(() => client.close());
  const errors: RookeryError[] = [];
  const chats = await openChats(client as never, { onError: (error) => errors.push(error as RookeryError) });
  return { client, bob, errors, timeline: chats.timeline("bob") };
}

test("onError gets a change that the server refuses", async (t) => {
  const { client, errors } = await open(t);
  await client.deliver({ type: "failed", message: edit, error: problem("permission_denied", "no") });
  assert.deepEqual(
    errors.map(({ code, cause }) => [code, cause]),
    [["permission_denied", edit]],
  );
});

test("onError gets a change that has waited through a reset, once", async (t) => {
  const { client, bob, errors, timeline } = await open(t);
  const error = problem("failed_precondition", "logged out", { reason: "no_readable_device" });
  await client.deliver({ type: "failed", message: edit, error });
  assert.equal(errors.length, 0);

  Object.assign(bob, { number: "2", back: true });
  await client.setState({});
  await timeline.send("hello");
  assert.deepEqual(
    errors.map(({ reason }) => reason),
    ["reset_while_waiting"],
  );
});

test("a key that changes just after the refusal gets nothing that has waited", async (t) => {
  const { client, bob, errors, timeline } = await open(t);
  await timeline.send("secret");
  const error = problem("failed_precondition", "logged out", { reason: "no_readable_device", safetyNumber: "1" });
  Object.assign(bob, { number: "2", back: true });
  const refused = [...client.outbox, edit].map((message) => ({ type: "failed", message, error }) as const);
  await client.deliver(...refused);
  await client.setState({});

  assert.deepEqual(client.outbox, []);
  const reasons = [timeline.getSnapshot().messages[0].error?.reason, ...errors.map(({ reason }) => reason)];
  assert.deepEqual(reasons, ["reset_while_waiting", "reset_while_waiting"]);
});

test("what has waited is bound to its safety number, until the user sends it again", async (t) => {
  const { client, bob, errors, timeline } = await open(t);
  const loggedOut = (safetyNumber: string) =>
    problem("failed_precondition", "logged out", { reason: "no_readable_device", safetyNumber });
  const refuseAll = (error: Problem) =>
    client.deliver(...client.outbox.map((message) => ({ type: "failed", message, error }) as const));
  const numbers = () => client.outbox.map(({ safetyNumber }) => safetyNumber);
  await client.deliver({ type: "failed", message: edit, error: loggedOut("1") });
  const id = await timeline.send("secret");
  bob.back = true;
  await client.setState({});
  assert.deepEqual(numbers(), ["1", "1"]);

  bob.number = "2";
  await refuseAll(loggedOut("2"));
  await client.setState({});
  assert.deepEqual(numbers(), ["1", "1"], "a second wait does not bind them to its number");

  await refuseAll(problem("failed_precondition", "changed", { reason: "reset_while_waiting" }));
  const reasons = [timeline.getSnapshot().messages[0].error?.reason, ...errors.map(({ reason }) => reason)];
  assert.deepEqual(reasons, ["reset_while_waiting", "reset_while_waiting"]);
  await timeline.retry(id);
  assert.deepEqual(numbers(), [undefined]);
});

test("what is written in one millisecond leaves in order after each refusal, and only once all are held", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e9 });
  const { client, bob, timeline } = await open(t);
  const error = problem("failed_precondition", "logged out", { reason: "no_readable_device" });
  const ids: string[] = [];
  for (let i = 0; i < 8; i++) ids.push(await timeline.send(String(i)));
  const inOrder = ids.map((id, i) => [id, ids[i - 1]]);
  const outbox = () => client.outbox.map(({ id, after }) => [id, after]);
  assert.deepEqual(outbox(), inOrder);

  bob.back = true;
  for (const message of [...client.outbox]) {
    await client.deliver({ type: "failed", message, error });
    await client.setState({});
    if (message.id !== ids.at(-1)) assert.deepEqual(outbox(), inOrder.slice(ids.indexOf(message.id) + 1));
  }
  assert.deepEqual(outbox(), inOrder);
});

test("a change that is refused again stays ahead of a later one", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e9 });
  const { client, bob } = await open(t);
  const error = problem("failed_precondition", "logged out", { reason: "no_readable_device" });
  const first = newId();
  t.mock.timers.tick(1000);
  const second = newId();
  await client.deliver({ type: "failed", message: { ...edit, id: second, queuedAt: Date.now() }, error });
  await client.deliver({ type: "failed", message: { ...edit, id: first, queuedAt: Date.now() + 1000 }, error });

  bob.back = true;
  await client.setState({});
  assert.deepEqual(
    client.outbox.map(({ id }) => id),
    [first, second],
  );
});

test("a wrong argument is named", async (t) => {
  const { client, timeline } = await open(t);
  const id = await timeline.send("hello");
  const missing = undefined as never;
  const refusal = (message: RegExp) => ({ code: "invalid_argument", message });
  await assert.rejects(timeline.edit(id, missing), refusal(/^text:/));
  await assert.rejects(timeline.react(id, missing), refusal(/^emoji:/));
  await assert.rejects(timeline.delete(missing), refusal(/^id:/));
  await assert.rejects(timeline.send(missing), refusal(/^content:/));
  await assert.rejects(timeline.send({ type: "text", text: missing }), refusal(/^text:/));
  assert.throws(() => timeline.subscribe(missing), refusal(/^listener:/));
  await assert.rejects(openChats(missing), refusal(/^client:/));
  await assert.rejects(openChats(Promise.resolve(client) as never), refusal(/await/));
});

test("the refusal to edit a waiting message says why", async (t) => {
  const { timeline } = await open(t);
  await assert.rejects(timeline.edit(await timeline.send("hello"), "hi"), /still waiting/);
});

test("two retries at once send the message once", async (t) => {
  const { client, timeline } = await open(t);
  const id = await timeline.send("hello");
  await settled();
  const message = client.outbox[0] ?? assert.fail("nothing was queued");
  await client.deliver({ type: "failed", message, error: problem("permission_denied", "no") });

  await Promise.all([timeline.retry(id), timeline.retry(id)]);
  assert.equal(client.outbox.length, 1);
  assert.deepEqual(
    timeline.getSnapshot().messages.map(({ text, tick }) => [text, tick]),
    [["hello", "waiting"]],
  );
});

test("a wait ends once the user has had only a device without keys for half a minute", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e9 });
  const { client, bob, errors, timeline } = await open(t);
  const error = problem("failed_precondition", "logged out", { reason: "no_readable_device" });
  await client.deliver({ type: "failed", message: edit, error });
  await timeline.send("hello");

  async function stateAfter(seconds: number, keyless: boolean) {
    t.mock.timers.tick(seconds * 1000);
    Object.assign(bob, { keyless });
    await client.setState({});
    const [{ tick, error }] = timeline.getSnapshot().messages;
    return error?.reason ?? tick;
  }
  assert.equal(await stateAfter(60, true), "waiting");
  assert.equal(await stateAfter(60, false), "waiting"); // the device has keys, and waits for the recovery key
  assert.equal(await stateAfter(60, true), "waiting");
  assert.equal(await stateAfter(30, true), "recipient_cannot_decrypt");
  assert.deepEqual([errors.map(({ reason }) => reason), client.outbox], [["recipient_cannot_decrypt"], []]);
});
