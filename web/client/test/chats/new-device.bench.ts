// Prints how many requests a new device with 500 chats makes until its list and counts are right:
// cd web && node --import tsx client/test/chats/new-device.bench.ts
import { createApiKey, startNode, until } from "../../../test/node.js";
import { openChats } from "../../src/chats/index.js";
import { Client, register } from "../../src/index.js";
import { ServerClient } from "../../src/server/index.js";

const [chatCount, unreadInEach] = [500, 2];
const node = await startNode({ args: ["--shards", "1", "--history", "24h", "--rate-sends", "10000/10000"] });
try {
  const account = { url: node.url, user: "me", password: "correct horse", logger: false } as const;
  await register(account);
  const server = new ServerClient({ url: node.url, key: await createApiKey(node) });
  const first = await Client.open(account);
  first.receive(() => undefined);
  for (let i = 0; i < chatCount; i++) {
    const from = `user${i}`;
    await server.putUser(from);
    await first.send(from, "hello");
    for (let n = 0; n < unreadInEach; n++) await server.send({ from, to: { user: "me" }, payload: "hello" });
  }
  await first.close();

  // A request's round is one more than the last round that had been answered when the request began.
  const client = await Client.open(account);
  const { fetch } = globalThis;
  let [requests, rounds] = [0, 0];
  globalThis.fetch = async (...request) => {
    const round = rounds + 1;
    const response = await fetch(...request);
    [requests, rounds] = [requests + 1, Math.max(rounds, round)];
    return response;
  };

  const { list } = await openChats(client);
  let result: object | undefined;
  list.subscribe(() => {
    const right = list.getSnapshot().filter(({ unread, request }) => unread === unreadInEach && !request);
    if (right.length === chatCount) result ??= { requests, rounds };
  });
  console.log(await until("the list", () => result, 120_000));
  await client.close();
} finally {
  await node.stop();
}
