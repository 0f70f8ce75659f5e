import assert from "node:assert/strict";
import { test } from "node:test";
import type { Content, Message as Accepted, StoredEvent } from "../../src/index.js";
import { countReactions } from "../../src/chats/rules/amend.js";
import { textOf } from "../../src/chats/rules/kinds.js";
import { statusAudience } from "../../src/chats/rules/notices.js";
import { record } from "../../src/chats/rules/record.js";
import { replay } from "../../src/chats/rules/replay.js";
import { markSeen } from "../../src/chats/rules/unread.js";
import { from, having, History, marked, receipt, said, sealed, stamp, text } from "./testing.js";

test("only an encrypted message changes an encrypted one", async () => {
  const history = new History();
  await history.add(marked(from("bob", 1, text("pay 5")), { protection: "encrypted" }));
  const original = history.message("m1");
  const changes: Content[] = [{ type: "edit", text: "pay 500" }, { type: "reaction", emoji: "👍" }, { type: "delete" }];
  for (const protection of ["downgraded", "unverified", undefined] as const) {
    await history.add(...changes.map((change, i) => marked(from("bob", 2 + i, change, "m1"), { protection })));
    if (protection) await history.add(marked(from("bob", 5, { type: "timer", seconds: 1 }), { protection }));
    assert.deepEqual(
      [...history.messages.values()],
      [protection === "downgraded" ? original : { ...original, changeRefused: true }],
    );
  }
  assert.deepEqual((await history.chat("g_1")).timers, []);
  await history.add(marked(from("bob", 6, { type: "edit", text: "pay 6" }, "m1"), { protection: "encrypted" }));
  assert.equal(textOf(history.message("m1").body), "pay 6");
});

test("a placeholder gives way to its own message, in its place", async () => {
  const history = new History();
  const unreadable = (order: number) => marked(from("bob", order, sealed), { protection: "unreadable" });
  await history.add(unreadable(1), unreadable(2), marked(from("bob", 3, text("third")), { protection: "encrypted" }));
  await history.add(
    marked(from("eve", 1, text("forged")), { protection: "encrypted" }),
    marked(from("bob", 1, text("forged")), { protection: "downgraded" }),
  );
  assert.equal(history.message("m1").protection, "unreadable");

  const late = { protection: "encrypted", replaces: true } as const;
  await history.add(
    marked(from("bob", 8, text("first")), { ...late, id: "m1" }),
    marked(from("bob", 9, { type: "reaction", emoji: "👍" }, "m3"), { ...late, id: "m2" }),
    unreadable(1),
  );
  assert.deepEqual(
    history.shown().map((id) => textOf(history.message(id).body)),
    ["first", "third"],
  );
  assert.deepEqual(countReactions(history.message("m3")), [{ emoji: "👍", users: ["bob"] }]);
  await record(history, [unreadable(4), from("bob", 5, { ...sealed, kind: "CONTROL" })], "import");
  assert.deepEqual(history.shown(), ["m1", "m3"]);
});

test("a trust notice is shown once, and starts no chat", async () => {
  const history = new History();
  const event: StoredEvent = { type: "trust", change: "unapprovedDevice", user: "bob", device: 2 };
  await history.add(event, event, { ...event, user: "me" }, { ...event, change: "approved" });
  assert.deepEqual(
    [...history.messages.values()].map(({ chat, body }) => [chat, body]),
    [["bob", { type: "trust", change: "unapprovedDevice" }]],
  );
  assert.equal((await history.chat("bob")).hidden, true);
});

test("the message that replaces a placeholder is unread, unless another device has read it", async () => {
  const history = new History();
  await history.add(
    ...[1, 2].map((order) => marked(from("bob", order, sealed), { protection: "unreadable" })),
    receipt("me", 0, 1),
  );
  const chat = await history.chat("g_1");
  assert.equal(chat.encrypted, undefined, "anyone can send what does not decrypt");
  markSeen(chat, 2);
  await history.add(
    ...[1, 2].map((order) => marked(from("bob", order, text("x")), { protection: "encrypted", replaces: true })),
  );
  assert.deepEqual([chat.unread, chat.seen], [[2], 1]);
});

