// The recovery key against a real node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startNode, until, type TestNode } from "../../test/node.js";
import { Client, decodeHistory, encodeHistory, memoryStore, register, type StoredEvent } from "../src/index.js";

const password = "correct horse";
let node: TestNode;
let users = 0;

before(async () => (node = await startNode({ args: ["--shards", "2", "--rate-login", "1000/1000"] })));
after(() => node.stop());

type Device = Client & { events: StoredEvent[] };

async function link(t: TestContext, user: string): Promise<Device> {
  const client = await Client.open({ url: node.url, user, password, encrypt: true, store: memoryStore() });
  t.after(() => client.close());
  const events: StoredEvent[] = [];
  client.receiveBatch((batch) => events.push(...batch));
  await client.encryption.status();
  return Object.assign(client, { events });
}

async function signUp(t: TestContext): Promise<Device> {
  const user = `user${++users}`;
  await register({ url: node.url, user, password });
  return link(t, user);
}

function got(device: Device, text: string): Promise<unknown> {
  return until(text, () => device.events.some((e) => e.type === "message" && e.message.content.type === "text" && e.message.content.text === text));
}

function texts(history: string): string[] {
  return decodeHistory(history).messages.map(({ protection, content }) => `${protection} ${content.type === "text" ? content.text : content.type}`);
}

test("a recovery key brings back the history, its files and the safety number", async (t) => {
  const [anna, ben] = [await signUp(t), await signUp(t)];
  const old = await ben.send(anna.user, "before the key");
  await assert.rejects(ben.recovery.createKey({ history: "chats" }), { reason: "bad_history" });
  const key = await ben.recovery.createKey({ history: encodeHistory([old]) });
  const { number = "" } = await ben.encryption.safety(anna.user);
  await ben.encryption.setVerified(anna.user, number, true);

  const file = await ben.send(anna.user, await ben.media.upload(new File(["file"], "a.txt")));
  const [deleted, forgotten] = [await anna.send(ben.user, "deleted"), await anna.send(ben.user, "forgotten")];
  await anna.send(ben.user, { type: "delete" }, { replyTo: deleted.id });
  const hello = await anna.send(ben.user, "hello");
  await got(ben, "hello");
  await until("the vault to be saved without a call", async () => (await ben.recovery.status()).pending === 0);
  assert.ok(file.content.type === "document" && (await ben.request<{ media: string[] }>("GET", "/v1/vault")).media.includes(file.content.media.id));
  await ben.recovery.forgetMessages(anna.user, [forgotten.id]);
  await ben.recovery.flush();
  await ben.logout();

  const next = await link(t, ben.user);
  await assert.rejects(next.recovery.recover("AAAA"), { code: "failed_precondition", reason: "mistyped_recovery_key" });
  await assert.rejects(next.recovery.recover(await anna.recovery.createKey()), { reason: "wrong_recovery_key" });
  const { history, ...rest } = await next.recovery.recover(`"${key.toLowerCase()}"\n`);
  assert.deepEqual(rest, { messages: 5, lost: 0, approved: true });
  assert.deepEqual(texts(history), ["before the key", "document", "", "delete", "hello"].map((text) => `encrypted ${text}`));
  const { messages } = decodeHistory(history);
  assert.deepEqual([messages[1], messages[4]], [file, { ...hello, conversation: anna.user }]);
  assert.deepEqual(await next.encryption.safety(anna.user), { number, verified: true, changed: false, excluded: [] });

  await next.encryption.reset();
  await assert.rejects(next.recovery.createKey(), { reason: "vault_locked" });
  assert.equal((await next.recovery.recover(key)).history, history);
});

test("another device hears of each change of the key", async (t) => {
  const phone = await signUp(t);
  const laptop = await link(t, phone.user);
  await phone.encryption.approve((await laptop.encryption.status()).code ?? "");
  await until("the approval", () => laptop.events.some((e) => e.type === "trust" && e.change === "approved"));
  const heard = (change: string): Promise<unknown> => until(change, () => laptop.events.some((e) => e.type === "vault" && e.change === change));
  await phone.recovery.createKey();
  await heard("created");
  await until("the data key", async () => (await laptop.recovery.status()).active);
  await phone.recovery.createKey();
  await heard("replaced");
  await phone.recovery.deleteVault();
  await heard("deleted");
  assert.equal(phone.events.filter((e) => e.type === "vault").length, 0);
});

test("each SDK recovers the other's vault", async (t) => {
  const [anna, ben] = [await signUp(t), await signUp(t)];
  const first = await ben.recovery.createKey();
  await ben.send(anna.user, "from TypeScript");
  await ben.recovery.flush();
  await ben.logout();

  const cwd = fileURLToPath(new URL(".", import.meta.url));
  const { stdout } = await promisify(execFile)("go", ["run", "./testdata/recover", node.url, ben.user, password, first, anna.user], { cwd });
  const [key = "", ...history] = stdout.split("\n");
  assert.deepEqual(texts(history.join("\n")), ["encrypted from TypeScript"]);
  const recovered = await (await link(t, ben.user)).recovery.recover(key);
  assert.deepEqual(texts(recovered.history), ["encrypted from TypeScript", "encrypted from Go"]);
  assert.ok(recovered.approved && !anna.events.some((e) => e.type === "trust" && e.change === "safetyNumberChanged"));
});
