import assert from "node:assert/strict";
import { test } from "node:test";
import { Http, jsonRequest } from "../src/http.js";

// A HEAD of tus answers a temporary fault with 423, and has no body that could say so.
test("a bare 423 can be retried", async (t) => {
  t.mock.method(globalThis, "fetch", () => Promise.resolve(new Response(null, { status: 423 })));
  await assert.rejects(new Http("http://127.0.0.1:1", false).send(jsonRequest("HEAD", "/upload")), { code: "unavailable", retryable: true });
});

test("the clients of a failed node spread over the other nodes", async (t) => {
  const nodes = ["a", "b", "c"].map((name) => ({ url: `ws://${name}.test/v1/ws` }));
  t.mock.method(globalThis, "fetch", () => Promise.resolve(Response.json({ nodes })));
  const chosen: string[] = [];
  for (const roll of [0.2, 0.7]) {
    t.mock.method(Math, "random", () => roll);
    const http = new Http("http://a.test", true);
    await http.learnNodes(new AbortController().signal);
    chosen.push(http.after(http.configured));
  }
  assert.deepEqual(chosen, ["http://b.test", "http://c.test"]);
});
