// Installs the output of npm pack in an empty folder, and uses it as a program would.

import assert from "node:assert/strict";
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { Page } from "playwright-core";
import { build } from "vite";
import { startBrowser } from "../../test/browser.js";
import { example as elementExample, startSite } from "../../test/element-site.js";
import { createApiKey, freeAddress, startCluster, startNode, until } from "../../test/node.js";
import { openChats } from "../src/chats/index.js";
import type { Client } from "../src/index.js";

const run = promisify(execFile);
const source = fileURLToPath(new URL("..", import.meta.url));
const args = ["--shards", "2"];
let folder: string;
let sdk: typeof import("../src/index.js") & typeof import("../src/node.js");

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "rookery-package-"));
  await run("npm", ["pack", "--pack-destination", folder], { cwd: source });
  const [tarball] = await readdir(folder);
  await run("npm", ["install", "--prefix", folder, "--prefer-offline", "--no-audit", "--no-fund", join(folder, tarball)], { cwd: folder });
  await writeFile(join(folder, "sdk.mjs"), 'export * from "@rookery/client"; export * from "@rookery/client/node";');
  sdk = await import(pathToFileURL(join(folder, "sdk.mjs")).href);
});
after(() => rm(folder, { recursive: true, force: true }));

async function signUp(t: TestContext, url: string, user: string, directory?: string): Promise<Client> {
  const account = { url, user, password: "correct horse" };
  await sdk.register(account);
  const client = await sdk.Client.open({ ...account, store: directory === undefined ? undefined : sdk.fileStore(directory) });
  t.after(() => client.close());
  return client;
}

function collect(client: Client, texts: string[]): void {
  client.receive((event) => event.type === "message" && event.message.content.type === "text" && texts.push(event.message.content.text));
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

async function readmeExample(index: number): Promise<string> {
  return [...(await readFile(join(source, "README.md"), "utf8")).matchAll(/```js\n(.*?)\n```/gs)][index][1];
}

test("the README's bot answers, refuses a second copy, survives kill -9, and says that a new store needs approval", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  await writeFile(join(folder, "bot.mjs"), await readmeExample(0));
  const start = (): { bot: ChildProcess; log: string; ended: Promise<unknown[]> } => {
    const bot = spawn(process.execPath, ["bot.mjs"], { cwd: folder, env: { ROOKERY_URL: node.url } });
    t.after(() => bot.kill("SIGKILL"));
    const started = { bot, log: "", ended: once(bot, "close") };
    bot.stderr.on("data", (text) => (started.log += text));
    return started;
  };
  const first = start();
  const account = { url: node.url, user: "alice", password: "correct horse" };
  await sdk.register(account);
  const alice = await sdk.Client.open({ ...account, encrypt: true, store: sdk.memoryStore() });
  t.after(() => alice.close());
  const texts: string[] = [];
  collect(alice, texts);
  await until("the bot's keys", async () => JSON.stringify(await alice.request("POST", "/v1/identities", { users: ["echo"] })).includes("certificate"));
  await alice.send("echo", "one");
  await until("the first answer", () => texts.length > 0);

  const second = start();
  assert.deepEqual(await second.ended, [1, null]);
  assert.match(second.log, /another client is using the store .*echo-store/);
  first.bot.kill("SIGKILL");
  await first.ended;

  const third = start();
  for (const text of numbers(5)) await alice.send("echo", text);
  await until("all answers", () => texts.length >= 6);
  assert.deepEqual(texts, ["one", ...numbers(5)].map((text) => `You said: ${text}`));
  third.bot.kill("SIGINT");
  assert.deepEqual([await third.ended, first.log, third.log], [[0, null], "", ""]);

  await rm(join(folder, "echo-store"), { recursive: true });
  const fourth = start();
  await until("the warning", () => fourth.log.includes("this device needs approval"));
});

test("the README's second example has 15 lines, runs twice, and ends by itself", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  const example = await readmeExample(1);
  assert.ok(example.split("\n").length <= 15);
  await writeFile(join(folder, "hello.mjs"), example);
  for (let i = 0; i < 2; i++) {
    const { stdout, stderr } = await run(process.execPath, ["hello.mjs"], { cwd: folder, env: { ROOKERY_URL: node.url }, timeout: 60_000 });
    assert.deepEqual([stdout, stderr], ["alice: hello\n", ""]);
  }
});

