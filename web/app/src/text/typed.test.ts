// Japanese, Arabic, Persian and Hindi keyboards have their own digits and punctuation.
import assert from "node:assert/strict";
import { test } from "node:test";
import { candidateIds } from "../panels/userIds";
import { parseCoordinates } from "./coordinates";
import { findLinks } from "./links";
import { matches, searchWords } from "./search";

test("a number is found in any digits", () => {
  for (const typed of ["０９ー１５", "\u202a٠٩ ١٥\u202c", "۰۹۱۵", "०९१५"]) assert.ok(candidateIds(typed).includes("0915"), typed);
  assert.ok(matches("غرفة ٢٠٩", searchWords("２０９")));
});

test("coordinates are read in any digits", () => {
  for (const typed of ["３５。６、ー１３９．７", "\u200f٣٥٫٦، -١٣٩٫٧"]) assert.deepEqual(parseCoordinates(typed), { latitude: 35.6, longitude: -139.7 });
});

test("a link ends before the sentence's punctuation", () => {
  for (const end of ["،", "؟", "।", "！見て", "』です", "（公式）"]) assert.equal(findLinks(`https://a.example/b${end}`)[0]?.href, "https://a.example/b");
});
