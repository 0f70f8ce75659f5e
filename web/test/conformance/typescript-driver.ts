// The TypeScript SDK's driver. web/test/conformance/driver.ts has its protocol.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { Client, RookeryError, type LoginOptions, type Message, type StoredEvent } from "../../client/src/index.js";
import { fileStore } from "../../client/src/node.js";
import type { BotOptions, Command, OpenOptions } from "./driver.js";

function print(line: object): void {
  console.log(JSON.stringify(line));
}

async function tokenLogin(user: string, tokenFile: string, issuer?: boolean): Promise<LoginOptions> {
  const tokenSource = (): Promise<string> => readFile(tokenFile, "utf8");
  if (issuer) return { issuerToken: await tokenSource() };
  if (!user) return { tokenSource };
  const token = await tokenSource();
  const { device } = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString()) as { device: number };
  return { credentials: { user, device, token }, tokenSource };
}

async function open({ url, user, store, encrypt, allowPlaintext, password, tokenFile, issuer, stallOn }: OpenOptions): Promise<Client> {
  const login = tokenFile ? await tokenLogin(user, tokenFile, issuer) : { user, password };
  const client = await Client.open({ url, store: store ? fileStore(store) : undefined, encrypt, allowPlaintext, ...login });
  client.on("state", ({ state }) => {
    if (state.status === "closed" && state.error) print({ event: "stopped", reason: state.error.reason });
  });
  client.receive((event) => handle(client, event, stallOn));
  return client;
}

function run({ url, user, password, store, encrypt, failOn, downFile, timeoutMs }: BotOptions & { failOn: string }): Promise<void> {
  let hasHung = false;
  return Client.run({ url, user, password, store: fileStore(store), encrypt, timeout: timeoutMs }, async (message, client) => {
    const { text } = message;
    if (text === undefined) return;
    if (downFile && existsSync(downFile)) throw new Error("the database is down");
    if (text === "profile") await client.account.profile(message.from.user);
    print({ ...lineOf(message), text });
    if (text === "hang" && !hasHung) {
      hasHung = true;
      await once(message.signal, "abort");
      console.error("the handler is cancelled");
      await new Promise(() => undefined);
    }
    const streams = new Map([["stream", ["echo", ": ", text]], ["empty", []]]);
    await message.reply(streams.get(text) ?? `echo: ${text}`);
    if (text === failOn) throw new Error("the handler fails on purpose");
  });
}

function lineOf({ id, from, conversation, protection }: Message): object {
  return { event: "message", id, from: from.user, conversation, encrypted: protection === "encrypted" };
}

async function handle(client: Client, event: StoredEvent, stallOn?: string): Promise<void> {
  if (event.type === "sent") print({ event: "settled", id: event.message.id });
  if (event.type === "failed") print({ event: "settled", id: event.message.id, error: event.error.code });
  if (event.type !== "message") return;
  const { content } = event.message;
  const line = lineOf(event.message);
  if (content.type === "document") {
    const blob = await client.media.download(content.media);
    print({ ...line, file: { name: content.media.name, data: Buffer.from(await blob.arrayBuffer()).toString("base64") } });
  } else {
    const text = content.type === "text" ? content.text : null;
    print({ ...line, text });
    if (text === stallOn) await new Promise(() => undefined);
  }
}

async function execute(client: Client, command: Command): Promise<unknown> {
  switch (command.do) {
    case "send":
    case "queue":
      return (await client[command.do](command.to, command.text)).id;
    case "sendFile": {
      const content = await client.media.upload(new Blob([await readFile(command.path)]), { type: command.photo ? undefined : "document", name: basename(command.path) });
      return (await client.send(command.to, content)).id;
    }
    case "createGroup":
      return (await client.groups.create({ name: command.name, members: command.members, encrypted: command.encrypted })).group;
    case "remove":
      return client.history.remove(command.to, command.id);
    case "logout":
      return client.logout({ discard: command.discard });
    case "close":
      return client.close();
    default:
      throw new Error(`unexpected command ${command.do}`);
  }
}

let client: Client | undefined;
for await (const line of createInterface(process.stdin)) {
  const command = JSON.parse(line) as Command;
  if (command.do === "run") {
    print({ ok: {} });
    process.stdin.destroy();
    await run(command);
    break;
  }
  try {
    if (client) {
      print({ ok: { id: await execute(client, command) } });
    } else {
      client = await open(command as OpenOptions);
      print({ ok: {} });
    }
  } catch (e) {
    if (!(e instanceof RookeryError)) throw e;
    console.error(e.message);
    print({ error: ["other_user", "store_locked"].includes(e.reason) ? e.reason : e.code, reason: e.reason });
  }
}
await client?.close();
