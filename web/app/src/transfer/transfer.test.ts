import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { newChat, type Chat, type Message } from "../../../client/src/internal";
import { Tally } from "./leftovers";
import { afterPart, placeOf, stillDue, type Receiving, type Sending } from "./parts";

// A transfer that an earlier release has stored must keep its meaning.
const stored = JSON.parse(readFileSync(new URL("testdata/transfers.json", import.meta.url), "utf8")) as { sending: Sending; receiving: Receiving };

function message(time: number, fields: Partial<Message> = {}): Message {
  return { chat: "ann", id: `id${time}`, from: "ann", order: time, time, position: String(time), body: { type: "text", text: "" }, revision: 1, ...fields };
}

await test("a stored transfer names its messages and files as a new one does", () => {
  assert.deepEqual(stored.sending.ends, [placeOf("messages", message(1)), placeOf("messages", message(3)), placeOf("files", message(3))]);
  assert.deepEqual(stored.sending.missed, [placeOf("files", message(2))]);
});

await test("a repeated part does no harm, and nothing is confirmed beyond a missing or damaged one", () => {
  const receive = (numbers: number[], damaged?: number) => {
    const state = { ...stored.receiving };
    for (const number of numbers) {
      const part = { transfer: 5, number, stage: "messages", done: number - 1, count: 1, total: 3, last: number === 3 } as const;
      Object.assign(state, afterPart(state, part, number !== damaged));
    }
    return [state.whole, state.incomplete];
  };
  assert.deepEqual(receive([1, 2, 2, 3]), [3, false]);
  assert.deepEqual(receive([1, 3]), [1, true]);
  assert.deepEqual(receive([1, 2, 3], 2), [1, true]);
});

await test("a transfer that ends among the messages also lacks all files", () => {
  const part = { transfer: 5, number: 1, stage: "messages", done: 0, count: 30, total: 34, files: 29, last: false } as const;
  const due = stillDue({ ...stored.receiving, ...afterPart(stored.receiving, part, true) });
  assert.deepEqual(due.map(({ kind, count }) => [kind, count]), [["messages", 4], ["files", 29]]);
});

await test("what never moves is counted, and its first chats are named", () => {
  const tally = new Tally(() => true);
  for (const chat of "aabcdef") tally.addMessage(message(1, { chat, expiresAt: 9 }), undefined, false);
  tally.addMessage(message(2, { chat: "g_1" }), { group: { type: "CHANNEL" } } as Chat, false);
  tally.addMessage(message(3), undefined, false);
  tally.addChat({ ...newChat("ann"), calls: [{ id: "1", time: 1, video: false, outgoing: true, result: "answered" }] });
  const found = tally.leftovers.map(({ kind, count, examples, more }) => [kind, count, examples.map(({ chat }) => chat).join(""), more]);
  assert.deepEqual(found, [["disappearing", 7, "abcde", true], ["posts", 1, "g_1", undefined], ["calls", 1, "ann", undefined]]);
});
