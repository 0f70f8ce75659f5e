// Tests how the SDK handles a revoked login, from a table of cases. The Go SDK runs the same table, and must behave in
// the same way. The table's header explains the format.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFile, rename, rm } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { createApiKey, startNode, until, type TestNode } from "../../test/node.js";
import { Client, memoryStore, RookeryError, type ClientOptions, type Credentials } from "../src/index.js";

type Server = TestNode & { key: string };

const { fetch } = globalThis;
/** For each refresh token, a function that records the token's use, and may respond in place of the server. */
const proxies = new Map<unknown, () => Response | undefined>();

async function startServer(t: TestContext, ...args: string[]): Promise<Server> {
  const node = await startNode({ args: [...args, "--shards", "1", "--rate-login", "1000/1000", "--rate-server", "1000/1000"] });
  t.after(() => node.stop());
  return { ...node, key: await createApiKey(node) };
}

async function call({ url }: Server, bearer: string, method: string, path: string, body?: object): Promise<Credentials> {
  const headers = { Authorization: `Bearer ${bearer}`, "Content-Type": "application/json" };
  const response = await fetch(url + path, { method, headers, body: body && JSON.stringify(body) });
  const answer = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${answer}`);
  return JSON.parse(answer || "{}") as Credentials;
}

function reportOf({ code, reason }: { code?: string; reason?: string } = {}): string {
  return code === "unauthenticated" ? reason || code : "error";
}

/** Runs the steps of one line of the table, and returns the results to compare with the line's last three cells. */
async function run(t: TestContext, steps: string[], user: string, server: Server, elsewhere: Server): Promise<string[]> {
  const store = memoryStore();
  let device: Credentials;
  let newest: Credentials; // the last device that was linked in order to evict `device`
  let client: Client | undefined;
  let restore: () => Promise<void>;
  let [source, proxyStatus, report] = ["", 0, ""];
  // `start` resets these three variables. `failures` counts the token source's calls that gave no valid token. Without
  // a token source, it counts the responses that the proxy gave in place of the server.
  let [asked, failures, isElsewhere] = [false, 0, false];
  t.after(() => client?.close());

  const backend = (method: string, path = "", body?: object) => call(server, server.key, method, `/v1/server/users/${user}${path}`, body);
  const newToken = async () => (await backend("POST", `/devices/${device.device}/tokens`)).token;

  async function tokenSource(): Promise<string> {
    const token = source === "works" && (await newToken().catch(() => undefined));
    if (!token || isElsewhere) failures++;
    // After the first failure, never resolve. Otherwise this attempt could outlast the client, and be counted for the
    // next client.
    if (failures > 1) return new Promise(() => undefined);
    if (token) return token;
    if (source === "babbles") return "Not Found";
    if (source === "repeats") return device.token;
    throw source === "refuses" ? new RookeryError("unauthenticated", "logged out") : new Error("the backend is down");
  }

  function proxy(): Response | undefined {
    asked = true;
    if (!proxyStatus) return undefined;
    if (!source) failures++;
    return new Response("", { status: proxyStatus });
  }

  async function start(options?: Partial<ClientOptions>): Promise<void> {
    [asked, failures, isElsewhere] = [false, 0, options?.url === elsewhere.url];
    try {
      client = await Client.open({ url: server.url, store, user, logger: false, tokenSource: source ? tokenSource : undefined, ...options });
    } catch (e) {
      report = reportOf(e as RookeryError);
      return;
    }
    client.receive(() => undefined);
    report = await until("the client's report", () => {
      if (failures > 1) return "retries";
      return client?.state.status === "closed" ? reportOf(client.state.error) : client?.state.status === "online" ? "online" : "";
    });
  }

  async function link(without?: Partial<Credentials>): Promise<void> {
    device = await backend("POST", "/devices", {});
    proxies.set(device.refreshToken, proxy);
    await start({ credentials: { ...device, ...without } });
    await store.write({ "chats/note/text": "a secret" }, true);
  }

  async function stop(): Promise<void> {
    await client?.close();
    client = undefined;
  }

  /** Waits for `step`. If there is a client, also waits until the client has closed, and records its error in `report`. */
  async function ending(step: unknown): Promise<void> {
    await step;
    if (client) report = await until("the client to close", () => (client?.state.status === "closed" ? reportOf(client.state.error) : ""));
  }

  async function whileDown(work: () => Promise<unknown>): Promise<void> {
    await server.kill();
    await work();
    await server.start();
  }

  const actions: Record<string, (() => unknown) | undefined> = {
    link,
    async "link without refresh token"() {
      source = "works";
      await link({ refreshToken: undefined });
    },
    "link without server id": () => link({ serverId: undefined }),
    start,
    "start without user": () => start({ user: undefined }),
    async "start elsewhere"() {
      await call(elsewhere, elsewhere.key, "PUT", `/v1/server/users/${user}`, {});
      await start({ url: elsewhere.url });
    },
    stop,
    logout: () => ending(client?.logout()),
    async expire() {
      const token = await newToken();
      await until("the token to expire", () => call(server, token, "GET", "/v1/devices").then(() => false, (e: Error) => e.message.includes("token_expired")));
    },
    unlink: () => ending(backend("DELETE", `/devices/${device.device}`)),
    "delete account": () => ending(backend("DELETE")),
    ban: () => ending(backend("PUT", "/ban", {})),
    unban: () => backend("DELETE", "/ban"),
    async evict() {
      for (let i = 0; i < 10; i++) newest = await backend("POST", "/devices", { replaceOldest: true });
    },
    "erase evicted": () => call(server, newest.token, "DELETE", "/v1/evicted-devices"),
    backup: async () => (restore = await server.backUp()),
    restore: () => whileDown(restore),
    snapshot: () => whileDown(() => promisify(execFile)("cp", ["-a", server.data, `${server.data}.saved`])), // cp keeps sparse files small
    "roll back": () => whileDown(() => rm(server.data, { recursive: true }).then(() => rename(`${server.data}.saved`, server.data))),
  };

  await backend("PUT", "", {});
  for (const step of steps) {
    const [verb, argument = ""] = step.split(" ");
    if (verb === "source") source = argument;
    else if (verb === "proxy") proxyStatus = Number(argument) || 0;
    else await (actions[step] ?? assert.fail(`unknown step ${step}`))();
  }
  await stop();
  return [report, asked ? "asks" : "silent", (await store.list("chats/note/text")).length > 0 ? "kept" : "erased"];
}

test("the end of a login", { concurrency: 16 }, async (t) => {
  const table = await readFile(new URL("../../../sdk/conformance/logins.txt", import.meta.url), "utf8");
  const [home, hasty, elsewhere] = await Promise.all([startServer(t), startServer(t, "--token-life", "5s"), startServer(t)]);
  t.mock.method(globalThis, "fetch", (url: string, init?: RequestInit) => {
    const body = (typeof init?.body === "string" ? JSON.parse(init.body) : {}) as { refreshToken?: string };
    return Promise.resolve(proxies.get(body.refreshToken)?.() ?? fetch(url, init));
  });

  const cases = table.split("\n").map(async (line, i) => {
    if (line === "" || line.startsWith("#")) return;
    const [story = "", ...wanted] = line.split("|").map((cell) => cell.trim().replace(/.* \/ /, ""));
    const steps = story.split(", ");
    await t.test(`line ${i + 1}: ${story}`, async (t) => {
      const server = steps.includes("backup") || steps.includes("snapshot") ? await startServer(t) : steps.includes("expire") ? hasty : home;
      assert.deepEqual(await run(t, steps, `line${i + 1}`, server, elsewhere), wanted);
    });
  });
  await Promise.all(cases);
});
