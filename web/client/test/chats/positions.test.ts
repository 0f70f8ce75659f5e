import assert from "node:assert/strict";
import { test } from "node:test";
import { positionOf, senderOf } from "../../src/chats/rules/positions.js";
import type { Message } from "../../src/types.js";

// A restore raises every order above a floor that comes from the date, and that outgrows 12 digits.
test("a position keeps its sender, however high the order is", () => {
  for (const order of [1, 2 ** 47 + 1, 2 ** 52 + 1]) {
    for (const conversation of ["bob", "g_family"]) {
      const message = { conversation, clock: "01935b3e6f2c0000", order, from: { user: "bob", device: 1 } } as Message;
      assert.equal(senderOf(positionOf(message, "alice")), "bob");
    }
  }
});
