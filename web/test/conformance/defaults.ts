// The scenario's third part: with default options, no SDK in $SDKS loses or leaks anything. All drivers write to one peer, who encrypts.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { fileURLToPath } from "node:url";
import { Client, memoryStore, register, type ClientOptions, type Message } from "../../client/src/index.js";
import { startNode, until, type TestNode } from "../node.js";
import { holds } from "./disk.js";
import { Driver, type Answer, type OpenOptions } from "./driver.js";
import { startGate, type Gate } from "./gate.js";
import { link, mint, startIssuerNode } from "./issuer.js";
import { sdks, steps, type Part } from "./steps.js";

interface Cast extends Part {
  /** Alice encrypts, and her store keeps what she has sent. */
  alice: Driver;
  kept: string;
  deleted: string;
}

const password = "correct horse";
const peer = "peer";
const rawPhoto = fileURLToPath(new URL("../../../client/internal/geotag/testdata/photo.tiff", import.meta.url));

let folder: string;
let node: TestNode;
let issuerNode: TestNode;
/** A client behind this gate can log in and out, but cannot send. */
let cutOff: Gate;
let casts: Cast[] = [];
const drivers: Driver[] = [];
const peers: Client[] = [];
const received: Message[] = [];
const step = steps(() => casts, () => drivers);

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "rookery-defaults-"));
  const args = ["--shards", "2", "--password-workers", "4", "--rate-login", "1000/1000"];
  node = await startNode({ args });
  issuerNode = await startIssuerNode(folder, args);
  cutOff = await startGate(node.url);
  cutOff.dropping = true;

  await register({ url: node.url, user: peer, password });
  await startPeer({ url: node.url, user: peer, password });
  await startPeer({ url: issuerNode.url, issuerToken: mint(peer) });
  casts = sdks.map((sdk) => ({ sdk, alice: newDriver(sdk, "alice", { encrypt: true }), kept: newSecret(), deleted: newSecret() }));
});

after(async () => {
  await Promise.all([...peers.map((client) => client.close()), ...drivers.map((driver) => driver.kill())]);
  cutOff?.stop();
  await Promise.all([node?.stop(), issuerNode?.stop()]);
  await rm(folder, { recursive: true, force: true });
});

async function startPeer(login: ClientOptions): Promise<void> {
  const client = await Client.open({ ...login, store: memoryStore(), encrypt: true, logger: false });
  peers.push(client);
  client.receiveBatch((events) => received.push(...events.flatMap((event) => (event.type === "message" ? event.message : []))));
  await client.encryption.status();
}

const newSecret = (): string => `a secret ${randomUUID()}`;
const storeOf = ({ user }: Pick<Driver, "user">): string => join(folder, `${user}.store`);

function newDriver(sdk: string, name: string, options: Partial<OpenOptions> = {}): Driver {
  const user = `${sdk}-${name}`;
  const driver = new Driver(sdk, { url: node.url, user, store: storeOf({ user }), encrypt: false, ...options });
  drivers.push(driver);
  return driver;
}

async function signUp(driver: Driver, options: Partial<OpenOptions> = {}): Promise<void> {
  await register({ url: node.url, user: driver.user, password });
  await driver.start({ password, ...options });
}

/** Makes a user whose store has one message that cannot be sent yet. */
async function withUnsent(sdk: string, name: string, options: Partial<OpenOptions> = {}): Promise<[Driver, string]> {
  const [driver, text] = [newDriver(sdk, name), newSecret()];
  await signUp(driver, { url: cutOff.url, ...options });
  await driver.call({ do: "queue", to: peer, text });
  return [driver, text];
}

/** Acts as the user on a further device, which is the account's newest. */
async function onOtherDevice<T>({ user }: Driver, act: (client: Client) => Promise<T>): Promise<T> {
  const client = await Client.open({ url: node.url, user, password, logger: false });
  return act(client).finally(() => client.close());
}

async function countDevices(driver: Driver): Promise<number> {
  return (await onOtherDevice(driver, (client) => client.account.devices())).length - 1;
}

/** Waits for the last of these texts, and checks that the peer has got no others from the user. */
async function expectTexts({ user }: Driver, texts: string[], conversation = user): Promise<void> {
  const got = (): string[] => received.flatMap(({ from, content, ...m }) => (from.user === user && m.conversation === conversation && content.type === "text" ? content.text : []));
  await until(`the texts of ${user}`, () => got().includes(texts.at(-1) ?? ""));
  assert.deepEqual(got(), texts);
}

function assertRefused({ error, reason }: Answer, want: string): void {
  assert.deepEqual([error, reason], ["failed_precondition", want]);
}

step("a store is refused to a second process, and with a wrong password", async ({ sdk, alice }) => {
  await signUp(alice);
  assert.equal(await newDriver(sdk, "alice").refusal({}), "store_locked");
  await alice.close();
  assert.equal(await alice.refusal({ password: "a wrong password" }), "unauthenticated");
  await alice.start({ password });
});

