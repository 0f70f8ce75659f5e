// Starts and kills real nodes for the tests. The binary is $ROOKERY_BIN, or bin/rookery.

import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const binary = process.env.ROOKERY_BIN ?? fileURLToPath(new URL("../../bin/rookery", import.meta.url));

export interface TestNode {
  url: string;
  adminUrl: string;
  /** The data directory. */
  data: string;
  /** What the node has printed, over all its runs. */
  log(): string;
  /** Sends SIGKILL, and waits for the process to end. */
  kill(): Promise<void>;
  /** Sends SIGSTOP, so that the node keeps its connections and answers nothing. */
  freeze(): void;
  /** Starts the node again, with the same addresses and data. Another program upgrades it. */
  start(nextProgram?: string): Promise<void>;
  /** Makes a backup. The returned function kills the node, and replaces its data with that backup. */
  backUp(): Promise<() => Promise<void>>;
  /** Kills the node and removes its data. */
  stop(): Promise<void>;
}

/** A request may count as 8 of a device's 64 a second, so faster polling would use up its rate limit. */
const longestPauseMs = 125;

/** Polls, ever more slowly, until the condition gives a truthy value, and returns that. */
export async function until<T>(what: string, condition: () => T | Promise<T>, timeoutMs = 60_000): Promise<NonNullable<T>> {
  const deadline = Date.now() + timeoutMs;
  for (let pauseMs = 20; Date.now() < deadline; pauseMs = Math.min(1.1 * pauseMs, longestPauseMs)) {
    const value = await condition();
    if (value) return value;
    await sleep(pauseMs);
  }
  throw new Error(`gave up waiting for ${what}`);
}

// These ports are below the range of outgoing connections, so none takes one during a restart. As in e2e/,
// whose tests may run at the same time, a process reserves a block by listening on its first port.
const [firstPort, endPort, blockSize] = [12_000, 32_000, 1000];

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer().listen(port, "127.0.0.1");
  return once(server, "listening").then(() => server, () => undefined);
}

async function* freePorts(): AsyncGenerator<number, undefined> {
  for (let first = firstPort; first < endPort; first += blockSize) {
    const reservation = await tryListen(first);
    if (!reservation) continue;
    reservation.unref();
    for (let port = first + 1; port < first + blockSize; port++) {
      const server = await tryListen(port);
      if (!server) continue;
      await once(server.close(), "close");
      yield port;
    }
  }
}

const ports = freePorts();

/** Returns a loopback address that is free, and that no other test will get. */
export async function freeAddress(): Promise<string> {
  const { value: port } = await ports.next();
  if (!port) throw new Error(`no block of ports between ${firstPort} and ${endPort} is free`);
  return `127.0.0.1:${port}`;
}

/** Starts a node with further flags of `rookery serve`, and waits until it is ready. Registration is open, unless `open` is false. */
export async function startNode({ args = [], open = true, program = binary, ...given }: { args?: string[]; open?: boolean; listen?: string; program?: string } = {}): Promise<TestNode> {
  if (!existsSync(program)) throw new Error(`${program} is missing; run make build`);
  const data = await mkdtemp(join(tmpdir(), "rookery-web-"));
  const [listen, admin] = [given.listen ?? (await freeAddress()), await freeAddress()];
  let child: ChildProcess | undefined;
  let restoredAt = 0;
  let log = "";
  const killNow = (): void => void child?.kill("SIGKILL");
  const running = (): boolean => child?.exitCode === null && child.signalCode === null;
  const node: TestNode = {
    url: `http://${listen}`,
    adminUrl: `http://${admin}`,
    data: join(data, "node"),
    log: () => log,
    async start(nextProgram = program) {
      program = nextProgram;
      child = spawn(program, ["serve", "--data", join(data, "node"), "--listen", listen, "--admin", admin, ...(open ? ["--registration", "open"] : []), ...args], { stdio: ["ignore", "pipe", "pipe"] });
      for (const stream of [child.stdout, child.stderr]) stream?.on("data", (text: Buffer) => (log += text.toString()));
      await until("the node to be ready", async () => {
        if (!running()) throw new Error(`the node has exited:\n${log}`);
        return fetch(`${node.url}/readyz`).then((response) => response.text().then(() => response.ok), () => false);
      });
    },
    async backUp() {
      const file = join(await mkdtemp(join(data, "backup-")), "backup");
      await promisify(execFile)(program, ["ctl", "backup", "--to", file, "--admin", admin]);
      return async () => {
        await node.kill();
        await rm(node.data, { recursive: true });
        // A restore begins an era, and eras are counted in seconds.
        while (Date.now() < restoredAt + 1000) await sleep(20);
        await promisify(execFile)(program, ["restore", "--from", file, "--data", node.data]);
        restoredAt = Date.now();
      };
    },
    freeze: () => void child?.kill("SIGSTOP"),
    async kill() {
      if (!child || !running()) return;
      killNow();
      await once(child, "exit");
    },
    async stop() {
      process.off("exit", killNow);
      await node.kill();
      await rm(data, { recursive: true, force: true });
    },
  };
  process.on("exit", killNow);
  await node.start().catch(async (e: unknown) => {
    await node.stop();
    throw e;
  });
  return node;
}

/** Returns a new key for the server API. */
export async function createApiKey(node: TestNode): Promise<string> {
  const response = await fetch(`${node.adminUrl}/v1/api-keys`, { method: "POST", headers: { "Content-Type": "application/json" }, body: "{}" });
  if (!response.ok) throw new Error(`create an API key: ${await response.text()}`);
  return ((await response.json()) as { key: string }).key;
}

/** Starts three nodes of one cluster, and waits until it can lose any of them. */
export async function startCluster({ args = [] }: { args?: string[] } = {}): Promise<[TestNode, TestNode, TestNode]> {
  const seed = await freeAddress();
  const nodes: TestNode[] = [];
  try {
    nodes.push(await startNode({ args: ["--gossip", seed, ...args] }));
    while (nodes.length < 3) nodes.push(await startNode({ args: ["--gossip", await freeAddress(), "--join", seed, ...args] }));
    const replicated = async (): Promise<boolean> => /"fullyReplicated": ?true/.test(await (await fetch(`${nodes[0]?.adminUrl}/v1/status`)).text());
    await until("three replicas of every shard", replicated, 180_000);
  } catch (e) {
    await Promise.all(nodes.map((node) => node.stop()));
    throw e;
  }
  return nodes as [TestNode, TestNode, TestNode];
}
