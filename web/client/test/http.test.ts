import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { Http, jsonRequest } from "../src/http.js";
import { sleep } from "../src/timer.js";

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

// Node warns of a leak at the eleventh listener, and an encrypting client makes a request for each of its groups.
test("requests and pauses share one listener of their signal, which ends them all", async (t) => {
  const http = new Http("http://127.0.0.1:1", false);
  const controller = new AbortController();
  const { signal } = controller;
  const get = (path: string) => http.send(jsonRequest("GET", path, undefined, { signal }));
  t.mock.method(globalThis, "fetch", async (url: string, init: RequestInit) => {
    if (url.endsWith("/hangs")) await new Promise((_, reject) => init.signal?.addEventListener("abort", reject));
    return Response.json({});
  });
  await get("/answers");
  assert.equal(getEventListeners(signal, "abort").length, 0);

  const calls = Array.from({ length: 12 }, () => [assert.rejects(get("/hangs"), { name: "AbortError" }), sleep(600_000, signal)]).flat();
  await get("/answers"); // a request that ends must leave the listener to the others
  const listeners = getEventListeners(signal, "abort").length;
  controller.abort();
  await Promise.all(calls);
  assert.deepEqual([listeners, getEventListeners(signal, "abort").length], [1, 0]);
});