test("the backend examples of the README and the manual run", async (t) => {
  const exampleIn = async (page: string): Promise<string> =>
    (await readFile(join(source, page), "utf8")).split(/```(?:js)?\n/).find((part) => part.includes('from "@rookery/client/server"')) ?? "";
  const [address, secret] = [await freeAddress(), join(folder, "webhook-secret")];
  const hook = `http://${address}`;
  await writeFile(secret, `whsec_${btoa("s".repeat(32))}\n`);
  await writeFile(join(folder, "backend.mjs"), await exampleIn("README.md"));
  await writeFile(join(folder, "hook.mjs"), (await exampleIn("../../docs/developers/webhooks.md")).replace("3000", new URL(hook).port));
  const receiver = spawn(process.execPath, ["hook.mjs"], { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => receiver.kill());
  let printed = "";
  receiver.stdout.on("data", (text) => (printed += text));
  await until("the receiver to refuse an unsigned request", () => fetch(hook, { method: "POST" }).then(({ status }) => status === 401, () => false));
  const node = await startNode({ args: [...args, "--webhook-url", hook, "--before-send-url", hook, "--webhook-secret-file", secret] });
  t.after(() => node.stop());
  await writeFile(join(folder, "api.key"), await createApiKey(node));

  for (const want of ["1n false\n", "1n true\n"]) {
    const { stdout } = await run(process.execPath, ["backend.mjs"], { cwd: folder, env: { ROOKERY_URL: node.url }, timeout: 60_000 });
    assert.equal(stdout, want);
  }
  const bob = await signUp(t, node.url, "bob");
  await assert.rejects(bob.send("alice", "https://example.org"), { reason: "refused", message: /No links/ });
  await bob.send("alice", "grüß dich");
  await until("both events", () => printed.includes("shop On its way\n") && printed.includes("bob grüß dich\n"));
});

test("messages arrive once and in order across kill -9 and a restart of both programs", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  const [aliceStore, bobStore] = [join(folder, "alice"), join(folder, "bob")];
  let [alice, bob] = [await signUp(t, node.url, "alice", aliceStore), await signUp(t, node.url, "bob", bobStore)];
  const [all, texts] = [numbers(200), [] as string[]];
  const orders: number[] = [];
  const listen = (): void => {
    collect(bob, texts);
    alice.receive((event) => event.type === "sent" && orders.push(event.message.order));
  };
  listen();

  const queued = Promise.all(all.slice(0, 150).map((text) => alice.queue("bob", text)));
  await until("the first message", () => texts.length > 0);
  await node.kill();
  await queued;
  await Promise.all([alice.close(), bob.close()]);

  // The stores open without the server.
  [alice, bob] = await Promise.all([aliceStore, bobStore].map((directory) => sdk.Client.open({ url: node.url, store: sdk.fileStore(directory) })));
  t.after(() => Promise.all([alice.close(), bob.close()]));
  listen();
  await Promise.all(all.slice(150).map((text) => alice.queue("bob", text)));
  const before = texts.length;
  await node.start();
  await until("more messages", () => texts.length > before);
  await node.kill();
  await node.start();
  await until("all messages", () => texts.length >= all.length && alice.outbox.length === 0);
  assert.deepEqual(texts, all);
  assert.deepEqual(orders, all.map((text) => Number(text) + 1));
});

test("clients move to another node when theirs dies", async (t) => {
  const nodes = await startCluster({ args });
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  const fetches = t.mock.method(globalThis, "fetch");
  const [alice, bob] = [await signUp(t, nodes[0].url, "alice"), await signUp(t, nodes[0].url, "bob")];
  const [all, texts] = [numbers(100), [] as string[]];
  collect(bob, texts);
  const lists = (): unknown[] => fetches.mock.calls.filter((call) => String(call.arguments[0]).endsWith("/v1/nodes")).map((call) => call.result);
  await until("both clients to ask for the nodes", () => lists().length >= 2);
  await Promise.all(lists());
  await alice.send("bob", all[0]);

  const sends = Promise.all(all.slice(1).map((text) => alice.send("bob", text)));
  await nodes[0].kill();
  await sends;
  await until("all messages", () => texts.length >= all.length);
  assert.deepEqual(texts, all);
  const { media } = await alice.media.upload(new Blob(["after the failover"]));
  assert.equal(await (await bob.media.download(media)).text(), "after the failover");
});

test("the package has the encryption module, and a program that uses it ends by itself", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  const program = (await readmeExample(1))
    .replace("{ Client,", "$& memoryStore,")
    .replace("replaceOldest: true", "encrypt: true, store: memoryStore()")
    .replace("await alice.send", "await bob.encryption.status(); $&")
    .replace("console.log(", "$&(await received).protection, ");
  await writeFile(join(folder, "encrypted.mjs"), program);
  const { stdout, stderr } = await run(process.execPath, ["encrypted.mjs"], { cwd: folder, env: { ROOKERY_URL: node.url }, timeout: 60_000 });
  assert.deepEqual([stdout, stderr], ["encrypted alice: hello\n", ""]);
});

