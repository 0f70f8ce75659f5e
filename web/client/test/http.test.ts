import assert from "node:assert/strict";
import { test } from "node:test";
import { Http, jsonRequest } from "../src/http.js";

// A HEAD of tus answers a temporary fault with 423, and has no body that could say so.
test("a bare 423 can be retried", async (t) => {
  t.mock.method(globalThis, "fetch", () => Promise.resolve(new Response(null, { status: 423 })));
  await assert.rejects(new Http("http://127.0.0.1:1", false).send(jsonRequest("HEAD", "/upload")), { code: "unavailable", retryable: true });
});
