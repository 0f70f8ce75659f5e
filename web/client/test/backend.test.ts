// Uses @rookery/client/server against a real node, and through proxies that fail.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, request as httpRequest, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test, type TestContext } from "node:test";
import { inspect } from "node:util";
import { Webhook } from "standardwebhooks";
import { createApiKey, startNode, type TestNode } from "../../test/node.js";
import { Client } from "../src/index.js";
import { allow, contentOf, ServerClient, WebhookVerifier } from "../src/server/index.js";

let node: TestNode, key: string, server: ServerClient;

before(async () => {
  node = await startNode({ args: ["--shards", "2", "--history", "24h"] });
  key = await createApiKey(node);
  server = new ServerClient({ url: node.url, key });
  for (const user of ["alice", "bob", "+49"]) await server.putUser(user);
});
after(() => node.stop());

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const http = createServer(listener).listen(0, "127.0.0.1");
  t.after(() => http.close().closeAllConnections());
  await once(http, "listening");
  return `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
}

/** Returns a client whose first successful answer is lost. */
async function lossy(t: TestContext, retries?: number): Promise<ServerClient> {
  let answers = 0;
  const url = await serve(t, async (request, response) => {
    const forwarded = request.pipe(httpRequest(node.url + request.url, { method: request.method, headers: request.headers }));
    const [answer] = (await once(forwarded, "response")) as [IncomingMessage & { statusCode: number }];
    if (answer.statusCode < 300 && answers++ === 0) response.destroy();
    else answer.pipe(response.writeHead(answer.statusCode));
  });
  return new ServerClient({ url, key, retries });
}

test("bytes, 64-bit numbers and an application's data come back exactly", async () => {
  const [name, data, payload] = ["user:a/../ü?#%2F $&", { order: "1", payload: "aGk=" }, new Uint8Array([0, 255, 254])];
  const { group } = await server.putGroupKey(name, { owner: "alice", members: ["bob"], data });
  const found = await server.getGroupKey(name);
  assert.deepEqual([found.key, found.data], [name, data]);
  const sent = await server.send({ from: "alice", to: { group }, kind: "ENCRYPTED", payload: Buffer.from(payload), idempotencyKey: "注文" });
  assert.ok(typeof sent.time === "bigint" && sent.time > 2n ** 53n);
  const { messages } = await server.groupHistory(group, { after: sent.order - 1n });
  assert.deepEqual(messages.map(({ deliver }) => [deliver?.time, deliver?.payload]), [[sent.time, payload]]);
  await server.removeMember(group, "bob", { ban: true });
  assert.deepEqual(await server.listGroupBans(group), { users: ["bob"] });
});

test("a file is uploaded and downloaded, even if it is JSON", async () => {
  const media = await server.uploadMedia(new Blob(["[1]"], { type: "application/json" }), { user: "+49", name: "a b+c.json" });
  assert.deepEqual([media.size, media.name, media.contentType], [3n, "a b+c.json", "application/json"]);
  assert.equal(await (await server.downloadMedia(media.id)).text(), "[1]");
});

test("a backend sends and reads content as a client does, and decrypts a client's file", async (t) => {
  await server.putUser("courier");
  const { group } = await server.putGroupKey("content", { owner: "alice", members: ["courier"] });
  const courier = await Client.open({ url: node.url, credentials: () => server.linkDevice("courier") });
  t.after(() => courier.close());
  const proof = await courier.media.upload(new Blob(["x".repeat(70_000)]), { type: "document" });
  await courier.send(group, proof);

  const received = contentOf((await server.groupHistory(group)).messages.at(-1)?.deliver ?? {});
  assert.ok(received.type === "document");
  assert.equal(await (await server.downloadMedia(received.media)).text(), "x".repeat(70_000));
  await assert.rejects(server.downloadMedia({ ...received.media, sha256: "0".repeat(64) }), { code: "media_damaged" });
  await assert.rejects(server.downloadMedia({ ...received.media, key: new Uint8Array(32) }), { code: "media_damaged" });

  const [from, to] = ["alice", { group }];
  const contents = [proof, { type: "location", latitude: 52.5, longitude: 13.4 }, { type: "text", text: "Placed", custom: { type: "status", data: { n: 1 } } }] as const;
  for (const content of contents) await server.send({ from, to, content });
  const { events } = await courier.history.page(group, { limit: 3 });
  assert.deepEqual(events.map((event) => event.type === "message" && event.message.content), contents);
  await assert.rejects(server.send({ from, to, content: "one", payload: "another" }), /content: excludes/);
  await assert.rejects(server.send({ from, to, content: { type: "delete" } }), /replyTo/);
});

test("an id never names another user or another call", async () => {
  await assert.rejects(server.getUser(".."), /no such user/); // only older accounts have this id
  for (const id of ["user:alice", "alice/ban", "bob/../alice", "", " 49", undefined as never]) {
    for (const call of [() => server.linkDevice(id), () => server.addContact("bob", id), () => server.readHistory("bob", id), () => server.listGroups({ user: id })]) {
      await assert.rejects(call, { code: "invalid_argument" }, `${call} with ${id}`);
    }
  }
  await assert.rejects(server.revokeGroupInvite("g_a", ".."), /code: must not be empty or dots/);
  await assert.rejects(server.putUser(42 as never), /must be a string, not number/);
  await assert.rejects(server.deleteMedia("m_a", { idonly: true } as never), /idonly: is not a parameter/);
  // A backend without a client needs no check of its own.
  const response = await fetch(`${node.url}/v1/server/users/${encodeURIComponent("user:alice")}`, { headers: { Authorization: `Bearer ${key}` } });
  assert.equal((await response.json()).code, "invalid_argument");
});

test("a lost answer makes no second message and no second device", async (t) => {
  const message = { from: "alice", to: { user: "bob" }, payload: "once" };
  assert.equal((await (await lossy(t)).send(message)).duplicate, true);
  const { idempotencyKey } = await (await lossy(t, 0)).send(message).catch((e) => e);
  assert.equal((await server.send({ ...message, idempotencyKey })).order, 2n);
  await assert.rejects((await lossy(t)).linkDevice("bob"), { code: "network", reason: "outcome_unknown", retryable: false });
  assert.equal((await server.getUser("bob")).devices.length, 1);
});

test("an unknown outcome is reported even if the last attempt was refused", async (t) => {
  const statuses = [502, 429];
  const url = await serve(t, (_, response) => response.writeHead(statuses.shift() ?? 400).end());
  await assert.rejects(new ServerClient({ url, key, retries: 1 }).ban("bob", { until: "2999-01-01T00:00:00Z", timeoutMs: 5000 }), { code: "rate_limited", reason: "outcome_unknown" });
});

test("the key follows no redirect, and is not printed", async (t) => {
  let requests = 0;
  const url = await serve(t, (_, response) => response.writeHead(307, { Location: `/${++requests}` }).end());
  await assert.rejects(new ServerClient({ url, key }).getUser("bob"), { code: "protocol", message: /redirect/ });
  assert.equal(requests, 1);
  const error = await server.getUser("nobody").catch((e) => e);
  assert.deepEqual([error.code, error.problem.status], ["not_found", 404]);
  assert.ok(!inspect([server, error], { depth: null, showHidden: true }).includes(key));
  assert.throws(() => new ServerClient({ url, key: `${key}\nx` }), (e) => !inspect(e).includes(key));
});

test("a signal or a timeout ends a call", { timeout: 60_000 }, async (t) => {
  const controller = new AbortController();
  const silent = new ServerClient({ url: await serve(t, () => controller.abort()), key, retries: 0, timeoutMs: 120_000 });
  await assert.rejects(silent.getUser("bob", { signal: controller.signal }), { name: "AbortError" });
  await assert.rejects(silent.getUser("bob", { timeoutMs: 20 }), { code: "network", message: /no answer within 0.02 s/ });
});

test("the verifier takes what the standard's library signs, and nothing else", () => {
  const [old, secret, other] = [24, 32, 64].map((size) => `whsec_${randomBytes(size).toString("base64")}`);
  const verifier = new WebhookVerifier(`${old}\r\n${secret}\n`);
  const body = '{"type":"message.read","timestamp":"ü","data":{"order":"18446744073709551615"}}';
  const sign = (secrets: string[], ahead = 0): Record<string, string> => {
    const time = Math.floor(Date.now() / 1000) + ahead;
    return { "Webhook-Id": "e1", "Webhook-Timestamp": String(time), "Webhook-Signature": secrets.map((s) => new Webhook(s).sign("e1", new Date(time * 1000), body)).join(" ") };
  };
  const want = { id: "e1", type: "message.read", timestamp: "ü", data: { order: 2n ** 64n - 1n } };
  assert.deepEqual(verifier.verify(body, sign([other, secret])), want);
  assert.deepEqual(verifier.verify(Buffer.from(body), new Headers(sign([old]))), want);
  for (const headers of [{}, sign([]), sign([other]), sign([secret], -400), sign([secret], 400), { ...sign([secret]), "Webhook-Id": "e2" }]) {
    assert.throws(() => verifier.verify(body, headers), { code: "unauthenticated" });
  }
  assert.throws(() => verifier.verify(`${body} `, sign([secret])), { code: "unauthenticated" });
  assert.throws(() => verifier.verify(JSON.parse(body), sign([secret])), /the raw body/);
  for (const bad of ["", "whsec_", "whsec_c2hvcnQ=", undefined as never]) assert.throws(() => new WebhookVerifier(bad), /secret: /);
  assert.deepEqual([allow("ü"), allow("")], ['{"allow":true,"payload":"w7w="}', '{"allow":true,"payload":""}']);
});