test("the manual's example of the element works in a page that a bundler has built", async (t) => {
  const [site, browser] = await Promise.all([startSite(), startBrowser()]);
  t.after(() => Promise.all([browser.close(), site.stop()]));
  for (const user of ["alice", "bob"]) await site.api("PUT", `/users/${user}`, {});

  const guide = await readFile(join(source, "../../docs/developers/element.md"), "utf8");
  const example = guide.split("```js\n").find((part) => part.includes("defineElement"))?.split("```")[0] ?? assert.fail("the guide has no example");
  await writeFile(join(folder, "page.js"), example.replace("https://chat.example.org", site.node.url));
  const rolldownOptions = { input: join(folder, "page.js"), output: { entryFileNames: "page.js" } };
  await build({ root: folder, base: "/built/", configFile: false, logLevel: "error", build: { outDir: "built", rolldownOptions } });

  const page = await browser.newPage();
  await page.route(`${site.url}/built/**`, (route) => route.fulfill({ path: join(folder, new URL(route.request().url()).pathname) }));
  await page.route(`${site.node.url}/rookery-chat.js`, (route) => route.abort());
  await page.goto(`${site.url}/bare`);
  await page.evaluate('import("/built/page.js")');
  await page.evaluate('document.querySelector("rookery-chat").send("from the package")');
  await until("the message", async () => JSON.stringify(await site.api("GET", "/users/bob/conversations")).includes(btoa("from the package")));
});

test("the first guide's client shows what the guide says", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  await sdk.register({ url: node.url, user: "echo", password: "correct horse" });
  const guide = await readFile(join(source, "../../docs/developers/first-app.md"), "utf8");
  const blocks = [...guide.replaceAll("http://127.0.0.1:8080", node.url).matchAll(/```(\w*)\n(.*?)\n```/gs)];
  const [bot, client, output] = blocks.filter(([, language]) => language !== "sh").map(([, , text]) => text);

  let printed = "";
  for (const program of [bot, client]) {
    const child = spawn(process.execPath, ["--input-type=module", "--eval", program], { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
    t.after(() => child.kill("SIGKILL"));
    child.stdout.on("data", (text) => (printed += text));
  }
  await until("the guide's output", () => printed.includes(output));
});

test("openChats of another copy of the package is refused, because it cannot reach the store", async (t) => {
  const node = await startNode({ args });
  t.after(() => node.stop());
  const client = await signUp(t, node.url, "alice", join(folder, "two-copies"));
  await assert.rejects(openChats(client), { code: "invalid_argument", message: /two copies/ });
  await assert.rejects(openChats(client, { database: false }), { code: "invalid_argument", message: /two copies/ });
});

/** Copies examples/react to where it finds the packed SDK, and links its other dependencies from the workspace. */
async function installReactExample(): Promise<string> {
  const root = join(folder, "react-example");
  await cp(join(source, "../../examples/react"), root, { recursive: true, filter: (path) => basename(path) !== "node_modules" });
  await mkdir(join(folder, "node_modules/@types"), { recursive: true });
  const { dependencies, devDependencies } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
  for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
    await symlink(join(source, "../node_modules", name), join(folder, "node_modules", name));
  }
  return root;
}

/** Returns the records of all IndexedDB databases of the page's origin, as JSON. */
async function everythingStored(page: Page): Promise<string> {
  return JSON.stringify(await page.context().storageState({ indexedDB: true }));
}

test("the guide to orders quotes its example", async () => {
  const guide = await readFile(join(source, "../../docs/developers/orders.md"), "utf8");
  const files = await Promise.all(["backend.ts", "main.tsx", "inbox.tsx"].map((name) => readFile(join(source, "../../examples/react", name), "utf8")));
  const unindented = (text: string) => text.replace(/^ +/gm, "");
  const quotes = [...guide.matchAll(/```ts\n(.*?)\n```/gs)].map(([, code]) => unindented(code));
  assert.deepEqual([quotes.length > 0, quotes.filter((code) => !unindented(files.join()).includes(code))], [true, []]);
});

