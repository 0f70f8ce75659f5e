// Polls and votes are free text from other users, so only the exact form counts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { choicesIn, mayLackVotes, mostOptions, pollOf, pollText } from "../../src/chats/rules/polls.js";

const poll = {
  question: "Where to?",
  options: Array.from({ length: mostOptions }, (_, i) => `${i}. May`),
  multiple: true,
};
const read = (text: string, editOrder?: number) => pollOf({ body: { type: "text", text }, editOrder });

test("a poll hides nothing of its text, and ends with an edit", () => {
  const text = pollText(poll);
  assert.deepEqual(read(text), poll);
  assert.equal(read(text, 2), undefined);
  for (const other of [`${text}\nmore`, text.replace("1.", "3."), "📊 Sales", pollText({ ...poll, options: ["a"] })])
    assert.equal(read(other), undefined);
});

test("a user has one vote for an option", () => {
  assert.deepEqual(
    ["2,2,12,13,0", "1️⃣2️⃣", "👍"].map((vote) => choicesIn(poll, vote)),
    [[2, 12], [1, 2], []],
  );
  assert.deepEqual(choicesIn({ ...poll, multiple: false }, "3,1"), [3]);
});

test("only a large poll from the server's history, or one from before an absence, may lack votes", () => {
  const position = "0000000000020000";
  const votes = (length: number) => Array.from({ length }, (_, order) => ({ user: `u${order}`, emoji: "1", order }));
  assert.deepEqual(
    [
      mayLackVotes({ position, fetched: true, reactions: votes(128) }),
      mayLackVotes({ position, fetched: true, reactions: votes(127) }),
      mayLackVotes({ position, reactions: votes(300) }),
      mayLackVotes({ position }, 3),
      mayLackVotes({ position }, 1),
    ],
    [true, false, false, true, false],
  );
});
