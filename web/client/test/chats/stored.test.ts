import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { countReactions } from "../../src/chats/rules/amend.js";
import { textOf } from "../../src/chats/rules/kinds.js";
import { hasMark } from "../../src/chats/rules/marks.js";
import { replay } from "../../src/chats/rules/replay.js";
import { lostChanges, nobody } from "../../src/chats/rules/reports.js";
import { noteOrder } from "../../src/chats/rules/undone.js";
import { dueFiles } from "../../src/chats/rules/unfetched.js";
import { endAbsence } from "../../src/chats/rules/unsent.js";
import {
  readChat,
  readMessage,
  storedChat,
  storedMessage,
  type StoredChat,
  type StoredMessage,
} from "../../src/chats/storage/format.js";
import { from, History, receipt, report, text } from "./testing.js";

type Rows = { chats: StoredChat[]; messages: StoredMessage[] };

function readFixture<T>(name: string): T {
  return JSON.parse(readFileSync(new URL(`testdata/${name}.json`, import.meta.url), "utf8")) as T;
}

await test("rows are written as they were read, so that an older release can still open them", () => {
  for (const name of ["725681e", "0ab14f5", "reports", "expired", "absence"]) {
    const { chats, messages } = readFixture<Rows>(name);
    chats.push({ ...(chats[0] ?? assert.fail()), timerOwed: "", last: messages[1] });
    const written = [chats.map(readChat).map(storedChat), messages.map(readMessage).map(storedMessage)];
    assert.deepEqual(JSON.parse(JSON.stringify(written)), JSON.parse(JSON.stringify([chats, messages])), name);
  }
});

await test("a failure that was stored only as a sentence keeps it", () => {
  const [row = assert.fail()] = readFixture<Rows>("725681e").messages;
  const message = readMessage({ ...row, state: "failed", error: "Not a member." });
  assert.deepEqual([message.problem?.message, storedMessage(message).error], ["Not a member.", "Not a member."]);
});

await test("a stored request keeps its files out until it is accepted", async () => {
  const history = new History();
  history.chats.set("g_1", readChat(readFixture("request")));
  assert.deepEqual(dueFiles([...history.chats.values()]), []);
  await history.add(receipt("me", 0, 3));
  assert.deepEqual(dueFiles([...history.chats.values()]), [{ chat: "g_1", id: "m3", time: 3000, size: 10 }]);
  assert.equal(hasMark(await history.chat("g_1"), "request"), false);
});

async function openFixture(name: string): Promise<History> {
  const rows = readFixture<Rows>(name);
  const history = new History();
  for (const chat of rows.chats) history.chats.set(chat.id, readChat(chat));
  for (const message of rows.messages) await history.put(readMessage(message));
  return history;
}

// Each fixture has the rows that `record` of that commit made. Never write one again.
for (const [commit, marked] of [
  ["725681e", false],
  ["0ab14f5", true],
] as const) {
  await test(`the history of ${commit} opens, and takes new messages`, async () => {
    const history = await openFixture(commit);
    await history.add(from("ann", 5, text("brief")), from("ann", 7, text("new")));

    const chat = await history.chat("g_1");
    assert.deepEqual(history.shown(), ["m1", "m4", "m5", "m6", "m7"]);
    assert.deepEqual(chat.unread, [5, 7]);
    assert.deepEqual([history.message("m5").expiresAt, history.message("m7").expiresAt], [65_000, 67_000]);
    const contents = replay([history.message("m1")], () => "id").map(({ content }) => content);
    assert.deepEqual(contents, [text("edited"), { type: "edit", text: "edited" }, { type: "reaction", emoji: "+" }]);
    assert.deepEqual([hasMark(chat, "pin"), hasMark(chat, "star:m1")], [marked, marked]);
    assert.ok(!(await history.chat("bob")).stranger);
  });
}

await test("a stored report of a change opens, and can be taken back", async () => {
  const history = await openFixture("reports");
  const chat = await history.chat("g_1");
  const counts = () => [lostChanges(chat, history.message("m1"), "me").length, chat.openReports?.length];
  assert.deepEqual(counts(), [1, 1]);
  await history.add(report("m2", true));
  assert.deepEqual(counts(), [0, 0]);
});

await test("stored reports of an expired message and change name nobody, and end when the user acts or a repair arrives", async () => {
  const history = await openFixture("expired");
  const chat = await history.chat("g_1");
  const expired = () => chat.openReports?.filter(({ user }) => user === nobody).map(({ id }) => id);
  assert.deepEqual(expired(), ["m2", "m3"]);
  await history.add(report("m3", true));
  assert.deepEqual(expired(), ["m2"]);
  await history.add(from("me", 4, { type: "delete" }, "m2"));
  assert.deepEqual(chat.openReports, []);
});

await test("a stored chat knows its newest orders, and forgets the ticks of one that is given again", async () => {
  const history = await openFixture("newest");
  const chat = await history.chat("ben");
  await noteOrder(history, chat, "me", { order: 4, clock: "000000000bb80000" });
  await noteOrder(history, chat, "ben", { order: 2, clock: "000000000bb80000" });
  assert.deepEqual([chat.delivered, chat.read, chat.seen], [3, 3, 1]);
});

await test("a stored wait for a logged-out user opens, and another reset refuses what it holds", async () => {
  const history = await openFixture("absence");
  const chat = await history.chat("ben");
  await endAbsence(history, chat, "333");
  assert.equal(history.message("held", "ben").state, "failed");
  assert.deepEqual(
    chat.refusedChanges?.map(({ content }) => content),
    [
      { type: "edit", text: "at nine" },
      { type: "reaction", emoji: "👍" },
    ],
  );
});

await test("a stored reaction is removed by its id, and a stored placeholder gets its early edit", async () => {
  const history = await openFixture("absence");
  assert.equal(countReactions(history.message("m1", "ben")).length, 1);
  await history.add({
    type: "message",
    message: { ...from("ben", 3, { type: "delete" }, "m2", "ben").message, removedBy: "*" },
  });
  assert.deepEqual(countReactions(history.message("m1", "ben")), []);

  await history.add({
    type: "message",
    message: { ...from("ann", 2, text("original")).message, protection: "encrypted", replaces: true },
  });
  assert.equal(textOf(history.message("m2").body), "edited early");
});