test("the delivery service logs two tabs in, chats about an order, closes it, and erases a customer", async (t) => {
  const site = new URL(`http://${await freeAddress()}`);
  const guide = await readFile(join(source, "../../docs/developers/orders.md"), "utf8");
  const flags = /rookery serve (.*?) &/s.exec(guide)?.[1].replace("http://127.0.0.1:8000", site.origin).split(/[\s\\]+/) ?? [];
  const [node, browser] = await Promise.all([startNode({ args: [...args, ...flags] }), startBrowser()]);
  t.after(() => Promise.all([browser.close(), node.stop()]));
  const root = await installReactExample();

  // One run of the compiler also checks the element's guide.
  await writeFile(join(root, "guide.tsx"), `${elementExample("tsx")}
    declare function Offer(props: object): null;
    // @ts-expect-error: getToken is a function
    <rookery-chat getToken="token" />;`);
  await run(process.execPath, ["../node_modules/typescript/bin/tsc"], { cwd: root }).catch(({ stdout }) => assert.fail(stdout));
  await writeFile(join(root, ".env"), `VITE_ROOKERY_URL=${node.url}`);
  await build({ root, logLevel: "error" });
  await writeFile(join(root, "api.key"), await createApiKey(node));
  const backend = spawn(process.execPath, ["--import", "tsx", "backend.ts"], { cwd: root, env: { VITE_ROOKERY_URL: node.url, PORT: site.port }, stdio: "inherit" });
  t.after(() => backend.kill("SIGKILL"));
  await until("the backend", () => fetch(site).then(({ ok }) => ok, () => false));

  const enter = async (page: Page, field: string, text: string): Promise<void> => {
    await page.getByPlaceholder(field).fill(text);
    await page.getByPlaceholder(field).press("Enter");
  };
  const logIn = async (user: string): Promise<Page> => {
    const page = await (await browser.newContext()).newPage();
    await page.goto(site.href);
    await enter(page, "Your name", user);
    return page;
  };
  const click = (page: Page, name: string | RegExp) => page.getByRole("button", { name }).click();
  const shows = (page: Page, hasText: RegExp) => page.getByRole("paragraph").filter({ hasText }).waitFor();
  const heading = (page: Page, name: string | RegExp) => page.getByRole("heading", { name }).waitFor();

  // Two tabs at a first visit link one device.
  const context = await browser.newContext();
  await context.addCookies([{ name: "user", value: "alice", url: site.href }]);
  let links = 0;
  context.on("request", (request) => request.url().endsWith("/api/device") && links++);
  const [alice, secondTab] = [await context.newPage(), await context.newPage()];
  await Promise.all([alice, secondTab].map((tab) => tab.goto(site.href).then(() => heading(tab, "0 open, 0 unread"))));
  assert.equal(links, 1);

  const courier = await logIn("courier");
  await click(alice, "Place an order");
  await heading(courier, "1 open, 1 unread");
  await click(alice, /\(1\) Thanks for your order/);
  await enter(alice, "Message", "@dispatch where is it?");
  await shows(alice, /Your order is placed/);
  await enter(alice, "Message", "at seven");
  await click(courier, /\(4\) at seven/);
  await heading(courier, "1 open, 0 unread");
  await courier.getByRole("button", { name: "Like" }).last().click();
  alice.once("dialog", (dialog) => dialog.accept("at eight"));
  await alice.getByRole("button", { name: "Edit" }).last().click();
  for (const page of [alice, courier]) await shows(page, /at eight.*edited.*👍 1/);

  await click(courier, "All orders");
  await click(courier, "Delivered");
  const laptop = await logIn("alice");
  await heading(alice, "0 open, 0 unread");
  await click(laptop, "All orders");
  await click(laptop, "Show");
  for (const page of [alice, courier, laptop]) {
    await heading(page, /Order .*: delivered/);
    await shows(page, /at eight.*edited.*👍 1/);
    await heading(page, "0 open, 0 unread");
    assert.ok(await page.getByPlaceholder("Message").isDisabled());
  }

  // The next person at this browser finds nothing.
  assert.match(await everythingStored(alice), /at eight/);
  await click(alice, "Log out");
  await alice.getByPlaceholder("Your name").waitFor();
  await secondTab.getByRole("navigation").waitFor({ state: "detached" });
  assert.doesNotMatch(await everythingStored(alice), /at eight|refreshToken/);

  await click(laptop, "Erase my account");
  await laptop.getByText("the account is deleted").waitFor();
  await until("the end of the session", async () => (await laptop.context().cookies()).length === 0);
  await courier.getByText("at eight").waitFor({ state: "detached" });
});
