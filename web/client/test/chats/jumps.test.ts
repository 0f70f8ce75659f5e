// A screen opens a chat at a search result or a quote's original, and pages from there to both sides.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { appSetup, partsOf, type AppOptions, type AppTimeline } from "../../src/chats/app.js";
import { openChats, type Timeline } from "../../src/chats/index.js";
import { memoryStorage } from "../../src/chats/storage/memory.js";
import type { Client, PageOptions } from "../../src/index.js";
import { FakeClient, settled } from "./fake-client.js";
import { said } from "./testing.js";

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => said(first + i));

/** The first and the last message, with marks for more on each side. It checks that none is missing between them. */
function extent(timeline: Timeline): string {
  const { messages, hasOlder, hasNewer } = timeline.getSnapshot();
  const [first, last] = [Number(messages[0]?.text), Number(messages.at(-1)?.text)];
  assert.equal(messages.length, last - first + 1);
  return `${hasOlder ? "<" : ""}${first}-${last}${hasNewer ? ">" : ""}`;
}

function newClient(t: TestContext, history: boolean): FakeClient {
  const client = new FakeClient();
  client.state.history = history;
  t.after(() => client.close());
  return client;
}

test("a timeline jumps to a stored message, grows to both sides, and shows new messages once it has the end", async (t) => {
  const client = newClient(t, false);
  const chats = await client.open();
  await client.deliver(...range(1, 600));
  const timeline = chats.timeline("g_1");

  await timeline.jumpTo("m300");
  assert.equal(extent(timeline), "<220-459>");
  await client.deliver(said(601));
  await timeline.loadOlder();
  assert.equal(extent(timeline), "<140-459>");
  await timeline.loadNewer();
  assert.equal(extent(timeline), "<140-539>");
  await timeline.loadNewer();
  await client.deliver(...range(602, 700));
  assert.equal(extent(timeline), "<140-700");

  await assert.rejects(timeline.jumpTo("unknown"), { code: "not_found" });
  assert.equal(extent(timeline), "<140-700");

  await Promise.all([timeline.jumpTo("m1"), timeline.jumpToEnd()]);
  assert.equal(extent(timeline), "<620-700");

  await timeline.jumpTo("m1");
  assert.equal(extent(timeline), "1-240>");
  const id = await timeline.send("hello");
  assert.equal(timeline.getSnapshot().messages.at(-1)?.id, id);
});

test("a timeline jumps to a message that only the server has, and pages to the end without a gap", async (t) => {
  const client = newClient(t, true);
  const total = 1000;
  const page = async (_chat: string, { before, after, around }: PageOptions) => {
    const middle = around && Number(around.slice(1)) - 50;
    const first = Math.max(1, middle || (after ? Number(after) + 1 : Number(before ?? total + 1) - 100));
    const last = Math.min(total, before ? Number(before) - 1 : first + 99);
    const cursors = { before: first > 1 ? String(first) : undefined, after: last < total ? String(last) : undefined };
    return { events: range(first, last), ...cursors };
  };
  Object.assign(client.history, { page });
  const timeline = (await client.open()).timeline("g_1");
  await settled();
  assert.equal(extent(timeline), "<901-1000");

  await timeline.jumpTo("m200");
  assert.equal(extent(timeline), "<120-359>");
  while (timeline.getSnapshot().hasNewer) await timeline.loadNewer().then(() => extent(timeline));
  assert.equal(extent(timeline), "<120-1000");
});

test("the web app's timeline is bounded, follows the end while it is pinned, and has the stored rows", async (t) => {
  const client = newClient(t, false);
  const options: AppOptions = {
    [appSetup]: {
      storage: memoryStorage(),
      notes: { get: () => undefined, set: () => undefined },
      erase: async () => undefined,
      prepare: async () => undefined,
      onStored: () => undefined,
      mayShareMarks: () => false,
      addContact: async () => undefined,
    },
  };
  const chats = await openChats(client as unknown as Client, options);
  const timeline = chats.timeline("g_1") as AppTimeline;
  await client.deliver(...range(1, 400));
  assert.equal(extent(timeline), "<320-400");
  assert.equal(timeline.getSnapshot().messages[0]?.row.order, 320);

  partsOf.get(chats)?.pin("g_1", false);
  await client.deliver(...range(401, 700));
  assert.equal(extent(timeline), "<320-559>");
  await timeline.loadOlder();
  assert.equal(extent(timeline), "<240-479>");
  await timeline.loadNewer();
  assert.equal(extent(timeline), "<320-559>");
});
