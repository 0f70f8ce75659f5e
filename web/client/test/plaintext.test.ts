// A client without encryption writes no plaintext into a conversation that others encrypt, and asks the server seldom.

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { startNode, until, type TestNode } from "../../test/node.js";
import { openChats } from "../src/chats/index.js";
import { Client, newId, register, type ClientEvent, type ClientOptions } from "../src/index.js";

const password = "correct horse";
const refusal = { code: "failed_precondition", reason: "encrypted" };
let node: TestNode;
let users = 0;

before(async () => (node = await startNode({ args: ["--shards", "2", "--rate-login", "1000/1000"] })));
after(() => node.stop());

async function link(t: TestContext, user: string, options: Partial<ClientOptions> = {}): Promise<Client> {
  const client = await Client.open({ url: node.url, user, password, logger: false, ...options });
  t.after(() => client.close());
  await until("the connection", () => client.state.status === "online");
  return client;
}

async function signUp(t: TestContext): Promise<Client> {
  const user = `user${++users}`;
  await register({ url: node.url, user, password });
  return link(t, user);
}

/** Publishes an identity, as a client that encrypts does. */
async function publishKeys(client: Client): Promise<void> {
  await client.request("PUT", "/v1/prekeys", { suite: "test", identity: btoa("identity") });
}

function eventsOf(client: Client): ClientEvent[] {
  const events: ClientEvent[] = [];
  client.onAny((event) => events.push(event));
  client.receive(() => undefined);
  return events;
}

const textsIn = (events: ClientEvent[]): string[] => events.flatMap((e) => (e.type === "message" && e.message.content.type === "text" ? [e.message.content.text] : []));

test("a group takes plaintext in order until it is encrypted, and then only with allowPlaintext", async (t) => {
  const [ann, bob, eve] = [await signUp(t), await signUp(t), await signUp(t)];
  const events = eventsOf(ann);
  const { group } = await ann.groups.create({ name: "Plans", members: [bob.user] });
  const sendAll = (...texts: string[]) => texts.map((text) => bob.send(group, text));
  await Promise.all(sendAll("1"));
  await assert.rejects(eve.send(group, "no member"), { code: "permission_denied" });
  await ann.request("POST", `/v1/groups/${group}/members`, { users: [eve.user] });
  await Promise.all(sendAll("2", "3"));
  await eve.send(group, "4");

  await ann.request("PATCH", `/v1/groups/${group}`, { encrypted: true });
  await Promise.all(sendAll("secret", "secret too").map((sent) => assert.rejects(sent, refusal)));
  await bob.send(group, { type: "raw", kind: "ENCRYPTED", payload: Uint8Array.of(1) });
  await bob.send(group, "5", { allowPlaintext: true });
  await (await link(t, bob.user, { allowPlaintext: true })).send(group, "6");
  await until("the last message", () => textsIn(events).includes("6"));
  assert.deepEqual(textsIn(events), ["1", "2", "3", "4", "5", "6"]);
});

test("a direct chat is encrypted once both users have had keys, also for drafts, signals and a new device's chats", async (t) => {
  const [ann, bob, bot] = [await signUp(t), await signUp(t), await signUp(t)];
  const [hers, his] = [eventsOf(ann), eventsOf(bob)];
  await publishKeys(ann);
  const tablet = await link(t, bob.user);
  const deviceEvents = () => his.filter(({ type }) => type === "devices").length;
  await until("the tablet's event", () => deviceEvents() === 1);
  await bob.send(ann.user, "before the keys");
  await publishKeys(tablet);
  await until("the event of the first keys", () => deviceEvents() === 2);

  await assert.rejects(bob.send(ann.user, "secret"), refusal);
  await bob.send(bot.user, "a user without keys");
  const { group } = await ann.groups.create({ name: "All have keys", members: [bob.user] });
  await assert.rejects(bob.send(group, "secret"), refusal);
  bob.signal(ann.user, "secret");
  await until("the signal's refusal", () => his.find((e) => e.type === "error" && e.error.reason === "encrypted"));
  bob.draft(ann.user, newId(), "secret");
  await until("the typing", () => hers.find(({ type }) => type === "typing"));

  const chats = await openChats(await link(t, bob.user), { database: false });
  const timeline = chats.timeline(ann.user);
  await timeline.send("secret");
  const failed = await until("the failure", () => timeline.getSnapshot().messages.find(({ error }) => error));
  assert.equal(failed.error?.reason, "encrypted");
  await assert.rejects(timeline.send("secret"), refusal);

  const allowed = await openChats(await link(t, bob.user), { database: false, allowPlaintext: true });
  await allowed.timeline(ann.user).send("allowed");
  await until("the last message", () => textsIn(hers).includes("allowed"));
  assert.doesNotMatch(JSON.stringify(hers), /secret|"signal"/);
});

test("a send waits while the lookup fails, and later sends cost no request", async (t) => {
  const [ann, bob, eve] = [await signUp(t), await signUp(t), await signUp(t)];
  const events = eventsOf(ann);
  const { group } = await ann.groups.create({ name: "Plans", members: [bob.user] });
  const fetch = t.mock.method(globalThis, "fetch");
  fetch.mock.mockImplementationOnce(async () => new Response("", { status: 502 }));
  await Promise.all([ann.send(group, "first"), ann.send(group, "second")]).then(([a, b]) => assert.ok(a.order < b.order));
  assert.ok(events.some((e) => e.type === "delayed" && e.error.code === "unavailable"));

  fetch.mock.resetCalls();
  for (const to of [group, bob.user, eve.user, group]) await ann.send(to, "more");
  assert.equal(fetch.mock.callCount(), 0);
});