test("an announcement corrects the warning about its reader, unless that reader had left", async () => {
  const history = new History();
  const readers = (source: "unannounced" | "announced", ...users: string[]): StoredEvent => ({
    type: "readers",
    group: "g_1",
    users,
    source,
    by: "ann",
  });
  const shown = () =>
    [...history.messages.values()].flatMap(({ body }) =>
      body.type === "readers" ? [`${body.source} ${body.users.join()}`] : [],
    );
  await history.add(
    readers("unannounced", "bob", "eve"),
    readers("unannounced", "bob", "eve"),
    readers("announced", "bob"),
  );
  assert.deepEqual(shown(), ["announced bob", "unannounced eve"]);
  await history.add(
    {
      type: "group",
      group: "g_1",
      channel: false,
      order: 1,
      by: "",
      change: { type: "removed", users: ["eve"] },
      ...stamp(1),
    },
    readers("announced", "eve"),
  );
  assert.deepEqual(shown(), ["announced bob", "unannounced eve", "announced eve"]);
  await history.add({ type: "readers", users: ["eve"], source: "unannounced" });
  assert.equal((await history.chat(statusAudience)).hidden, true);
  assert.deepEqual(
    replay([...history.messages.values()], () => ""),
    [],
  );
});

await test("only an admin's encrypted deletion removes another's encrypted message", async () => {
  const history = new History();
  const deletion = (fields: Partial<Accepted>) => having(fields, from("bob", 2, { type: "delete" }, "m1"));
  await history.add(
    having({ protection: "encrypted" }, said(1)),
    deletion({ protection: "encrypted" }),
    deletion({ protection: "downgraded", removedBy: "bob" }),
    deletion({ removedBy: "bob" }),
  );
  assert.equal(history.message("m1").body.type, "text");
  assert.ok(history.message("m1").removalRefused);
  await history.add(deletion({ protection: "encrypted", removedBy: "bob" }));
  assert.deepEqual([history.message("m1").body.type, history.message("m1").removed], ["deleted", true]);
});

await test("a change under an unverified key is ignored, and the message says so", async () => {
  const history = new History();
  await history.add(having({ protection: "encrypted" }, said(1)));
  await history.add(
    having({ protection: "unverified" }, from(history.message("m1").from, 2, { type: "delete" }, "m1")),
  );
  assert.deepEqual([history.message("m1").body.type, history.message("m1").changeRefused], ["text", true]);
});

await test("a repaired message gets the edit that came first, and a repaired timer the messages that came first", async () => {
  const history = new History();
  const [lost, repaired] = [
    from("ann", 2, { type: "raw", kind: "ENCRYPTED", payload: new Uint8Array() }).message,
    from("ann", 2, text("at noon")).message,
  ];
  const edit = from("ann", 3, { type: "edit", text: "at nine" }, "m2").message;
  const arrivals: Accepted[] = [
    { ...lost, protection: "unreadable" },
    { ...edit, protection: "encrypted" },
    { ...repaired, protection: "encrypted", replaces: true },
  ];
  await history.add(...arrivals.map((message) => ({ type: "message", message }) as const));
  assert.deepEqual([textOf(history.message("m2").body), history.message("m2").earlyEdit], ["at nine", undefined]);
  await history.add(from("ann", 1, { type: "timer", seconds: 60 }));
  assert.equal(history.message("m2").expiresAt, 62_000);
});

await test("the warning about a member who has left stays, in the past tense", async () => {
  const history = new History();
  await history.add({ type: "readers", group: "g_1", users: ["eve"], source: "unannounced" });
  await history.add({
    type: "group",
    group: "g_1",
    by: "eve",
    order: 1,
    ...stamp(1),
    change: { type: "removed", users: ["eve"] },
  });
  const warnings = [...history.messages.values()].filter(({ body }) => body.type === "readers");
  assert.deepEqual(
    warnings.map(({ body }) => body),
    [{ type: "readers", source: "unannounced", users: ["eve"], left: true }],
  );
});

test("a control message that the device cannot read has no row, and is not unread", async () => {
  const history = new History();
  const control = { ...sealed, kind: "CONTROL" } as const;
  await history.add(said(1), from("me", 2, control), from("ann", 3, control), from("me", 1, control, undefined, "me"));
  assert.deepEqual((await history.chat("g_1")).unread, [1]);

  await history.add(
    marked(from("ann", 4, sealed), { protection: "unreadable" }),
    marked(from("ann", 5, control), { id: "m4", protection: "encrypted", replaces: true }),
  );
  assert.deepEqual(history.shown(), ["m1"]);
});
