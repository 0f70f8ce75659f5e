import assert from "node:assert/strict";
import { test } from "node:test";
import { amend } from "../../src/chats/rules/amend.js";
import { type Body, type Message } from "../../src/chats/rules/rows.js";

const message = (body: Body): Message => ({
  chat: "bob",
  id: "1",
  from: "bob",
  order: 1,
  time: 1,
  position: "1",
  revision: 0,
  body,
});

await test("an edit replaces a custom message whole, and a later text does not bring its data back", () => {
  const offer = message({ type: "text", text: "20 euros", custom: { type: "offer", data: { price: 20 } } });
  const withdrawal = { type: "edit", text: "withdrawn", custom: { type: "closed" } } as const;
  const withdrawn = amend(offer, "bob", 2, withdrawal);
  assert.deepEqual(amend(withdrawn, "bob", 3, { type: "edit", text: "sold" }).body, {
    type: "text",
    text: "sold",
    custom: { type: "closed" },
  });
  assert.equal(amend(offer, "eve", 2, withdrawal), offer);
  assert.deepEqual(amend(message({ type: "text", text: "hi" }), "bob", 2, withdrawal).body, {
    type: "text",
    text: "withdrawn",
  });
});
