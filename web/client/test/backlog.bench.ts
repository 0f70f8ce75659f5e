// Prints a device's CPU time for each message of an encrypted backlog, from a known contact and from a new one:
// cd web && node --import tsx client/test/backlog.bench.ts [messages] [rounds]
import { startNode, until } from "../../test/node.js";
import { Client, memoryStore, register } from "../src/index.js";

const [messages = 1000, rounds = 3] = process.argv.slice(2).map(Number);
const node = await startNode({ args: ["--shards", "1", "--rate-login", "1000/1000", "--rate-sends", "10000/10000"] });
let users = 0;

async function signUp(): Promise<{ client: Client; reopen: () => Promise<Client> }> {
  const options = { url: node.url, user: `user${users++}`, password: "correct horse", encrypt: true, store: memoryStore(), logger: false } as const;
  await register(options);
  const client = await Client.open(options);
  client.receiveBatch(() => undefined);
  await client.encryption.status();
  return { client, reopen: () => Client.open(options) };
}

async function microseconds(sender: Client, known: boolean): Promise<number> {
  const { client: away, reopen } = await signUp();
  if (known) await away.send(sender.user, "hello");
  await away.close();
  await Promise.all(Array.from({ length: messages }, (_, i) => sender.send(away.user, String(i))));

  const before = process.cpuUsage();
  const back = await reopen();
  let read = 0;
  back.receiveBatch((events) => (read += events.filter((event) => event.type === "message" && event.message.protection === "encrypted").length));
  await until("the backlog", () => read === messages);
  const { user, system } = process.cpuUsage(before);
  await back.close();
  return Math.round((user + system) / messages);
}

try {
  for (let round = 0; round < rounds; round++) {
    const { client: sender } = await signUp();
    const [known, unknown] = [await microseconds(sender, true), await microseconds(sender, false)];
    console.log({ known, unknown, times: (unknown / known).toFixed(2) });
    await sender.close();
  }
} finally {
  await node.stop();
}
