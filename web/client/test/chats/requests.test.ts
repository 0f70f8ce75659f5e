import assert from "node:assert/strict";
import { test } from "node:test";
import type { Content, Media, StoredEvent } from "../../src/index.js";
import { changeMark, markEntries, recordMarks } from "../../src/chats/rules/marks.js";
import { dueFiles } from "../../src/chats/rules/unfetched.js";
import { from, History, receipt, stamp, text } from "./testing.js";

function addition(by: string, order: number): StoredEvent {
  return {
    type: "group",
    group: "g_1",
    channel: false,
    order,
    by,
    change: { type: "added", members: [{ user: "me", role: "MEMBER" }] },
    ...stamp(order),
  };
}

await test("a group is a request only if a stranger has added the user", async () => {
  for (const [by, request] of [
    ["eve", true],
    ["ann", false],
    ["me", false],
    ["", false],
  ] as const) {
    const history = new History();
    await history.add(from("me", 1, text("hello"), undefined, "ann"), addition(by, 2));
    assert.equal((await history.chat("g_1")).stranger, request, `added by "${by}"`);
  }
});

await test("a group's request reaches a new device, and no late device undoes its acceptance", async () => {
  const share = async (source: History, target: History) =>
    recordMarks(target, JSON.stringify(markEntries(await source.chat("g_1"), true)));
  const acceptances = [
    (history: History) => history.add(receipt("me", 0, 3)),
    (history: History) => history.add(from("me", 4, text("hi"))),
    async (history: History) => changeMark(await history.chat("g_1"), "request", false, 5000),
  ];
  for (const accept of acceptances) {
    const [first, linked, late] = [new History(), new History(), new History()];
    const requests = () =>
      Promise.all([first, linked, late].map(async (history) => (await history.chat("g_1")).stranger));
    await first.add(addition("eve", 2));
    await share(first, linked);
    assert.deepEqual(await requests(), [true, true, false]);

    await accept(first);
    for (const other of [linked, late]) await share(first, other);
    await late.add(addition("eve", 2));
    assert.deepEqual(await requests(), [false, false, false]);
  }
});

await test("small and recent files are fetched first, and large ones and a stranger's not at all", async () => {
  const history = new History();
  const file = (size: number): Content => ({ type: "document", media: { size } as Media });
  const due = () => dueFiles([...history.chats.values()]).map(({ id }) => id);
  const batch = [10, 2 << 20, 20, 16 << 20, (16 << 20) + 1].map((size, i) => from("ann", i + 1, file(size)));
  await history.add(...batch, ...batch, from("eve", 6, file(10), undefined, "eve"));
  assert.deepEqual(due(), ["m3", "m1", "m4", "m2"]);

  await history.add(from("me", 1, text("hello"), undefined, "eve"));
  assert.equal(due()[0], "m6");
});
