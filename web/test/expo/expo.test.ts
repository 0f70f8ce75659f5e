// No phone runs in a test. So this exports examples/expo as a phone would get it, and then runs the example and the SDK
// in Hermes's shell, against a real node. engine/ has the program in Hermes, and phone.ts stands for the phone.

import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test, type TestContext } from "node:test";
import type { ChatMessage, ChatSummary } from "../../client/src/chats/index.js";
import { Client, register, type Message } from "../../client/src/index.js";
import { freeAddress, startNode, until, type TestNode } from "../node.js";
import { baselineJpeg } from "../samples.js";
import { Phone } from "./phone.js";
import { bundleForShell, exportApp, install, run } from "./project.js";

const password = "correct horse";
let folder: string;
let project: string;
let exported: string[];
let bundle: string;
let node: TestNode;

const pushes: { path: string; body: string }[] = [];
const apns = createServer(async (request, response) => {
  pushes.push({ path: request.url, body: await text(request) });
  response.end();
});

async function startApns(): Promise<string[]> {
  const url = new URL(`http://${await freeAddress()}`);
  await once(apns.listen(Number(url.port), url.hostname), "listening");
  const keyFile = join(folder, "apns.p8");
  await writeFile(keyFile, generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  const settings = { url: url.origin, "key-file": keyFile, "key-id": "ABC123DEFG", "team-id": "DEF123GHIJ", topic: "org.example.chat" };
  return Object.entries(settings).flatMap(([name, value]) => [`--push-apns-${name}`, value]);
}

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "rookery-expo-"));
  const listen = await freeAddress();
  project = await install(folder);
  exported = await exportApp(project);
  bundle = await bundleForShell(project, `http://${listen}`);
  node = await startNode({ listen, args: ["--shards", "2", ...(await startApns())] });
});

after(async () => {
  await node?.stop();
  apns.close();
  await rm(folder, { recursive: true, force: true });
});

/** A phone with empty storage. `files` returns the bytes of all its files. */
async function newPhone(t: TestContext): Promise<{ start(): Phone; files(): Promise<string> }> {
  const storage = await mkdtemp(join(folder, "phone-"));
  return {
    start() {
      const phone = new Phone(project, storage, bundle);
      t.after(() => phone.kill());
      return phone;
    },
    async files() {
      const files = (await readdir(storage, { withFileTypes: true })).filter((entry) => entry.isFile());
      return (await Promise.all(files.map(({ name }) => readFile(join(storage, name), "latin1")))).join();
    },
  };
}

async function signUp(user: string): Promise<{ url: string; user: string; password: string }> {
  const account = { url: node.url, user, password };
  await register(account);
  return account;
}

/** A client in Node, with the messages that it has received. */
async function peer(t: TestContext, user: string): Promise<[Client, Message[]]> {
  const client = await Client.open({ ...(await signUp(user)), logger: false });
  t.after(() => client.close());
  const messages: Message[] = [];
  client.receive((event) => event.type === "message" && messages.push(event.message));
  return [client, messages];
}

async function openOnPhone(t: TestContext, user: string): Promise<Phone> {
  const phone = (await newPhone(t)).start();
  await phone.shows("Log in");
  await phone.run("open", await signUp(user));
  return phone;
}

function messagesOn(phone: Phone, conversation: string): Promise<ChatMessage[]> {
  return phone.run("messages", conversation);
}

async function logIn(phone: Phone, user: string, typed = password): Promise<void> {
  await phone.use("User", "onChangeText", user);
  await phone.use("Password", "onChangeText", typed);
  await phone.use("Log in");
}

test("the example has no type errors, and compiles to Hermes's bytecode for Android and iOS", async () => {
  await run(project, "npx", ["tsc"]);
  assert.deepEqual(exported.flatMap((path) => /\/(\w+)\/[^/]+\.hbc$/.exec(path)?.[1] ?? []).sort(), ["android", "ios"]);
});

