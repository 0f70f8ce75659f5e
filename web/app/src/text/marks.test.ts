// Marks apply where a person means them, and leave all other text as it was typed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { findMentions, parseMarks, withoutMarks, type Part } from "../../../client/src/internal";
import { typedMention } from "./mentions";

const draw = (parts: Part[]): string => parts.map((part) => (typeof part === "string" ? part : `${part.tag}${part.number ?? ""}[${draw(part.parts)}]`)).join("");

test("marks become a tree", () => {
  for (const [text, wanted] of Object.entries({
    "*a _b ~c~_*, `*d*`": "strong[a em[b s[c]]], code[*d*]",
    "*a _b* c_": "strong[a _b] c_",
    "_snake_case_": "em[snake_case]",
    "_https://a.example/_b_/c_.": "em[https://a.example/_b_/c].",
    "これは*太字*です。_斜体_": "これはstrong[太字]です。em[斜体]",
    "*שלום* _مرحبًا_، ❤️*नमस्ते*": "strong[שלום] em[مرحبًا]، ❤️strong[नमस्ते]",
    "- a\n* *b*\n7. c\n> d\ne": "ul[li[a\n]li[strong[b]\n]]ol[li7[c\n]]blockquote[d\n]e",
    "```\n- *a*\n```\n```b``` - c": "pre[- *a*]\ncode[b] - c",
  })) assert.equal(draw(parseMarks(text)), wanted);
});

test("other uses of the same characters stay", () => {
  for (const text of ["a_b_c __init__", "2*3*4 and 2 * 3 * 4", "~/a ~/b", "https://a.example/_b_/~c~/_d_", "好的~谢谢~", "資料_最終_版", "שם_של_קובץ", "¯\\_(ツ)_/¯", "^_^ ^_^", "*a\nb*", "** `` ```", "-5", "2024. A year", "@_a_"]) {
    assert.equal(draw(parseMarks(text)), text);
  }
});

test("texts of many marks neither nest deeply nor stall", () => {
  for (const unit of ["*a ", "*_~", "`", "www._", "- a\n", "> *a* "]) assert.ok(withoutMarks(unit.repeat(20_000)));
  assert.ok(withoutMarks("*a _b ".repeat(10_000) + "b_ a* ".repeat(10_000)));
});

test("mentions are found inside marks, and typed after letters without spaces", () => {
  assert.deepEqual(findMentions("_@ann_ *@b_c*"), ["ann", "b_c"]);
  assert.deepEqual(["ねえ＠は", "(@", "a@b", "@a "].map(typedMention), ["は", "", undefined, undefined]);
});
