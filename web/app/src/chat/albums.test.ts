// An album is what was sent together. Its menu forwards and deletes all its photos, so it must take in no other.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Body, Message } from "../../../client/src/internal";
import { addBubble, type Row } from "./albums";

const media = { id: "m_1", sha256: "", contentType: "image/png", name: "", size: 1 };
const photo: Body = { type: "image", media };
const deleted: Body = { type: "deleted" };

/** A message whose sender chose Send at this time. */
function sentAt(ms: number, body: Body = photo, fields: Partial<Message> = {}): Message {
  const time = ms.toString(16).padStart(12, "0");
  const id = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-000000000000`;
  return { chat: "ann", id, from: "ann", order: 1, time: ms, position: "", revision: 1, body, ...fields };
}

function bubbleSizes(...messages: Message[]): number[] {
  const rows: Row[] = [];
  for (const message of messages) addBubble(rows, { message, first: false, tick: undefined });
  return rows.map((row) => ("message" in row ? (row.album?.length ?? 1) : 0));
}

await test("a photo with a caption does not take in those that are sent a second later", () => {
  const passport = sentAt(0, { type: "image", media: { ...media, caption: "my passport" } });
  assert.deepEqual(bubbleSizes(passport, sentAt(1000), sentAt(1001), sentAt(1001)), [1, 3]);
  assert.deepEqual(bubbleSizes(passport, sentAt(1), sentAt(2, photo, { from: "ben" })), [2, 1]);
});

await test("a slow upload does not split an album, and a wait for the connection does not join two", () => {
  assert.deepEqual(bubbleSizes(sentAt(0), sentAt(1, photo, { time: 600_000 })), [2]);
  assert.deepEqual(bubbleSizes(sentAt(0, photo, { time: 9000 }), sentAt(5000, photo, { time: 9001 })), [1, 1]);
});

await test("each forward is an album of its own, however soon the next one follows", () => {
  const forwarded = { ...photo, forwarded: true } as const;
  assert.deepEqual(bubbleSizes(sentAt(0, forwarded), sentAt(1, forwarded), sentAt(1000, forwarded), sentAt(1001), sentAt(1002, forwarded)), [2, 1, 1, 1]);
});

await test("the server's time stands in for an id that has none", () => {
  const random = (time: number) => sentAt(time, photo, { id: crypto.randomUUID() });
  assert.deepEqual(bubbleSizes(random(0), random(100), random(5000)), [2, 1]);
});

await test("a deleted album is one row, apart from the photos that are left and from an admin's removals", () => {
  assert.deepEqual(bubbleSizes(sentAt(0), sentAt(1, deleted), sentAt(2, deleted), sentAt(3, deleted, { removed: true }), sentAt(5000, deleted, { removed: true })), [1, 2, 1, 1]);
});
