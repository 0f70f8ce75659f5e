// The server and the SDK write for developers, and in English, so no screen may quote them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { filesIn } from "../../catalogues";
import { describeVaultProblem } from "../recovery/problem";
import { describeDeviceProblem, describeError, phrases } from "./errors";

const source = (path: string) => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
const message = "Send.to: protocol text";

await test("no code or reason lets its message through", () => {
  const listed = Array.from(source("docs/reference/errors.md").matchAll(/^(?:## |\| `)(\w+)/gm), ([, name]) => name);
  assert.ok(listed.length > 50);
  const operatorsWords = ["refused", "registration_refused"];
  assert.equal(describeError({ code: "permission_denied", reason: "registration_refused", message: "The code is wrong." }), "The code is wrong.");
  const names = [...listed, "encryption", "internal", "of_a_later_release", ""].filter((name) => !operatorsWords.includes(name));
  const errors = [...names.flatMap((code) => names.map((reason) => ({ name: "Error", code, reason, message }))), { message }, new TypeError(message)];
  const shown = [...errors.map((error) => describeError(error)), describeDeviceProblem(message), describeVaultProblem(message)];
  assert.deepEqual(shown.filter((text) => text.includes("protocol text")), []);
});

await test("no view reads an error's message by itself", () => {
  const quotes = /\b(?:error|problem|thrown|cause)\??\.message\b(?!\.includes)/;
  const views = filesIn("src").filter((file) => /(?<!\.test)\.tsx?$/.test(file) && !file.includes("/element/"));
  assert.deepEqual(views.filter((file) => quotes.test(readFileSync(file, "utf8"))), []);
});

await test("the sentences that the app recognizes are still those of the server and the encryption", () => {
  const sends = source("actors/user/send.go") + source("client/internal/e2ee/rules_send.go");
  for (const [phrase] of phrases) assert.match(sends, phrase);
  assert.match(source("client/internal/e2ee/trust.go"), /"device %d has another account key/);
  assert.match(describeDeviceProblem("device 3 has another account key, and"), /^Device 3 has/);

  const vault = source("client/internal/vault/actions.go") + source("client/internal/vault/types.go");
  const recognized = Array.from(source("web/app/src/recovery/problem.ts").matchAll(/includes\("(.*?)"\)/g), ([, phrase = ""]) => phrase);
  assert.deepEqual([...recognized, "the server has lost up to %d messages"].filter((phrase) => !vault.includes(phrase)), []);
});

await test("a refusal of a field names its label", () => {
  const refusals = ["name: must be at most 128 bytes", "password: must be 8 to 256 bytes", "user: must not be a dot", "ttl: must be a duration"];
  assert.deepEqual(
    refusals.map((message) => describeError({ code: "invalid_argument", message })),
    ["“Name” is too long. Please shorten it.", "“Password” is too short or too long.", "“Username” is not valid.", "That is not valid."],
  );
});
