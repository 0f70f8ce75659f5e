// A new device shows the server's list first, and asks about each chat afterwards.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/node.js";
import type { GroupTimer, InboxItem } from "../../src/index.js";
import { FakeClient, settled } from "./fake-client.js";
import { from, having, stamp, text } from "./testing.js";

/** Each chat has two unread messages, with the orders 5 and 7. */
const entriesOf = (user: string) => [5, 7].map((order) => from(user, order, text("hello"), undefined, user));

async function newDevice(t: TestContext, count: number, timers: GroupTimer[] = []) {
  const client = new FakeClient();
  t.after(() => client.close());
  client.server.inbox = Array.from({ length: count }, (_, i): InboxItem => {
    const conversation = `user${i}`;
    const last = entriesOf(conversation)[1]?.message;
    return { conversation, time: 7000, order: 7, unread: 2, muted: false, accepted: true, last };
  });

  // The answers about timers wait until the test gives them.
  const asked: { id: string; answer: () => void }[] = [];
  const wait = (id: string) => new Promise((resolve) => asked.push({ id, answer: () => resolve({ timers }) }));
  Object.assign(client.conversations, { timers: wait });
  Object.assign(client.history, { page: async (id: string) => ({ events: entriesOf(id) }) });
  Object.assign(client.recovery, { adoptTimer: async () => undefined });
  async function answerNext(): Promise<string> {
    const { id, answer } = asked.shift() ?? assert.fail("nothing was asked");
    answer();
    await settled();
    return id;
  }

  const chats = await client.open();
  await client.setState({ synced: true });
  const unread = () => chats.list.getSnapshot().map((chat) => (chat.request ? "request" : chat.unread));
  return { client, chats, asked, answerNext, unread };
}

test("500 chats have their counts before any answer about one chat, and markRead works meanwhile", async (t) => {
  const { client, chats, answerNext, unread } = await newDevice(t, 500);
  assert.deepEqual(unread(), Array<number>(500).fill(2));

  await chats.timeline("user400").markRead();
  await settled();
  assert.equal(client.server.read, 7);
  assert.deepEqual([await answerNext(), await answerNext()], ["user0", "user400"]);
  assert.deepEqual(unread().sort(), [0, ...Array<number>(499).fill(2)]);
});

test("the estimated orders give way to the real ones, and each chat is asked about once", async (t) => {
  const { client, asked, answerNext, unread } = await newDevice(t, 1);
  await answerNext();
  assert.deepEqual([unread(), asked], [[2], []]);
  await client.deliver(from("user0", 8, { type: "delete" }, "m5", "user0"));
  assert.deepEqual(unread(), [1]);
});

for (const encrypted of [false, true]) {
  test(`a last message disappears, if its chat ${encrypted ? "becomes encrypted meanwhile" : "stays plain"}`, async (t) => {
    const { client, chats, asked, answerNext } = await newDevice(t, 1, [{ seconds: 60, clock: stamp(1).clock }]);
    const { message } = from("user0", 8, text("sealed"), undefined, "user0");
    if (encrypted) await client.deliver({ type: "message", message: { ...message, protection: "encrypted" } });
    const timeline = chats.timeline("user0");
    const isShown = () => timeline.getSnapshot().messages.some(({ id }) => id === "m7");
    await settled();
    assert.ok(isShown());

    client.server.time = 70_000;
    while (asked.length > 0) await answerNext();
    await until("the message to disappear", () => !isShown(), 10_000);
  });
}

test("without history, the logs of several groups are fetched at once", async (t) => {
  const client = new FakeClient();
  t.after(() => client.close());
  const settings = { name: "", description: "", icon: "", whoMaySend: "EVERYONE", whoMayAdd: "EVERYONE" } as const;
  const group = { ...settings, type: "GROUP", memberCount: 2, order: 2, role: "MEMBER" } as const;
  client.server.groups = Array.from({ length: 20 }, (_, i) => ({ ...group, group: `g_${i}` }));
  const answers: (() => void)[] = [];
  const history = () => new Promise((resolve) => answers.push(() => resolve({ events: [], end: true })));
  Object.assign(client.groups, { history });

  await client.open();
  await client.setState({ synced: true, history: false });
  const rounds: number[] = [];
  while (answers.length > 0) {
    rounds.push(answers.length);
    for (const answer of answers.splice(0)) answer();
    await settled();
  }
  assert.deepEqual(rounds, [8, 8, 4]);
});

// Bob's timer got a wrong date, and he has since turned it off. The server's list of timers lacks that date.
for (const source of ["the list of chats", "a page", "a group's log"] as const) {
  for (const [date, seconds] of [
    ["is still ahead", Math.floor(Date.now() / 1000) + 365 * 86_400],
    ["has passed", 10_000],
  ] as const) {
    test(`a replaced timer whose date ${date} does not return through ${source}`, async (t) => {
      const client = new FakeClient();
      t.after(() => client.close());
      const id = source === "a group's log" ? "g_1" : "bob";
      const timer = (order: number, seconds: number) => from("bob", order, { type: "timer", seconds }, undefined, id);
      const [older, on, off] = [timer(1, 0), having(stamp(seconds), timer(2, 60)), timer(4, 0)];
      const timers = [
        { seconds: 60, clock: stamp(3).clock },
        { seconds: 0, clock: stamp(4).clock },
      ];
      Object.assign(client.conversations, { timers: async () => ({ timers }) });
      Object.assign(client.recovery, { adoptTimer: async () => undefined });
      client.server.entries = source === "a group's log" ? [older, on, off] : [older, off, on];
      if (source === "a group's log") {
        const settings = {
          name: "",
          description: "",
          icon: "",
          whoMaySend: "EVERYONE",
          whoMayAdd: "EVERYONE",
        } as const;
        client.server.groups = [
          { ...settings, group: id, type: "GROUP", memberCount: 2, order: 4, role: "MEMBER", timers },
        ];
      } else {
        const { message: last } = source === "a page" ? off : on;
        client.server.inbox = [
          { conversation: id, time: 4000, order: 4, unread: 0, muted: false, accepted: true, last },
        ];
      }

      const chats = await client.open();
      await client.setState({ synced: true, history: source !== "a group's log" });
      const timeline = chats.timeline(id);
      t.after(timeline.subscribe(() => undefined));
      await settled();
      await client.deliver(having(stamp(seconds + 1), from("bob", 5, text("stays"), undefined, id)));
      const shown = timeline.getSnapshot().messages.map((message) => message.id);
      assert.ok(shown.includes("m1") && shown.includes("m4") && shown.includes("m5"), shown.join());
      assert.equal(chats.list.getSnapshot()[0]?.timerSeconds, 0);
    });
  }
}
