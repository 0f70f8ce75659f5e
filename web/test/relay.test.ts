// A call that can connect only through coturn, which runs with the manual's file as on a cloud's machine: its public
// address is on no interface, and its private one is in a range that the file denies.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { AppPage } from "./app-page.js";
import { hasOnlyLoopback, startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

const [publicAddress, privateAddress] = ["203.0.113.7", "10.0.0.7"];
const [secret, formerSecret] = ["the secret of the node", "the secret of the first credentials"];
const manual = await readFile(new URL("../../docs/operators/web-hosting.md", import.meta.url), "utf8");
const server = "turn:127.0.0.1";
const skip = !hasOnlyLoopback() && "this test needs a network namespace of its own, which make web-test creates on Linux";

/** Keeps the page's connection in `window.connection`, and lets it use only relays. */
const onlyRelays = `window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor(configuration) {
    super({ ...configuration, iceTransportPolicy: "relay" });
    window.connection = this;
  }
}`;
declare const connection: RTCPeerConnection;

async function writeFiles(folder: string): Promise<void> {
  const file = /```ini\n(# turnserver\.conf[^`]*)/.exec(manual)?.[1] ?? "";
  const filled = file.replace("THE CONTENT OF turn.secret", secret).replaceAll("PUBLIC_IP", publicAddress).replaceAll("PRIVATE_IP", privateAddress);
  await writeFile(join(folder, "turnserver.conf"), filled);
  await writeFile(join(folder, "turn.secret"), secret);
}

function isListening(): Promise<boolean> {
  const socket = connect(3478, "127.0.0.1");
  return once(socket, "connect").then(() => true, () => false).finally(() => socket.destroy());
}

/** Returns a function that stops it. The flags name the addresses that it cannot find here, and keep its files in the folder. */
async function startCoturn(t: TestContext, folder: string, ...flags: string[]): Promise<() => Promise<void>> {
  const addresses = ["--listening-ip=127.0.0.1", `--relay-ip=${privateAddress}`];
  const files = ["-c", join(folder, "turnserver.conf"), "--pidfile=pid", "--userdb=users", "--log-file=stdout"];
  const coturn = spawn("turnserver", [...files, ...addresses, ...flags], { cwd: folder, stdio: "ignore" });
  await once(coturn, "spawn");
  const exited = once(coturn, "exit");
  const stop = async () => {
    coturn.kill("SIGKILL");
    await exited;
  };
  process.on("exit", () => coturn.kill("SIGKILL"));
  t.after(stop);
  await until("coturn", isListening);
  return stop;
}

/** The relayed addresses on which the page has received audio or other data. */
function workingRelays({ page }: AppPage): Promise<string[]> {
  return page.evaluate(async () => {
    const stats = (await connection.getStats()) as unknown as Map<string, RTCIceCandidatePairStats & { address: string; port: number }>;
    const pairs = [...stats.values()].filter(({ type, bytesReceived = 0 }) => type === "candidate-pair" && bytesReceived > 4000);
    return pairs.map(({ localCandidateId }) => `${stats.get(localCandidateId)?.address}:${stats.get(localCandidateId)?.port}`);
  });
}

test("a relayed call connects, and reconnects when its credentials are no longer valid", { skip }, async (t) => {
  // A new address would make the browsers of other tests abort their requests. A route does not.
  execFileSync("ip", ["route", "replace", "local", privateAddress, "dev", "lo"]);
  t.after(() => execFileSync("ip", ["route", "delete", "local", privateAddress, "dev", "lo"]));
  const folder = await mkdtemp(join(tmpdir(), "rookery-relay-"));
  t.after(() => rm(folder, { recursive: true }));
  await writeFiles(folder);
  const stopCoturn = await startCoturn(t, folder, `--static-auth-secret=${formerSecret}`);
  // The call begins over UDP, and reconnects over TCP.
  const overTCP = /turn:turn\.example\.org\?transport=tcp/.exec(manual)?.[0].replace("turn.example.org", "127.0.0.1");
  assert.ok(overTCP, "the manual names no server for networks that block UDP");
  const node = await startNode({ args: ["--shards", "1", "--ice-servers", overTCP, "--turn-secret-file", join(folder, "turn.secret")] });
  t.after(node.stop);
  const browser = await startBrowser();
  t.after(() => browser.close());

  // A real credential lasts at least a minute. These end when coturn forgets their secret.
  const username = `${Math.floor(Date.now() / 1000) + 3600}:former`;
  const iceServers = [{ urls: [server], username, credential: createHmac("sha1", formerSecret).update(username).digest("base64") }];
  const enter = async (user: string) => {
    const app = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
    await app.register(user, user);
    await app.page.evaluate(onlyRelays);
    await app.page.route("**/v1/ice", (route) => route.fulfill({ json: { iceServers } }), { times: 1 });
    return app;
  };
  const [ann, ben] = await Promise.all([enter("ann"), enter("ben")]);
  await Promise.all([ann.startChat("ben", "ben"), ben.startChat("ann", "ann")]);
  const connected = () => Promise.all([ann, ben].map((app) => app.call.getByText("Connected", { exact: true }).waitFor()));
  const newRelays = (known: string[] = []) =>
    Promise.all([ann, ben].map((app) => until("sound through a new relay", async () => (await workingRelays(app)).find((relay) => !known.includes(relay)))));

  await ann.button("Voice call").click();
  await ben.button("Accept").click();
  await connected();
  const first = await newRelays();
  assert.deepEqual(first.map((relay) => relay.split(":")[0]), [publicAddress, publicAddress]);

  await stopCoturn();
  await startCoturn(t, folder);
  await newRelays(first);
  await connected();
  assert.deepEqual([...ann.problems, ...ben.problems], []);
});
