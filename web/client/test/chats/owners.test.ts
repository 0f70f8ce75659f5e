// A deleted name can be registered again. Its next owner must not continue the former owner's chat.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Content } from "../../src/index.js";
import { FakeClient } from "./fake-client.js";
import { from, having, text } from "./testing.js";

function byDevice(device: number, order: number, content: Content = text("hi")) {
  return having({ from: { user: "ann", device } }, from("ann", order, content, undefined, "ann"));
}

/** The user has answered Ann's device 1. The server lists her as accepted, as it does by name. */
async function chatWithAnn(t: TestContext, firstDevice?: number) {
  const client = new FakeClient();
  t.after(() => client.close());
  const chats = await client.open();
  await client.deliver(byDevice(1, 1), from("me", 2, text("hello"), undefined, "ann"));
  Object.assign(client.contacts, { list: async () => ["ann"] });
  client.account.profile = async () => ({ firstDevice });
  const timeline = chats.timeline("ann");
  const shown = async () => {
    await timeline.loadOlder();
    const ids = timeline.getSnapshot().messages.map(({ id }) => id);
    return { ids, request: chats.list.getSnapshot()[0]?.request, read: client.server.read };
  };
  return { client, chats, timeline, shown };
}

test("the next owner's messages are a request, below a notice", async (t) => {
  const { client, timeline, shown } = await chatWithAnn(t, 3);
  await client.deliver(byDevice(2, 3), byDevice(3, 4, { type: "timer", seconds: 30 }), byDevice(3, 5));
  await timeline.markRead();
  await client.setState({ synced: true, history: false });
  const ids = ["m1", "m2", "m3", "owner:3", "m4", "m5"];
  assert.deepEqual(await shown(), { ids, request: true, read: 0 });

  await timeline.accept();
  await client.deliver(byDevice(4, 6));
  assert.deepEqual(await shown(), { ids: [...ids, "m6"], request: false, read: 5 });

  // The next owner's timer ends nothing of the former owner's chat.
  client.server.time = 3_600_000;
  await client.setState({});
  assert.deepEqual((await shown()).ids, ids.slice(0, -1));
});

for (const accepts of [false, true]) {
  test(`the next owner's timer ${accepts ? "applies after accepting" : "spares an answer"}`, async (t) => {
    const { client, chats, timeline } = await chatWithAnn(t, 3);
    await client.deliver(byDevice(3, 4, { type: "timer", seconds: 30 }), byDevice(3, 5));
    await timeline.markRead();
    assert.equal(chats.list.getSnapshot()[0]?.timerSeconds, 0);

    if (accepts) await timeline.accept();
    await Promise.all([timeline.send("who"), timeline.send("are you")]);
    const sent = client.outbox.map(({ content }) => (content.type === "timer" ? content.seconds : content.type));
    assert.deepEqual(sent, accepts ? ["text", "text"] : [0, "text", "text"]);
    if (accepts) assert.equal(chats.list.getSnapshot()[0]?.timerSeconds, 30);
  });
}

test("a friend's new device is no stranger", async (t) => {
  const { client, timeline, shown } = await chatWithAnn(t);
  await client.deliver(byDevice(2, 3));
  await timeline.markRead();
  assert.deepEqual(await shown(), { ids: ["m1", "m2", "m3"], request: false, read: 3 });
});
