import assert from "node:assert/strict";
import { test } from "node:test";
import { record } from "../../src/chats/rules/record.js";
import { replay } from "../../src/chats/rules/replay.js";
import { newChat, type Message } from "../../src/chats/rules/rows.js";
import { restoreUnread } from "../../src/chats/rules/unread.js";
import { from, History, marked, sealed, text } from "./testing.js";

test("an imported history is unread as far as the server says", () => {
  const from = (user: string, order: number) => ({ from: user, order, body: { type: "text", text: "hi" } }) as Message;
  const stored = [from("ann", 1), from("ann", 2), from("me", 3), from("ann", 4), from("ann", 7)];
  const unreadWith = (summary: Parameters<typeof restoreUnread>[1], seen = 0) => {
    const chat = { ...newChat("ann"), seen };
    restoreUnread(chat, summary, stored, "me");
    return [chat.unread, chat.received];
  };
  assert.deepEqual(unreadWith({ order: 7, unread: 3 }), [[2, 4, 7], 7]);
  assert.deepEqual(
    unreadWith({ order: 8, unread: 5, readUpTo: 2 }),
    [[4, 7], 7],
    "the history lacks some of those that the server counts",
  );
  assert.deepEqual(
    unreadWith({ order: 4, unread: 1, readUpTo: 2 }),
    [[4], 4],
    "a message has arrived since the answer",
  );
  assert.deepEqual(unreadWith({ order: 7, unread: 3 }, 7), [[], 0], "the user has read them here");
});

test("a replayed history is the same on another device, also when it comes twice", async () => {
  const [old, fresh] = [new History(), new History()];
  const events = [
    from("bob", 1, text("one")),
    from("me", 2, text("two"), "m1"),
    from("bob", 3, text("secret")),
    from("bob", 4, { type: "edit", text: "One" }, "m1"),
    from("me", 5, { type: "reaction", emoji: "👍" }, "m1"),
    from("bob", 6, { type: "delete" }, "m3"),
  ];
  await old.add(
    ...events.map((event) => marked(event, { protection: "encrypted" })),
    marked(from("bob", 7, text("seven")), { protection: "downgraded" }),
  );
  await old.add({ type: "readability", id: "m2", conversation: "g_1", users: ["bob"], readable: false });
  await fresh.add(marked(from("me", 2, sealed), { protection: "unreadable" }));
  const replayed = replay([...old.messages.values()], () => crypto.randomUUID()).map(
    (message) => ({ type: "message", message }) as const,
  );
  await record(fresh, [...replayed, ...replayed], "import");
  assert.deepEqual(fresh.messages, old.messages);
  assert.deepEqual((await fresh.chat("g_1")).unread, []);
});
