import assert from "node:assert/strict";
import { test } from "node:test";
import type { Content, GroupChange } from "../../src/index.js";
import { textOf } from "../../src/chats/rules/kinds.js";
import { record } from "../../src/chats/rules/record.js";
import { replay } from "../../src/chats/rules/replay.js";
import { type Chat } from "../../src/chats/rules/rows.js";
import { tickOf } from "../../src/chats/rules/ticks.js";
import { adoptUnread } from "../../src/chats/rules/unread.js";
import { waitingMessage } from "../../src/chats/rules/unsent.js";
import { from, having, History, said, stamp, text } from "./testing.js";

await test("a message that a page has brought first is shown once, keeps its edit, and is unread once", async () => {
  const history = new History();
  const chat = await history.page([
    said(1),
    from("ann", 9, { type: "delete" }, "m2"),
    said(3),
    from("me", 4, text("mine")),
    said(5),
    from("ann", 8, { type: "edit", text: "new" }, "m5"),
    said(6),
  ]);
  adoptUnread(chat, { order: 5, unread: 2 }, [...history.messages.values()], "me");
  await history.add(said(5), said(6));
  assert.deepEqual(history.shown(), ["m1", "m2", "m3", "m4", "m5", "m6"]);
  assert.deepEqual(
    [history.message("m2").body.type, textOf(history.message("m5").body), chat.unread],
    ["deleted", "new", [3, 5, 6]],
  );
  assert.equal(tickOf(history.message("m2"), chat), "sent");
});

await test("the gap after a jump closes, also across an empty page", async () => {
  const history = new History();
  const cursors = (chat: Chat) => chat.spans?.map(({ before, after }) => [before, after]);
  await history.page([said(8), said(9)], { before: "b8" });
  await history.page([said(2), said(3)], { before: "b2", after: "a3" });
  assert.deepEqual(cursors(await history.page([], { before: "b6", after: "a7" }, [1, "before"])), [
    ["b2", "a3"],
    ["b6", undefined],
  ]);
  assert.deepEqual(cursors(await history.page([said(4), said(8)], { before: "b4", after: "a8" }, [0, "after"])), [
    ["b2", undefined],
  ]);
  assert.deepEqual(cursors(await history.page([said(1)], { after: "a1" }, [0, "before"])), [[undefined, undefined]]);
});

await test("what was cleared or deleted, or has disappeared, does not come back in a page", async () => {
  const history = new History();
  Object.assign(await history.chat("g_1"), { clearedAt: stamp(1).clock, forgotten: ["m2", "m3"] });
  const chat = await history.page(
    [
      said(1),
      said(2),
      from("ann", 9, { type: "delete" }, "m3"),
      said(4),
      from("ann", 5, { type: "timer", seconds: 1 }),
      said(6),
    ],
    { before: "b1" },
  );
  assert.deepEqual([history.shown(), chat.spans?.[0]?.before], [["m4", "m5"], undefined]);
});

await test("a group's past is fetched anew after joining again or when it opens, and disappears by the timer of its time", async () => {
  const history = new History();
  const settings = { name: "", description: "", icon: "", whoMaySend: "EVERYONE", whoMayAdd: "EVERYONE" } as const;
  const keepsSpans = async (order: number, change: GroupChange) => {
    const chat = await history.page([said(5)]);
    await history.add({ type: "group", group: "g_1", channel: false, by: "ann", order, change, ...stamp(order) });
    return chat.spans !== undefined;
  };
  assert.equal(await keepsSpans(7, { type: "updated", settings }), true);
  assert.equal(await keepsSpans(9, { type: "updated", settings: { ...settings, pastVisible: true } }), false);
  assert.equal(await keepsSpans(10, { type: "updated", settings: { ...settings, pastVisible: true } }), true);
  assert.equal(await keepsSpans(8, { type: "added", members: [{ user: "me", role: "MEMBER" }] }), false);

  ((await history.chat("g_1")).group ?? assert.fail()).timers = [{ seconds: 60, clock: stamp(2).clock }];
  await history.page([said(1), said(3)]);
  assert.deepEqual([history.message("m1").expiresAt, history.message("m3").expiresAt], [undefined, 63_000]);
});

await test("in an encrypted chat a page changes nothing, and takes no message's place", async () => {
  const history = new History();
  await history.add(said(1), having({ protection: "encrypted" }, said(2)));
  await history.put(
    waitingMessage(history, { conversation: "g_1", id: "m3", content: text("waits"), queuedAt: 0 }) ?? assert.fail(),
  );
  const before = structuredClone(history.messages);
  const changes: Content[] = [
    { type: "edit", text: "forged" },
    { type: "reaction", emoji: "👍" },
    { type: "delete" },
    { type: "timer", seconds: 1 },
  ];
  const amendments = ["m1", "m2", "m4"].flatMap((id) =>
    changes.map((change) => having({ removedBy: "ann" }, from("ann", 9, change, id))),
  );
  const chat = await history.page([from("ann", 2, text("forged")), from("me", 3, text("forged")), ...amendments]);
  assert.deepEqual([history.messages, chat.timers], [before, []]);

  await history.page([from("bob", 4, text("forged"))]);
  assert.equal(history.message("m4").protection, "downgraded");
  assert.deepEqual(
    replay([history.message("m4")], () => "id"),
    [],
  );
  await history.add(having({ protection: "encrypted" }, said(4)));
  assert.deepEqual([history.message("m4").from, history.message("m4").body], ["ann", text("4")]);
});

await test("stored ciphertext makes no rows, and its notice ends when the messages come", async () => {
  const history = new History();
  const chat = await history.page([1, 2, 3].map((order) => having({ protection: "unreadable" }, said(order))));
  assert.deepEqual([history.shown(), chat.sealed?.at(-1)?.id], [[], "m3"]);
  await record(
    history,
    [1, 2, 3].map((order) => having({ protection: "encrypted" }, said(order))),
    "import",
  );
  assert.deepEqual(chat.sealed, []);
});
