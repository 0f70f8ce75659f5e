// The model of a chat, for the groups that a backend makes for its orders.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test, type TestContext } from "node:test";
import { createApiKey, startNode, until } from "../../test/node.js";
import { openChats, type Timeline } from "../src/chats/index.js";
import { Client, memoryStore } from "../src/index.js";
import { ServerClient } from "../src/server/index.js";

async function startShop(...args: string[]) {
  const node = await startNode({ args: ["--shards", "2", ...args] });
  return { node, server: new ServerClient({ url: node.url, key: await createApiKey(node) }) };
}

type Shop = Awaited<ReturnType<typeof startShop>>;
let plain: Shop;
let keeping: Shop;

before(async () => ([plain, keeping] = [await startShop(), await startShop("--history", "24h")]));
after(() => Promise.all([plain.node.stop(), keeping.node.stop()]));

let orders = 0;

/** Makes a group of two new users, which the customer owns. */
async function placeOrder({ server }: Shop) {
  const [customer, courier] = [`customer${++orders}`, `courier${orders}`];
  for (const user of [customer, courier]) await server.putUser(user, { name: `Name of ${user}` });
  const settings = { owner: customer, members: [courier], data: { status: "placed" } };
  const { group } = await server.putGroupKey(`order-${orders}`, settings);
  const say = (content: string) => server.send({ from: customer, to: { group }, content });
  return { customer, courier, group, say };
}

async function logIn(t: TestContext, { node, server }: Shop, user: string, store = memoryStore()) {
  const client = await Client.open({ url: node.url, store, logger: false, credentials: () => server.linkDevice(user) });
  t.after(() => client.close());
  const chats = await openChats(client, { onError: assert.ifError });
  const firstList = chats.list.getSnapshot();
  await until("the list", () => !chats.list.loading && client.state.synced);
  return { ...chats, client, store, firstList, first: () => chats.list.getSnapshot()[0] };
}

const textsOf = (timeline: Timeline) => timeline.getSnapshot().messages.flatMap(({ text }) => text || []);
const unreadOnServer = async (client: Client) => (await client.conversations.list())[0]?.unread;

test("an order's group is no request, and a change of its data leaves the preview", async (t) => {
  const { courier, group, say } = await placeOrder(keeping);
  await say("ring twice");
  const phone = await logIn(t, keeping, courier);
  assert.deepEqual([phone.firstList.loading, phone.list.getSnapshot().loading], [true, false]);
  assert.deepEqual([phone.first()?.request, phone.list.unreadTotal], [false, 1]);
  await phone.timeline(group).markRead();
  assert.equal(phone.list.getSnapshot().unreadTotal, 0);

  await keeping.server.patchGroup(group, { data: { status: "on its way" } });
  await until("the new data", () => phone.first()?.group?.data?.["status"] === "on its way");
  assert.equal(phone.first()?.last?.text, "ring twice");
});

test("a repeated call for a group key says why a user is missing, and adds nobody", async () => {
  const { server } = plain;
  const { customer, courier, group } = await placeOrder(plain);
  await server.removeMember(group, courier);
  const again = await server.putGroupKey(`order-${orders}`, { owner: customer, members: [courier, "nobody"] });
  assert.deepEqual([again.memberCount, again.notAdded], [1, [{ user: courier }, { user: "nobody", code: "not_found" }]]);
});

test("an empty list stops loading", async (t) => {
  await plain.server.putUser("newcomer");
  const { firstList, list } = await logIn(t, plain, "newcomer");
  assert.deepEqual([firstList, firstList.loading, list.getSnapshot(), list.loading], [[], true, [], false]);
});

test("a courier who is removed while offline has the last data", async (t) => {
  const { courier, group } = await placeOrder(plain);
  const phone = await logIn(t, plain, courier);
  await phone.client.close();
  await plain.server.patchGroup(group, { data: { status: "delivered" } });
  await plain.server.removeMember(group, courier);

  const back = await logIn(t, plain, courier, phone.store);
  await until("the removal", () => !back.first());
  const summary = back.summary(group).getSnapshot();
  assert.deepEqual([summary?.cannotSend?.reason, summary?.group?.data], ["left", { status: "delivered" }]);
});

