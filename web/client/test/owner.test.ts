// A store belongs to one user, however the server derives that user from a token.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Client, memoryStore } from "../src/index.js";
import { checkToken } from "../src/owner.js";
import { setUp, socket } from "./scripted-server.js";

const jwt = (claims: string): string => `e30.${Buffer.from(claims).toString("base64url")}.c2ln`;

test("any claim may name the user, as it is or hashed", async () => {
  await checkToken(jwt('{"sub":"x \\" 1","exp":1.5e9,"uid":"ann"}'), "ann");
  await checkToken(jwt('{"sub":12345678901234567891}'), "12345678901234567891");
  await checkToken(jwt('{"sub":"idp|änn"}'), `h_${createHash("sha256").update("idp|änn").digest("hex").slice(0, 32)}`);
  await assert.rejects(checkToken(jwt('{"sub":"Ann","x":"\\" 1","exp":1.5e9}'), "ann"), { reason: "other_user" });
  await assert.rejects(checkToken(jwt('{"sub":"2","dev":1}'), "1"), { reason: "other_user" });
});

test("a function for credentials is asked only without a device, and a wrong answer is not stored", async (t) => {
  setUp(t);
  const [store, linked] = [memoryStore(), { user: "ann", device: 1, token: "t" }];
  const open = (user: string, credentials: () => typeof linked) => Client.open({ url: "http://127.0.0.1:1", store, logger: false, user, credentials });
  await assert.rejects(open("ann", () => ({ code: "not_found" }) as never), /must return the answer of linkDevice/);
  await assert.rejects(open("ben", () => linked), /a device of ann, but user is ben/);
  await assert.rejects(open("ann", () => assert.fail("the backend is down")), /the backend is down/);
  assert.deepEqual(await store.list(""), []);

  await (await open("ann", () => linked)).close();
  await (await open("ann", () => assert.fail("asked again"))).close();
  await assert.rejects(open("ben", () => assert.fail("asked for another user")), { reason: "other_user" });
});

test("a token source that changes its user closes the client, and the store keeps its login", async (t) => {
  const [{ open, pass }, store] = [setUp(t), memoryStore()];
  await (await open(store)).close();
  const before = await store.list("login");
  const client = await Client.open({ url: "http://127.0.0.1:1", store, logger: false, user: "alice", tokenSource: async () => jwt('{"sub":"ben"}') });
  await turn();
  await socket().welcome();

  const closed = new Promise((resolve) => client.on("state", ({ state }) => state.status === "closed" && resolve(state.error?.reason)));
  socket().close(4101);
  await turn();
  await pass(500); // the longest jitter
  assert.deepEqual([await closed, await store.list("login")], ["other_user", before]);
});
