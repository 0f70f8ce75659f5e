// Only the server that knows a device may make the client forget it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rename, rm } from "node:fs/promises";
import { test } from "node:test";
import { promisify } from "node:util";
import { binary, startNode, until } from "../../test/node.js";
import { Client, memoryStore, register, type ClientOptions } from "../src/index.js";

const account = { user: "alice", password: "correct horse" };
const rookery = (...args: string[]) => promisify(execFile)(binary, args);

test("a device and the servers that do not know it", async (t) => {
  const args = ["--shards", "2", "--rate-login", "1000/1000"];
  const [home, other] = await Promise.all([startNode({ args }), startNode({ args })]);
  t.after(() => Promise.all([home.stop(), other.stop()]));
  for (const { url } of [home, other]) await register({ url, ...account });

  /** Connects once. The outcome is "online", or the reason for the refusal. */
  async function visit(options: Partial<ClientOptions>) {
    const client = await Client.open({ url: home.url, ...options });
    client.receive(() => undefined);
    await until("an answer", () => ["online", "closed"].includes(client.state.status));
    const outcome = client.state.error?.reason ?? client.state.status;
    await client.close();
    return { client, outcome };
  }

  async function link() {
    const store = memoryStore();
    return { store, device: (await visit({ store, ...account })).client.device };
  }

  await t.test("it survives a wrong URL, and can move there by logging out", async () => {
    const { store } = await link();
    const { client, outcome } = await visit({ store, url: other.url });
    assert.deepEqual([outcome, (await visit({ store })).outcome], ["other_server", "online"]);
    await client.logout();
    assert.equal((await visit({ store, url: other.url, ...account })).outcome, "online");
  });

  await t.test("it survives an empty data directory", async () => {
    const { store } = await link();
    await home.kill();
    await rename(home.data, `${home.data}.real`);
    await home.start();
    const { outcome } = await visit({ store });
    await home.kill();
    await rm(home.data, { recursive: true });
    await rename(`${home.data}.real`, home.data);
    await home.start();
    assert.deepEqual([outcome, (await visit({ store })).outcome], ["other_server", "online"]);
  });

  await t.test("a restore that has lost it differs from an unlink", async (t) => {
    const stolen = await link();
    const restore = await home.backUp();
    const [lost, unaware] = [await link(), await link()];
    const bob = { ...account, user: "bob", store: memoryStore() };
    await register({ url: home.url, ...bob });
    await visit(bob);
    await restore();
    await home.start();
    const reasons = (...devices: Partial<ClientOptions>[]) => Promise.all(devices.map(async ({ store }) => (await visit({ store, reportLost: true })).outcome));
    assert.deepEqual(await reasons(lost, bob), ["device_lost", "device_lost"]);
    assert.equal((await visit({ store: unaware.store })).outcome, "device_lost");
    await assert.rejects(visit({ store: unaware.store }), { reason: "no_device" });

    await register({ url: home.url, ...bob });
    const phone = await Client.open({ url: home.url, ...account });
    t.after(() => phone.close());
    await phone.account.unlink(stolen.device);

    // With a made-up refresh token and another device's token, the answer tells nothing about the account.
    const [[[, own]], [[, another]]] = [await stolen.store.list("login"), await bob.store.list("login")];
    const store = memoryStore();
    const login = JSON.parse(own) as { refreshToken: string };
    await store.write({ login: JSON.stringify({ ...login, refreshToken: `${login.refreshToken}A`, token: (JSON.parse(another) as { token: string }).token }) }, true);
    assert.deepEqual(await reasons(lost, bob, stolen, { store }), ["device_lost", "device_lost", "device_unlinked", "device_lost"]);

    const again = { ...account, store: lost.store, replaceDevice: lost.device };
    await assert.rejects(visit({ ...again, password: "wrong password" }), { code: "unauthenticated" });
    await assert.rejects(visit({ ...again, user: "bob" }), /belongs to alice/);
    assert.deepEqual(await reasons(lost), ["device_lost"]);
    const [first, second] = [await visit(again), await visit(again)];
    assert.deepEqual([first.outcome, second.client.device], ["online", first.client.device]);
  });

  await t.test("an unlink and a deletion end it, also after its key is retired and a backup is restored", async (t) => {
    const [lost, last] = [await link(), await link()];
    const admin = ["--admin", new URL(home.adminUrl).host];
    const { keys } = (await (await fetch(`${home.adminUrl}/v1/keys`)).json()) as { keys: { id: string }[] };
    await rookery("ctl", "key", "rotate", ...admin);
    await rookery("ctl", "key", "retire", ...admin, "--", keys[0].id);
    await (await home.backUp())();
    await home.start();

    const phone = await Client.open({ url: home.url, ...account });
    t.after(() => phone.close());
    await phone.account.unlink(lost.device);
    assert.equal((await visit({ store: lost.store })).outcome, "device_unlinked");
    await phone.account.delete(account.password);
    assert.equal((await visit({ store: last.store })).outcome, "device_unlinked");
    for (const { store } of [lost, last]) await assert.rejects(visit({ store }), { reason: "no_device" });
  });
});
