import assert from "node:assert/strict";
import { test } from "node:test";
import { pollText } from "../../../client/src/internal";
import { matches } from "./search";
import { queryTerms, searchText } from "./searchText";

test("a search finds only the words that a poll shows", () => {
  const text = pollText({ question: "Where to?", options: ["Sea", "Hills"], multiple: true });
  assert.equal(searchText({ type: "text", text }), "📊 Where to?\nSea\nHills");
});

test("a phrase is found across formatting marks, whether or not the query has them", () => {
  const text = searchText({ type: "text", text: "This is *very* important, see snake_case_name" });
  const queries = ['"very important"', '"*very* important"', "snake_case_name", '"is important"'];
  assert.deepEqual(queries.map((query) => matches(text, queryTerms(query))), [true, true, true, false]);
});
