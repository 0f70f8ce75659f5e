import assert from "node:assert/strict";
import { test } from "node:test";
import { freshLogin, isEarlierLogin } from "./prompt";

test("Google gets only a prompt that it knows", () => {
  assert.deepEqual(freshLogin("https://accounts.google.com"), { prompt: "select_account" });
  assert.equal(freshLogin("https://login.example.org")["prompt"], "login");
});

test("a login is fresh if it lies within the visit to the provider, however long that took", () => {
  assert.equal(isEarlierLogin({ iat: 5000, auth_time: 4700 }, 300_000), false);
  assert.equal(isEarlierLogin({ iat: 5000, auth_time: 4970 }, 1000), true);
  assert.equal(isEarlierLogin({ iat: 5000, auth_time: null }, 1000), false);
});