test("reassigning keeps the preview, and takes the order off the old courier's list", async (t) => {
  const { customer, courier, group, say } = await placeOrder(keeping);
  const [owner, phone] = [await logIn(t, keeping, customer), await logIn(t, keeping, courier)];
  const seen = owner.timeline(group);
  await say("hi");
  await until("the message", () => phone.list.unreadTotal === 1);
  await keeping.server.removeMember(group, courier);
  await until("the removal", () => !phone.first() && seen.getSnapshot().messages.length === 3);
  assert.deepEqual([phone.summary(group).getSnapshot()?.unread, owner.first()?.last?.text], [0, "hi"]);
  await assert.rejects(phone.timeline(group).send("late"), { code: "failed_precondition" });

  await keeping.server.addMembers(group, { users: [courier] });
  await until("the return", () => phone.first()?.canSend && seen.getSnapshot().messages.length === 4);
  assert.equal(owner.first()?.last?.text, "hi");

  // A person's removal leaves the chat in the list.
  await say("bye");
  await until("the next message", () => phone.list.unreadTotal === 1);
  await owner.client.groups.remove(group, courier);
  await until("the owner's removal", () => phone.first()?.cannotSend?.reason === "left");
  assert.deepEqual([phone.list.unreadTotal, phone.first()?.last?.content.type], [0, "event"]);
});

test("a bot drops a message at once if its group has ended, unless the handler has failed by itself", async (t) => {
  const { node, server } = keeping;
  await server.putUser("bot");
  const ends: Record<string, (group: string) => Promise<unknown>> = {
    closed: (group) => server.closeGroup(group),
    deleted: (group) => server.deleteGroup(group),
    removed: (group) => server.removeMember(group, "bot"),
    broken: (group) => server.closeGroup(group),
  };
  const attempts: string[] = [];
  const lines: string[] = [];
  const note = (line: string) => void lines.push(line);
  let bot: Client | undefined;
  const options = { url: node.url, logger: { warn: note, error: note }, credentials: () => server.linkDevice("bot") };
  const running = Client.run(options, async (message, client) => {
    const { text = "", conversation } = message;
    bot = client;
    attempts.push(text);
    await ends[text]?.(conversation);
    if (text === "broken") throw new Error("the database is down");
    if (text === "deleted") await client.groups.get(conversation);
    await message.reply("too late");
  });
  t.after(() => bot?.close().then(() => running));
  for (const text of Object.keys(ends)) {
    const { group, say } = await placeOrder(keeping);
    await server.addMembers(group, { users: ["bot"] });
    await say(text);
  }
  const count = (part: string) => lines.filter((line) => line.includes(part)).length;
  await until("the outcomes", () => count("is dropped") >= 3 && count("will be retried") > 0);
  assert.deepEqual([count("is dropped"), attempts.filter((text) => text !== "broken").length], [3, 3]);
});

test("without history, a new device shows and clears a group's unread count", async (t) => {
  const { courier, group, say } = await placeOrder(plain);
  const phone = await logIn(t, plain, courier);
  await say("read");
  await until("the first message", () => phone.list.unreadTotal === 1);
  await phone.timeline(group).markRead();
  await say("unread");
  const { order } = await say("unread too");
  await until("the acks", async () => (await plain.server.groupReceipts(group, { order })).delivered.length > 0);

  const tablet = await logIn(t, plain, courier);
  assert.equal(tablet.list.unreadTotal, 2);
  await tablet.timeline(group).markRead();
  await until("the end of the count", async () => (await unreadOnServer(tablet.client)) === 0 && !phone.first()?.unread);
});

test("a group that the backend has deleted leaves the list, and one that its owner has deleted stays", async (t) => {
  const { customer, courier, group, say } = await placeOrder(keeping);
  const [owner, phone] = [await logIn(t, keeping, customer), await logIn(t, keeping, courier)];
  await say("cancel it");
  await until("the message", () => phone.list.unreadTotal === 1);
  await keeping.server.deleteGroup(group);
  await until("an empty list", () => !phone.first());
  assert.equal(phone.summary(group).getSnapshot()?.unread, 0);

  await owner.client.groups.delete((await owner.client.groups.create({ members: [courier] })).group);
  await until("the other group", () => phone.first()?.cannotSend?.reason === "left");
});

