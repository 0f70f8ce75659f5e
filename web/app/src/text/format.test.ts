import assert from "node:assert/strict";
import { test } from "node:test";
import { initials } from "./format";

await test("initials stay separate letters", () => {
  assert.deepEqual(["ann miller", "ليلى", "ليلى حسن"].map(initials), ["AM", "ل", "ل\u200cح"]);
});