// The Go SDK may take 5 s to rewrite its file, so a later step looks at the result.
step("an encrypted text is deleted for everyone", async ({ alice, kept, deleted }) => {
  await alice.call({ do: "send", to: peer, text: kept });
  const id = await alice.call({ do: "send", to: peer, text: deleted });
  await expectTexts(alice, [kept, deleted]);
  assert.ok(await holds(storeOf(alice), deleted), "the test cannot find a text in the store");
  await alice.call({ do: "remove", to: peer, id });
  await until("the deletion", () => received.some(({ replyTo, content }) => replyTo === id && content.type === "delete"));
});

step("a photo that cannot be cleaned goes only as a document", async ({ alice }) => {
  assert.equal((await alice.ask({ do: "sendFile", to: peer, path: rawPhoto, photo: true })).error, "may_hold_location");
  await alice.call({ do: "sendFile", to: peer, path: rawPhoto });
});

step("a device without encryption writes into an encrypted chat only with allowPlaintext", async ({ sdk, alice, kept, deleted }) => {
  const group = await alice.call({ do: "createGroup", name: "secret", members: [peer], encrypted: true });
  const plain = newDriver(sdk, "alice", { store: "", password });
  await plain.start();
  for (const to of [group, peer]) assertRefused(await plain.ask({ do: "send", to, text: "refused" }), "encrypted");
  await plain.end();

  await plain.start({ allowPlaintext: true });
  for (const to of [group, peer]) await plain.call({ do: "send", to, text: "allowed" });
  await plain.end();
  await expectTexts(alice, ["allowed"], group);
  await expectTexts(alice, [kept, deleted, "allowed"]);
});

step("without a store, encrypt is refused, and close sends what is queued or reports its loss", async ({ sdk }) => {
  const [bob] = await withUnsent(sdk, "bob", { store: "" });
  assertRefused(await bob.ask({ do: "close" }), "unsent");
  await bob.end();

  assert.equal(await bob.refusal({ store: "", password, encrypt: true }), "invalid_argument");

  await bob.start({ store: "", password });
  await bob.call({ do: "queue", to: peer, text: "just before the close" });
  await bob.call({ do: "close" });
  await bob.end();
  await expectTexts(bob, ["just before the close"]);
});

step("a logout refuses to lose a message, unless it is told to discard", async ({ sdk }) => {
  const [carol, text] = await withUnsent(sdk, "carol");
  assertRefused(await carol.ask({ do: "logout", discard: false }), "unsent");
  assert.deepEqual([await holds(storeOf(carol), text), await countDevices(carol)], [true, 1]);

  await carol.call({ do: "logout", discard: true });
  assert.equal(await holds(storeOf(carol), text), false);
  assert.equal(await countDevices(carol), 1, "only the test's own first device is left");
  await carol.end();
});

step("the deleted text has left the store's files", async ({ alice, kept, deleted }) => {
  await until("the text to leave the store", async () => !(await holds(storeOf(alice), deleted)), 10_000);
  assert.ok(await holds(storeOf(alice), kept));
});

step("a logout first sends what is queued, and leaves no text in the store's files", async ({ alice, kept, deleted }) => {
  const last = [newSecret(), newSecret(), newSecret()];
  for (const text of last) await alice.call({ do: "queue", to: peer, text });
  await alice.call({ do: "logout", discard: false });
  for (const text of [kept, ...last]) assert.equal(await holds(storeOf(alice), text), false);
  await alice.end();
  await expectTexts(alice, [kept, deleted, "allowed", ...last]);
});

step("the password links a device that is gone at once, and only the same account inherits its outbox", async ({ sdk }) => {
  const [dave, inherited] = await withUnsent(sdk, "dave");
  await dave.end();
  await onOtherDevice(dave, (client) => client.account.unlink(client.device - 1));
  await dave.start({ password });
  await expectTexts(dave, [inherited]);
  await dave.end();

  const [erin, former] = await withUnsent(sdk, "erin");
  await erin.end();
  await onOtherDevice(erin, (client) => client.account.delete(password));
  await signUp(erin);
  assert.equal(await holds(storeOf(erin), former), false);
  await erin.call({ do: "send", to: peer, text: "from the name's next owner" });
  await expectTexts(erin, ["from the name's next owner"]);
  await erin.end();
});

step("a store opens neither while its token function fails, nor as another device while its own is linked", async ({ sdk }) => {
  const frank = newDriver(sdk, "frank", { url: issuerNode.url, encrypt: true });
  async function newDevice(): Promise<string> {
    const tokenFile = join(folder, randomUUID());
    await writeFile(tokenFile, mint(frank.user, await link(issuerNode, frank.user)));
    return tokenFile;
  }
  const tokenFile = await newDevice();
  await frank.start({ tokenFile });
  await frank.call({ do: "send", to: peer, text: "before" });
  await frank.end();

  assert.ok(await frank.refusal({ user: "", tokenFile: join(folder, "missing") }), "the store has opened");
  assert.equal(await frank.reasonOfEnd({ tokenFile: await newDevice() }), "has_device");

  await frank.start({ tokenFile });
  await frank.call({ do: "send", to: peer, text: "with the same keys" });
  await frank.end();
  await expectTexts(frank, ["before", "with the same keys"]);
  assert.deepEqual(received.filter(({ from }) => from.user === frank.user).map(({ protection }) => protection), ["encrypted", "encrypted"]);
});
