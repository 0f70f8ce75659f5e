// Devices must agree on their marks, however their messages are delayed or repeated.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../src/index.js";
import {
  changeMark,
  encodeMarks,
  hasMark,
  markEntries,
  marksId,
  noteShared,
  recordMarks,
  tickEntries,
  type Entry,
} from "../../src/chats/rules/marks.js";
import { record } from "../../src/chats/rules/record.js";
import { type Records, newChat, type Chat } from "../../src/chats/rules/rows.js";

const only = (chat: Chat) =>
  ({ me: "me", chat: () => Promise.resolve(chat), get: () => Promise.resolve(undefined) }) as unknown as Records;

async function tell(chat: Chat, entries: Entry[]): Promise<void> {
  for (const { text } of encodeMarks(entries)) await recordMarks(only(chat), text);
}

test("the later change wins, even on a slow clock", async () => {
  const [a, b] = [newChat("bob"), newChat("bob")];
  changeMark(a, "pin", true, 500);
  for (let i = 0; i < 250; i++) changeMark(a, `star:${i}`, true, 500);
  changeMark(b, "star:7", false, 600);
  const early = markEntries(a, false);
  await tell(b, early);
  changeMark(b, "pin", false, 100);
  await tell(b, early);
  await tell(a, markEntries(b, false));
  assert.deepEqual(a.marks, b.marks);
  assert.deepEqual([hasMark(a, "pin"), a.starred?.length, b.starred?.length], [false, 249, 249]);
});

test("a change during a send is sent too, and an answer asks nothing", async () => {
  const [a, b] = [newChat("me"), newChat("me")];
  changeMark(a, "pin", true, 500);
  changeMark(a, "ask:2", true, 500);
  const sent = markEntries(a, false);
  changeMark(a, "pin", false, 500);
  await noteShared(only(a), sent);
  assert.deepEqual(a.unshared, ["pin"]);
  await tell(b, sent);
  assert.ok(b.marksAsked);
  assert.deepEqual(
    markEntries(b, true).map(([, name]) => name),
    ["pin"],
  );
});

test("ticks keep their gaps beside a newer receipt", async () => {
  const old = { ...newChat("bob"), delivered: 5, read: 4, undelivered: [{ first: 2, last: 3 }] };
  const fresh = { ...newChat("bob"), delivered: 6 };
  await tell(fresh, [...tickEntries(old), ...tickEntries(old)]);
  assert.deepEqual(fresh, { ...old, delivered: 6 });
});

test("only well-formed marks of the user's approved devices count", async () => {
  const pins = async (change: Partial<Message>, text = '[null,["bob","pin",3]]') => {
    const chat = newChat("bob");
    const message: Message = {
      id: "1",
      conversation: "me",
      from: { user: "me", device: 2 },
      order: 1,
      time: 1,
      clock: "",
      replyTo: marksId,
      content: { type: "edit", text },
      protection: "encrypted",
      ...change,
    };
    await record(only(chat), [{ type: "message", message }], "live");
    return hasMark(chat, "pin");
  };
  assert.ok(await pins({}));
  for (const change of [
    { protection: "unverified" },
    { protection: "downgraded" },
    { conversation: "bob", from: { user: "bob", device: 1 } },
  ] as const)
    assert.ok(!(await pins(change)));
  for (const text of ["{", "{}", '[["bob","pin","3"]]']) assert.ok(!(await pins({}, text)));
});
