import assert from "node:assert/strict";
import { test } from "node:test";
import { shorten } from "../../catalogue-plugin";
import { allFaults, extract } from "../../catalogues";
import { bestLocale, lookUp } from "./catalogue";
import { isolate, plural, t } from "./language";

await test("the user's choice comes before the browser's languages", () => {
  assert.equal(bestLocale(null, ["fr", "arn", "pt-BR", "en"]), "pt-BR");
  assert.equal(bestLocale("ar", ["de"]), "ar");
  assert.equal(bestLocale("xx", ["en-US@posix"]), "en-US");
  assert.equal(bestLocale("", ["nl-NL"]), "en-NL");
});

await test("a text has its plural form, and falls back to English", () => {
  assert.equal(lookUp({ days: { two: "يومان", other: "يوم" } }, "days", "two"), "يومان");
  assert.deepEqual([1, 1200].map((n) => plural(n, "a day", "{count} days")), ["a day", "1,200 days"]);
  assert.equal(t("verb|Post"), "Post");
});

await test("users' text is inserted as it is, and isolated once", () => {
  assert.equal(t("{a} and {b}", { a: "{b}|$&", b: "Bo" }), "{b}|$& and Bo");
  for (const name of ["דנה", isolate("דנה")]) assert.equal(t("{name} left", { name }), "\u2068דנה\u2069 left");
});

await test("every catalogue has every text, with its placeholders and plural forms", () => {
  assert.deepEqual(allFaults(), []);
});

await test("no screen says vault, account key or decrypt", () => {
  const jargon = /vault|account key|decrypt/i;
  assert.deepEqual(Object.values(extract()).map((entry) => JSON.stringify(entry)).filter((text) => jargon.test(text)), []);
});

await test("a built catalogue keeps only the service worker's keys in English", () => {
  const built = shorten({ "Log in": "Anmelden", "New message": "Neue Nachricht" });
  assert.deepEqual([built["Log in"], built["New message"]], [undefined, "Neue Nachricht"]);
  assert.deepEqual([lookUp(built, "Log in"), lookUp(built, "New message")], ["Anmelden", "Neue Nachricht"]);
  assert.throws(() => shorten({ ba: "one", aä: "another" }), /the hash of another text/);
});
