// What only Node has: the file store's place and lock, and proxies.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { createServer } from "node:http";
import { connect, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { after, test } from "node:test";
import { createApiKey, startNode } from "../../test/node.js";
import { Client, register } from "../src/index.js";
import { fileStore } from "../src/node.js";
import { isExempt } from "../src/proxy.js";
import { ServerClient } from "../src/server/index.js";

const folder = await mkdtemp(join(tmpdir(), "rookery-node-"));
after(() => rm(folder, { recursive: true, force: true }));

const credentials = { user: "alice", device: 1, token: "token" };
const open = (path: string): Promise<Client> => Client.open({ url: "http://127.0.0.1:1", store: fileStore(path), credentials, logger: false });

test("a store stays the directory that was opened, after chdir and after its link has changed", async (t) => {
  const [home, elsewhere, before] = [join(folder, "home"), join(folder, "elsewhere"), process.cwd()];
  t.after(() => process.chdir(before));
  await Promise.all([mkdir(join(home, "real"), { recursive: true }), mkdir(elsewhere)]);
  await symlink("real", join(home, "store"));
  process.chdir(home);
  const store = fileStore("store");
  process.chdir(elsewhere);
  await store.write({ a: "1" }, true);
  await rm(join(home, "store"));
  await symlink(elsewhere, join(home, "store"));
  await store.write({ b: "2", c: "3" }, true);

  assert.deepEqual(await readdir(elsewhere), []);
  assert.deepEqual(await fileStore(join(home, "real")).list(""), [["a", "1"], ["b", "2"], ["c", "3"]]);
});

for (const [kind, name] of [["short", "s"], ["long", "l".repeat(120)]]) {
  test(`a store with a ${kind} path has one client at a time, under any name`, async (t) => {
    const [path, link] = [join(folder, name), join(folder, `${kind}-link`)];
    await assert.rejects(Client.open({ url: "http://127.0.0.1:1", store: fileStore(path) }), { reason: "no_device" });
    await symlink(path, link);
    const results = await Promise.allSettled([open(path), open(link), open(path)]);
    const clients = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    try {
      assert.equal(clients.length, 1);
      // Another process may have another directory for temporary files.
      const before = tmpdir();
      t.after(() => (process.env.TMPDIR = before));
      process.env.TMPDIR = folder;
      await assert.rejects(fileStore(link).write({ login: undefined }, true), { code: "store", reason: "store_locked" });
    } finally {
      for (const client of clients) void client.close();
    }
    await (await open(link)).close(); // it waits for the client that is closing
  });
}

test("NO_PROXY takes names with their subdomains, ports, addresses and ranges", () => {
  const cases: [url: string, noProxy: string, exempt: boolean][] = [
    ["https://chat.example.test", "", false],
    ["https://chat.example.test", "*", true],
    ["https://chat.example.test", "other.test, EXAMPLE.test", true],
    ["https://chat.example.test", ".example.test:443", true],
    ["https://chat.example.test:8443", "example.test:443", false],
    ["https://badexample.test", "example.test", false],
    ["https://192.0.2.7", "192.0.2.0/24", true],
    ["https://198.51.100.7", "192.0.2.0/24", false],
    ["http://127.0.0.1:8080", "", true],
    ["http://localhost:8080", "", true],
    ["http://[::1]:8080", "", true],
  ];
  for (const [url, noProxy, exempt] of cases) assert.equal(isExempt(new URL(url), noProxy), exempt, `${url} with ${noProxy}`);
});

test("REST calls, the WebSocket and the server client go through the proxy, whose password stays out of errors", async (t) => {
  const node = await startNode({ args: ["--shards", "2"] });
  t.after(() => node.stop());
  const sockets: Socket[] = [];
  const proxy = createServer().on("connect", ({ url, headers }, socket: Socket) => {
    sockets.push(socket);
    if (url !== "chat.test:80" || headers["proxy-authorization"] !== `Basic ${btoa("me:secret")}`) return void socket.end("HTTP/1.1 407 No\r\n\r\n");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(Number(new URL(node.url).port), "127.0.0.1"), socket, () => undefined);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const { env } = process;
  process.env = { HTTP_PROXY: `me:secret@${address}`, HTTPS_PROXY: `http://me:wrong-secret@${address}` };
  t.after(() => {
    process.env = env;
    proxy.close();
    for (const socket of sockets) socket.destroy();
  });

  const account = { url: "http://chat.test", user: "alice", password: "correct horse" };
  await register(account);
  await new ServerClient({ url: account.url, key: await createApiKey(node) }).putUser("shop", { bot: true });
  const alice = await Client.open({ ...account, failover: false });
  t.after(() => alice.close());
  assert.equal((await alice.send("shop", "hello")).order, 1);
  const { media } = await alice.media.upload(new Blob(["a file"]));
  assert.equal(await (await alice.media.download(media)).text(), "a file");

  const secure = { ...account, url: "https://chat.test" };
  await assert.rejects(register(secure), { code: "network", message: new RegExp(`407.*through the proxy ${address}$`) });
  process.env.HTTPS_PROXY = "socks5://me:secret@127.0.0.1:1";
  await assert.rejects(register(secure), { message: "HTTPS_PROXY: must be an address such as http://proxy.example.org:3128" });
});
