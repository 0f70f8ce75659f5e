// A logout moves on from a node that hangs, and still reports only what the server has confirmed.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { memoryStore } from "../src/index.js";
import { setUp, socket } from "./scripted-server.js";

const refusal = (reason: string) => Response.json({ code: "unauthenticated", reason }, { status: 401 });

/** Logs out while the client's node hangs. The other node hangs too if it has no answer. */
async function logOut(t: TestContext, answer: (method?: string) => Response | undefined, options?: { force: boolean }) {
  const { open, pass } = setUp(t);
  const store = memoryStore();
  const client = await open(store);
  t.after(() => client.close());
  await socket().welcome();

  t.mock.method(AbortSignal, "timeout", (ms: number) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), ms);
    return controller.signal;
  });
  t.mock.method(globalThis, "fetch", async (url: string, { method, signal }: RequestInit) => {
    const response = url.startsWith("http://127.0.0.1:2/") ? answer(method) : undefined;
    return response ?? new Promise((_, reject) => signal?.addEventListener("abort", reject));
  });

  let outcome: string | undefined;
  void client.logout(options).then(() => (outcome = "done"), (e: { code: string; reason: string }) => (outcome = e.reason || e.code));
  let seconds = 0;
  for (await turn(); !outcome && seconds < 60; seconds++) await pass(1000);
  return { outcome, seconds, erased: (await store.list("")).length === 0 };
}

test("the next node unlinks the device", async (t) => {
  assert.deepEqual(await logOut(t, () => new Response(null, { status: 204 })), { outcome: "done", seconds: 10, erased: true });
});

test("the next node confirms that the first has unlinked the device", async (t) => {
  assert.deepEqual(await logOut(t, () => refusal("device_unlinked")), { outcome: "done", seconds: 10, erased: true });
});

test("a token that expires between the two nodes leaves the outcome unknown", async (t) => {
  const { outcome, erased } = await logOut(t, (method) => refusal(method === "DELETE" ? "token_expired" : "device_unlinked"));
  assert.deepEqual([outcome, erased], ["outcome_unknown", true]);
});

test("nothing is erased if no node answers", async (t) => {
  assert.deepEqual(await logOut(t, () => undefined), { outcome: "network", seconds: 20, erased: false });
});

test("a forced logout does not wait for every node", async (t) => {
  assert.deepEqual(await logOut(t, () => undefined, { force: true }), { outcome: "done", seconds: 15, erased: true });
});
