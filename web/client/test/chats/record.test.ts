import assert from "node:assert/strict";
import { test } from "node:test";
import type { GroupChange, Media } from "../../src/index.js";
import { countReactions } from "../../src/chats/rules/amend.js";
import { textOf } from "../../src/chats/rules/kinds.js";
import { record } from "../../src/chats/rules/record.js";
import { from, History, receipt, stamp, text } from "./testing.js";

await test("a batch that is repeated after a crash changes nothing", async () => {
  const history = new History();
  const batch = [
    from("ann", 1, text("a")),
    from("ann", 2, { type: "edit", text: "b" }, "m1"),
    from("bob", 3, { type: "timer", seconds: 5 }),
  ];
  assert.equal((await history.add(...batch)).length, 1);
  const before = structuredClone([history.chats, history.messages]);
  assert.deepEqual(await history.add(...batch), []);
  assert.deepEqual([history.chats, history.messages], before);
});

await test("another user cannot replace a message by using its id", async () => {
  const history = new History();
  const copy = from("bob", 2, text("forged"));
  await history.add(from("ann", 1, text("real")), { ...copy, message: { ...copy.message, id: "m1" } });
  assert.equal(textOf(history.message("m1").body), "real");
});

await test("only the sender edits or deletes, and only within the conversation", async () => {
  const history = new History();
  await history.add(
    from("ann", 1, text("original")),
    from("bob", 2, { type: "edit", text: "forged" }, "m1"),
    from("bob", 3, { type: "delete" }, "m1"),
    from("ann", 4, { type: "delete" }, "m1", "ann"),
    from("ann", 5, { type: "edit", text: "no target" }, "unknown"),
  );
  assert.deepEqual(history.shown(), ["m1"]);
  assert.deepEqual(history.message("m1").body, text("original"));
});

await test("the edit with the highest order counts, for a text or a caption", async () => {
  const history = new History();
  const media: Media = { id: "m_1", sha256: "", contentType: "image/png", size: 1, name: "a.png", caption: "old" };
  await history.add(from("ann", 1, text("old")), from("ann", 2, { type: "image", media }));
  for (const id of ["m1", "m2"]) {
    await history.add(
      from("ann", 9, { type: "edit", text: "newest" }, id),
      from("ann", 8, { type: "edit", text: "older" }, id),
    );
    assert.equal(textOf(history.message(id).body), "newest");
  }
  assert.equal(history.message("m2").body.type, "image");
});

await test("a deletion is final, and takes the reactions and the file with it", async () => {
  const history = new History();
  const original = from("ann", 1, text("secret"));
  await history.add(
    original,
    from("bob", 2, { type: "reaction", emoji: "👍" }, "m1"),
    from("ann", 3, { type: "delete" }, "m1"),
  );
  await history.add(
    original,
    from("ann", 4, { type: "edit", text: "back" }, "m1"),
    from("bob", 5, { type: "reaction", emoji: "👍" }, "m1"),
  );
  assert.deepEqual(history.message("m1").body, { type: "deleted" });
  assert.deepEqual(countReactions(history.message("m1")), []);
  assert.deepEqual(history.released, ["m1"]);
});

await test("the server removes a direct chat's reaction by its id, unless it was replaced", async () => {
  const history = new History();
  const remove = (order: number, id: string) => {
    const { message } = from("ann", order, { type: "delete" }, id, "ann");
    return history.add({ type: "message", message: { ...message, removedBy: "*" } });
  };
  const react = (order: number, emoji: string) => from("ann", order, { type: "reaction", emoji }, "m1", "ann");
  await history.add(from("me", 1, text("hi"), undefined, "ann"), react(2, "😮"), react(3, "👎"));
  await remove(4, "m2");
  assert.deepEqual(countReactions(history.message("m1", "ann")), [{ emoji: "👎", users: ["ann"] }]);
  await remove(5, "m3");
  assert.deepEqual(countReactions(history.message("m1", "ann")), []);
  assert.deepEqual(history.message("m1", "ann").body, text("hi"));
});

await test("each user has one reaction, and a removed one does not return", async () => {
  const history = new History();
  const react = (user: string, order: number, emoji: string) => from(user, order, { type: "reaction", emoji }, "m1");
  await history.add(
    from("ann", 1, text("hi")),
    react("ann", 2, "😮"),
    react("bob", 3, "😢"),
    react("bob", 4, "👍"),
    react("__proto__", 5, "👍"),
  );
  await history.add(react("cat", 7, ""), react("cat", 6, "🙏"));
  assert.deepEqual(countReactions(history.message("m1")), [
    { emoji: "👍", users: ["bob", "__proto__"] },
    { emoji: "😮", users: ["ann"] },
  ]);
});

await test("only others' new messages are unread, until any device has read them", async () => {
  const history = new History();
  await record(history, [from("ann", 1, text("from the group's history"))], "import");
  await history.add(
    from("ann", 2, text("a")),
    from("me", 3, text("b")),
    from("ann", 4, text("c")),
    from("ann", 5, { type: "reaction", emoji: "👍" }, "m3"),
  );
  const chat = await history.chat("g_1");
  assert.deepEqual([chat.unread, chat.received], [[2, 4], 5]);
  await history.add(receipt("me", 0, 2));
  assert.deepEqual([chat.unread, chat.read], [[4], 0]);
  await history.add(receipt("me", 0, 6), from("ann", 6, text("read elsewhere first")));
  assert.deepEqual(chat.unread, []);
});

await test("group events track the user's membership", async () => {
  const history = new History();
  const left = async (order: number, change: GroupChange) => {
    await history.add({ type: "group", group: "g_1", channel: false, order, by: "ann", change, ...stamp(order) });
    return (await history.chat("g_1")).left === true;
  };
  assert.equal(await left(1, { type: "removed", users: ["bob"] }), false);
  assert.equal(await left(2, { type: "removed", users: ["me"] }), true);
  assert.equal(await left(3, { type: "added", members: [{ user: "me", role: "MEMBER" }] }), false);
  assert.equal(await left(4, { type: "deleted" }), true);
});

await test("an edit can add a mention in a group", async () => {
  for (const [chat, mentions] of [
    ["g_1", ["carla"]],
    ["ann", undefined],
  ] as const) {
    const history = new History();
    await history.add(
      from("ann", 1, text("hey"), undefined, chat),
      from("ann", 2, { type: "edit", text: "hey @carla" }, "m1", chat),
    );
    assert.deepEqual(history.message("m1", chat).mentions, mentions);
  }
});