test("the example chats, resumes offline without a form, loses nothing when it is killed, and logs out", async (t) => {
  const [bob, received] = await peer(t, "bob");
  await (await Client.open({ ...(await signUp("alice")), logger: false })).close();
  const device = await newPhone(t);
  let phone = device.start();
  const refuseWrongPassword = async (): Promise<void> => {
    await logIn(phone, "alice", "wrong password");
    await until("the refusal", () => phone.alerts.pop());
    await phone.shows("Log in");
  };

  await refuseWrongPassword();
  await bob.send("alice", "grüß dich 👋"); // it waits for a device that has been uninstalled
  await logIn(phone, "alice");
  await phone.shows("bob (1) grüß dich 👋");
  await phone.use("bob");
  await phone.use("Accept");
  await phone.enter("Message", "at seven");
  await phone.shows("alice: at seven delivered");
  bob.read("alice", received[0].order);
  await phone.shows("alice: at seven read");
  assert.deepEqual([phone.alerts, phone.log], [[], []]);

  await node.kill();
  await phone.enter("Message", "or at eight");
  await phone.shows("alice: or at eight waiting");
  await phone.kill();
  phone = device.start();
  await phone.use("bob");
  const lines = await phone.shows("alice: or at eight waiting");
  assert.deepEqual(lines.slice(0, -1), ["Back", "bob", "alice: or at eight waiting", "alice: at seven read", "bob: grüß dich 👋"]);

  await node.start();
  await phone.shows("alice: or at eight delivered");
  assert.deepEqual(received.map(({ content }) => content.type === "text" && content.text), ["at seven", "or at eight"]);

  await phone.run("remount");
  await phone.use("Log out");
  await phone.use("Cancel");
  await phone.use("Log out");
  assert.match(await device.files(), /at seven/);
  await phone.use("Erase and log out");
  await phone.shows("Log in");
  assert.doesNotMatch(await device.files(), /at seven|refreshToken/);
  await refuseWrongPassword();
});

test("a phone that was unlinked shows no chats, and needs the password again", async (t) => {
  const [laptop] = await peer(t, "carol");
  const device = await newPhone(t);
  let phone = device.start();
  await logIn(phone, "carol");
  await phone.shows("carol: online");

  const [lost] = (await laptop.account.devices()).filter(({ current }) => !current);
  await laptop.account.unlink(lost.device);
  assert.ok(!(await phone.shows("carol: closed")).includes("Write to"));

  await phone.kill();
  phone = device.start();
  await phone.shows("Log in");
});

test("in the background, the app sends what waits, disconnects and gets a push; it reconnects when it returns", async (t) => {
  const [erin, received] = await peer(t, "erin");
  const phone = await openOnPhone(t, "dave");
  const reaches = (status: string) => until(status, async () => (await phone.run("status")) === status);
  assert.match(await phone.run("setPushTarget", { fcm: { token: "no-such-service" } }), /^failed_precondition/);
  assert.equal(await phone.run("setPushTarget", { apns: { token: "00fc13ad", sandbox: true } }), "accepted");
  await reaches("online");

  await phone.run("sendAndLeave", "erin", "on my way");
  await until("the message", () => received.length > 0);
  await reaches("offline");
  await erin.send("dave", "where are you?");
  const { path, body } = await until("the push", () => pushes[0]);
  assert.deepEqual([path, JSON.parse(body).rookery.conversation], ["/3/device/00fc13ad", { user: "erin" }]);
  assert.deepEqual(await phone.run("state"), { status: "offline", synced: false });

  phone.tell("appState", "active");
  await until("the answer", async () => (await messagesOn(phone, "erin")).some(({ text }) => text === "where are you?"));
  await phone.run("deletePushTarget");
  assert.deepEqual(phone.log, []);
});