test("a closed group leaves the list, and a new device reads it with its timer", async (t) => {
  const { customer, courier, group, say } = await placeOrder(keeping);
  const phone = await logIn(t, keeping, courier);
  await say("stays");
  await keeping.server.send({ from: customer, to: { group }, content: { type: "timer", seconds: 3600 } });
  await say("the door code");
  await until("the messages", () => phone.list.unreadTotal === 2);
  await keeping.server.closeGroup(group);
  await until("an empty list", () => !phone.first());

  const tablet = await logIn(t, keeping, courier);
  tablet.list.subscribe(() => assert.deepEqual(tablet.list.getSnapshot(), []));
  for (const device of [phone, tablet]) {
    const timeline = device.timeline(group);
    await until("the history", () => !timeline.getSnapshot().loading);
    assert.deepEqual(textsOf(timeline), ["stays", "the door code"]);
    assert.deepEqual(timeline.getSnapshot().messages.at(-1)?.content, { type: "event", change: { type: "deleted", closed: true } });
    const { cannotSend, timerSeconds, unread } = device.summary(group).getSnapshot() ?? {};
    assert.deepEqual([cannotSend?.reason, timerSeconds, unread, device.first()], ["closed", 3600, 0, undefined]);
  }

  await assert.rejects(phone.timeline(group).send("too late"), { reason: "group_closed" });
  await assert.rejects(phone.timeline(group).sendFile(new Blob(["late"]), { type: "document" }), { reason: "group_closed" });

  // A message that was written before the device knew must not fail unseen.
  await phone.client.send(group, "too late").catch(() => undefined);
  const late = await until("the refusal", () => phone.first()?.last?.error && phone.first()?.last);
  assert.equal(late.error?.reason, "group_closed");
  await phone.timeline(group).delete(late.id);
  assert.equal(phone.first(), undefined);
});

test("an erased user is told so, and other devices drop the name and the messages", async (t) => {
  const { customer, courier, group, say } = await placeOrder(keeping);
  const [erased, away] = [await logIn(t, keeping, customer), await logIn(t, keeping, customer)];
  const phone = await logIn(t, keeping, courier);
  await away.client.close();
  await say("my address");
  await keeping.server.closeGroup(group);
  const [timeline, profile] = [phone.timeline(group), phone.profile(customer)];
  await until("the name", () => textsOf(timeline).length === 1 && profile.getSnapshot().name !== customer);

  await keeping.server.deleteUser(customer, { purge: true });
  await until("the erasure", () => textsOf(timeline).length === 0 && profile.getSnapshot().name === customer);
  assert.equal(phone.first(), undefined);
  const back = await Client.open({ url: keeping.node.url, store: away.store, logger: false });
  for (const client of [erased.client, back]) {
    const { reason, message } = await until("the end", () => client.state.status === "closed" ? client.state.error : undefined);
    assert.deepEqual([reason, message], ["device_unlinked", "the account is deleted"]);
  }
});

test("with the guide's rules, a courier adds nobody, and cannot reach the customer after the delivery", async (t) => {
  const guide = await readFile(new URL("../../../docs/developers/orders.md", import.meta.url), "utf8");
  const shop = await startShop("--history", "24h", "--users-cannot", /--users-cannot (\S+)/.exec(guide)?.[1] ?? "");
  const { server } = shop;
  const { customer, courier, group, say } = await placeOrder(shop);
  const phone = await logIn(t, shop, courier);
  t.after(() => shop.node.stop());
  await server.putUser("stranger");
  await assert.rejects(phone.client.groups.add(group, "stranger"), { code: "permission_denied" });
  await assert.rejects(phone.client.groups.invite(group), { code: "permission_denied" });

  await say("my address");
  await server.closeGroup(group);
  const [timeline, profile] = [phone.timeline(group), phone.profile(customer)];
  await until("the name", () => textsOf(timeline).length === 1 && profile.getSnapshot().name !== customer);
  await assert.rejects(phone.client.send(customer, "hello again"), { reason: "start_chats" });

  await server.deleteUser(customer, { purge: true });
  await until("the erasure", () => textsOf(timeline).length === 0 && profile.getSnapshot().name === customer);
  await until("the list of readers", async () => (await server.getGroup(group)).memberCount === 1);
  await server.removeMember(group, courier);
  await assert.rejects(phone.client.groups.get(group), { code: "permission_denied" });
});
