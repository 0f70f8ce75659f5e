import assert from "node:assert/strict";
import { test } from "node:test";
import { pollText } from "../../../client/src/internal";
import { searchText } from "./searchText";

test("a search finds only the words that a poll shows", () => {
  const text = pollText({ question: "Where to?", options: ["Sea", "Hills"], multiple: true });
  assert.equal(searchText({ type: "text", text }), "📊 Where to?\nSea\nHills");
});