test("files go as bytes and without their location, also one that waited through a restart", async (t) => {
  const [grace, received] = await peer(t, "grace");
  const device = await newPhone(t);
  let phone = device.start();
  await phone.run("open", await signUp("frank"));
  const nextFile = async (): Promise<[string, Buffer]> => {
    const { content } = await until("the file", () => received.pop());
    assert.ok("media" in content);
    return [content.media.contentType, Buffer.from(await (await grace.media.download(content.media)).arrayBuffer())];
  };

  phone.tell("appState", "background");
  await until("the phone to be offline", async () => (await phone.run("status")) === "offline");
  await phone.run("sendFile", "grace", btoa(baselineJpeg()), { type: "image", contentType: "image/jpeg" });
  await phone.kill();
  phone = device.start();
  await phone.run("open", { url: node.url });
  const [photoType, photo] = await nextFile();
  assert.deepEqual([photoType, baselineJpeg().includes("Berlin"), photo.includes("Berlin")], ["image/jpeg", true, false]);

  const movie = await readFile(new URL("../../../client/internal/geotag/testdata/xyz.mov", import.meta.url));
  await phone.run("upload", "grace", movie.toString("base64"), { contentType: "video/quicktime" });
  const [videoType, video] = await nextFile();
  const location = Buffer.from("\xa9xyz", "latin1");
  assert.deepEqual([videoType, video.length, movie.includes(location), video.includes(location)], ["video/quicktime", movie.length, true, false]);

  const large = randomBytes(140_000); // it goes in two parts
  await phone.run("sendFile", "grace", large.toString("base64"), { type: "document" });
  assert.ok((await nextFile())[1].equals(large));
  const { id } = await grace.send("frank", await grace.media.upload(large));
  await until("the answer", async () => (await messagesOn(phone, "grace")).some((message) => message.id === id));
  assert.equal(await phone.run("file", "grace", id), large.toString("base64"));
  assert.deepEqual(phone.caching, ["private, no-store"]);

  assert.equal(Buffer.from(await phone.run<string>("exportAccount"), "base64").toString("latin1", 0, 2), "PK");
  assert.deepEqual(phone.log, []);
  assert.deepEqual(await phone.run("refusals"), ["invalid_argument", "AbortError", "closed"]);
});

test("the model has groups, names, typing, quotes, changes, mutes and clearing", async (t) => {
  const [judy, received] = await peer(t, "judy");
  const phone = await openOnPhone(t, "ivan");
  const newest = async (chat: string) => (await messagesOn(phone, chat)).at(-1);
  await judy.account.update({ name: "Judy K." });
  await phone.run("inChat", "judy", "send", "hello");
  const first = await until("the message", () => received.pop());
  await until("the name", async () => (await phone.run("nameOf", "judy")) === "Judy K.");

  await until("the typing", async () => (judy.typing("ivan"), (await phone.run<string[]>("typists", "judy")).includes("judy")));
  const reply = await judy.send("ivan", "who is it?", { replyTo: first.id });
  await until("the quote", async () => (await newest("judy"))?.quote?.text === "hello");
  await phone.run("inChat", "judy", "edit", first.id, "Ivan here");
  await phone.run("inChat", "judy", "react", reply.id, "👍");
  await until("both changes", () => received.length === 2);
  assert.deepEqual(received.map(({ content }) => content.type), ["edit", "reaction"]);

  await phone.run("inChat", "judy", "mute");
  assert.equal((await phone.run<ChatSummary[]>("summaries"))[0].muted, true);
  await phone.run("inChat", "judy", "clear");
  assert.deepEqual(await messagesOn(phone, "judy"), []);

  const { group } = await judy.groups.create({ name: "Hikers", members: ["ivan"] });
  await judy.send(group, "ready, @ivan?", { mentions: ["ivan"] });
  await until("the group", async () => (await phone.run<ChatSummary[]>("summaries")).some((chat) => chat.group?.name === "Hikers" && chat.mentioned));
  assert.deepEqual(phone.log, []);
});

