// The chats last as long as the client's store, and belong to its account. These tests use a real node and a file store.
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { startNode, until, type TestNode } from "../../test/node.js";
import { openChats, type ChatsOptions } from "../src/chats/index.js";
import { Client, register } from "../src/index.js";
import { fileStore } from "../src/node.js";

const password = "correct horse";
let node: TestNode;
let root: string;

before(async () => {
  root = await mkdtemp(join(tmpdir(), "rookery-chats-"));
  node = await startNode({ args: ["--shards", "2", "--rate-login", "1000/1000", "--history", "24h"] });
});
after(async () => {
  await node.stop();
  await rm(root, { recursive: true, force: true });
});

const signUp = (...users: string[]) => Promise.all(users.map((user) => register({ url: node.url, user, password })));

/** Starts the user's program, always with the same directory. */
async function run(t: TestContext, user: string, { encrypt, ...options }: ChatsOptions & { encrypt?: boolean } = {}) {
  const store = fileStore(join(root, user));
  const client = await Client.open({ url: node.url, user, password, encrypt, store, replaceOldest: true, logger: false });
  t.after(() => client.close());
  const chats = await openChats(client, { onError: assert.ifError, ...options });
  const listAtStart = chats.list.getSnapshot().map(({ last }) => last?.text);
  await until("the backlog", () => client.state.synced);
  if (encrypt) await client.encryption.status();
  const last = (chat: string) => chats.timeline(chat).getSnapshot().messages.at(-1);
  return { client, chats, store, listAtStart, last };
}

/** Returns the sender's program, once the recipient has read one encrypted message and logged out. */
async function meetAndLogOut(t: TestContext, from: string, to: string) {
  await signUp(from, to);
  const [sender, recipient] = [await run(t, from, { encrypt: true }), await run(t, to, { encrypt: true })];
  const key = await recipient.client.recovery.createKey();
  await sender.chats.timeline(to).send("hello");
  await until("the first message", () => recipient.last(from)?.protection === "encrypted");
  await recipient.client.logout();
  return { ...sender, key };
}

test("an encrypted message that waits for a logged-out user outlasts a restart", async (t) => {
  const first = await meetAndLogOut(t, "ann", "bob");
  await first.chats.timeline("bob").send("when you are back");
  await until("the refusal", () => first.client.outbox.length === 0);
  await first.client.close();

  const second = await run(t, "ann", { encrypt: true });
  assert.deepEqual(second.listAtStart, ["when you are back"]);
  const bob = await run(t, "bob", { encrypt: true });
  await bob.client.recovery.recover(first.key);
  await until("the message", () => bob.last("ann")?.text === "when you are back");
});

test("messages that are written while their recipient logs in keep their order", async (t) => {
  const { chats, key } = await meetAndLogOut(t, "ida", "jon");

  // The second lookup confirms "no devices". Its answer arrives only when Jon has keys.
  const { fetch } = globalThis;
  let lookups = 0;
  let resume: (() => void) | undefined;
  t.mock.method(globalThis, "fetch", async (url: string, request: RequestInit) => {
    const response = await fetch(url, request);
    const isAboutJon = url.endsWith("/v1/identities") && (request.body as string).includes("jon");
    if (isAboutJon && ++lookups === 2) await new Promise<void>((resolve) => (resume = resolve));
    return response;
  });
  const texts = ["4", "5", "6"];
  for (const text of texts) await chats.timeline("jon").send(text);
  await until("the lookup", () => resume);
  const jon = await run(t, "jon", { encrypt: true });
  await jon.client.recovery.recover(key);
  resume?.();

  const shown = () => jon.chats.timeline("ida").getSnapshot().messages.flatMap(({ text }) => (texts.includes(text) ? text : []));
  await until("the messages", () => shown().length === 3);
  assert.deepEqual(shown(), texts);
});

test("a lost device's successor keeps the chats, an unlinked one's does not, and the name's next owner sees none", async (t) => {
  await signUp("eve", "fay");
  const logIn = async (user: string) => {
    const client = await Client.open({ url: node.url, user, password, replaceOldest: true, logger: false });
    t.after(() => client.close());
    return client;
  };
  /** Stops the program, and has ten logins push its device out. */
  async function lose({ client }: { client: Client }) {
    await client.close();
    for (let i = 0; i < 10; i++) await (await logIn("eve")).close();
  }

  const fay = await run(t, "fay");
  let eve = await run(t, "eve");
  await eve.chats.timeline("fay").send("one");
  await until("the delivery", () => eve.last("fay")?.tick === "delivered");
  await lose(eve);
  eve = await run(t, "eve");
  assert.deepEqual(eve.listAtStart, ["one"]);

  await (await logIn("eve")).account.unlink(eve.client.device);
  await until("the end of the device", () => eve.client.state.status === "closed");
  await eve.client.close();
  assert.deepEqual(await eve.store.list("chats/"), []);

  eve = await run(t, "eve");
  await fay.chats.timeline("eve").send("two");
  await until("the answer", () => eve.last("fay")?.text === "two");
  await eve.client.close();
  await (await logIn("eve")).account.delete(password);
  await signUp("eve");
  await (await logIn("eve")).send("fay", "I am new here");
  eve = await run(t, "eve");
  assert.deepEqual(eve.listAtStart, []);
  assert.doesNotMatch(JSON.stringify(await eve.store.list("chats/")), /\\"(one|two)\\"/);
});

test("a logout and erase each leave nothing of the chats", async (t) => {
  await signUp("gus");
  for (const logOut of [false, true]) {
    const { client, chats, store, listAtStart, last } = await run(t, "gus");
    assert.deepEqual(listAtStart, []);
    await chats.timeline("gus").send("a note");
    await until("the server's answer", () => last("gus")?.canEdit);
    assert.notDeepEqual(await store.list("chats/"), []);
    const { mock } = t.mock.method(store, "list");
    await (logOut ? client.logout() : chats.erase());
    assert.ok(!mock.calls.some(({ arguments: [prefix] }) => "chats/file/".startsWith(prefix)), "no file is read");
    assert.deepEqual(await store.list("chats/"), []);
    assert.equal((await store.list("login")).length, logOut ? 0 : 1);
  }
});