test("a deleted text leaves the database and its log", async (t) => {
  const [mia] = await peer(t, "mia");
  const device = await newPhone(t);
  const phone = device.start();
  await phone.run("open", await signUp("leo"));
  const isStored = async () => (await device.files()).includes("a regret");

  const { id } = await mia.send("leo", "a regret");
  await until("her text", isStored);
  await mia.send("leo", { type: "delete" }, { replyTo: id });
  await until("her text to be gone", async () => !(await isStored()));

  await phone.run("inChat", "mia", "delete", await phone.run("inChat", "mia", "send", "a regret"));
  await until("his text to be gone", async () => !(await isStored()));
});

test("encryption, missing randomness and a second client are refused, and link no device", async (t) => {
  const [laptop] = await peer(t, "heidi");
  const phone = (await newPhone(t)).start();
  const account = { url: node.url, user: "heidi", password };
  assert.equal(await phone.run("tryOpen", { ...account, encrypt: true }), "failed_precondition no_webassembly");
  assert.equal(await phone.run("withoutCrypto", account), "failed_precondition no_randomness");

  await phone.run("open", account);
  assert.equal(await phone.run("tryOpen", account), "store store_locked");
  assert.equal((await laptop.account.devices()).length, 2);
});

test("the store keeps any text, writes in order, and leaves nothing of a write that fails", async (t) => {
  const phone = (await newPhone(t)).start();
  const keys = ["k/\0a", "k/\0b", "k/%0000", "k/_", "k/\ud7ff", "k/😀", "k/\ufeff", "k/\uffff"];
  const records = keys.map((key) => [key, `${key}'"\\`]);
  const writes = [{ ...Object.fromEntries(records), k: "first", "k/gone": "" }, { k: "second", "k/gone": null }, { k0: "007" }];
  assert.deepEqual(await phone.run("write", "any.db", ...writes), ["accepted", "accepted", "accepted"]);
  assert.deepEqual(await phone.run("list", "any.db", ""), [["k", "second"], ...records, ["k0", "007"]]);
  assert.deepEqual(await phone.run("list", "any.db", "k/"), records);
  assert.deepEqual(await phone.run("list", "any.db", "k/\0"), records.slice(0, 2));

  const db = phone.database("any.db");
  db.exec("CREATE TRIGGER refuse BEFORE INSERT ON rookery_records WHEN new.key = 'refused' BEGIN SELECT RAISE(FAIL, 'no'); END; PRAGMA max_page_count = 16");
  const failing = [{ k0: null, k: "third", refused: "" }, { k0: null, large: "x".repeat(1 << 17) }, { k1: "later" }];
  assert.deepEqual(await phone.run("write", "any.db", ...failing), ["store", "store storage_full", "accepted"]);
  assert.deepEqual(await phone.run("list", "any.db", ""), [["k", "second"], ...records, ["k0", "007"], ["k1", "later"]]);
});

// Stores under two names of one file share nothing in memory, like those of two processes.
test("a process cannot write after another has opened its store, until it opens the store again", async (t) => {
  const phone = (await newPhone(t)).start();
  const [app, extension] = ["shared.db", "./shared.db"];
  for (const file of ["records.sql", "lease.sql"]) phone.database(app).exec(await readFile(new URL(`testdata/${file}`, import.meta.url), "utf8"));
  for (const [earlier, later] of [[app, extension], [extension, app]]) {
    await phone.run("claim", earlier);
    await phone.run("claim", later);
    assert.deepEqual(await phone.run("write", later, { owner: later }), ["accepted"]);
    assert.deepEqual(await phone.run("write", earlier, { owner: earlier }, { owner: null }), ["store store_locked", "store store_locked"]);
    assert.deepEqual(await phone.run("list", later, "owner"), [["owner", later]]);
  }
});

test("the store reads its first format", async (t) => {
  const phone = (await newPhone(t)).start();
  phone.database("first.db").exec(await readFile(new URL("testdata/records.sql", import.meta.url), "utf8"));
  assert.deepEqual(await phone.run("list", "first.db", ""), [["a\0b", "100% grün 😀"], ["owner", "alice"]]);
});
