// The backend of a delivery service, with its bot. docs/developers/orders.md explains it.
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { Client } from "@rookery/client";
import { fileStore } from "@rookery/client/node";
import { ServerClient } from "@rookery/client/server";

export interface Order {
  id: string;
  group: string;
  customer: string;
}

const { VITE_ROOKERY_URL: url = "http://127.0.0.1:8080", PORT: port = "8000" } = process.env;
const server = new ServerClient({ url, key: await readFile("api.key", "utf8") });
const [bot, courier] = ["dispatch", "courier"];
/** Stands for your database. */
const orders = new Map<string, Order>();

/** Stands for your session. Here anybody can be any customer, or the courier. */
function userOf(request: IncomingMessage): string {
  const user = /(?:^|; )user=([a-z]+)/.exec(request.headers.cookie ?? "")?.[1];
  if (!user || user === bot) throw new Error("log in first");
  return user;
}

async function linkDevice(user: string) {
  await server.putUser(user);
  return server.linkDevice(user, { deviceName: "browser", replaceOldest: true });
}

async function placeOrder(id: string, customer: string): Promise<void> {
  const { group, notAdded } = await server.putGroupKey(`order-${id}`, {
    name: `Order ${id}`,
    owner: bot,
    members: [customer, courier],
    data: { status: "placed" },
  });
  if (notAdded?.length) throw new Error(`${notAdded[0].user} is not in the order's chat`);
  orders.set(id, { id, group, customer });

  const content = { type: "text", text: "Thanks for your order", custom: { type: "receipt", data: { id } } } as const;
  await server.send({ from: bot, to: { group }, content, idempotencyKey: `receipt-${id}` });
}

async function finishOrder(id: string): Promise<void> {
  const { group, closed } = await server.getGroupKey(`order-${id}`);
  if (closed) return;
  await server.patchGroup(group, { data: { status: "delivered" } });
  await server.closeGroup(group);
}

async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const user = userOf(request);
  const [, , call, id] = (request.url ?? "").split("/");
  if (call === "device") return linkDevice(user);
  if (call === "orders") return [...orders.values()].filter(({ customer }) => user === customer || user === courier);
  if (call === "order") return placeOrder(crypto.randomUUID().slice(0, 8), user);
  if (call === "delivered" && user === courier) return finishOrder(id);
  if (call !== "erase") throw new Error("not allowed");
  // The session ends too, or the next visit would create the account again.
  response.setHeader("Set-Cookie", "user=; Path=/; Max-Age=0");
  return server.deleteUser(user, { purge: true });
}

const site = createServer(async (request, response) => {
  try {
    if (request.method === "POST") return void response.end(JSON.stringify((await answer(request, response)) ?? null));
    const script = /^\/assets\/[\w-]+\.js$/.exec(request.url ?? "")?.[0];
    response.setHeader("Content-Type", script ? "text/javascript" : "text/html");
    response.end(await readFile(`dist${script ?? "/index.html"}`));
  } catch (error) {
    response.writeHead(400, { "Content-Type": "text/plain" }).end(String(error));
  }
});

await server.putUser(bot, { bot: true });
await server.putUser(courier);
site.listen(Number(port), "127.0.0.1");

const credentials = () => server.linkDevice(bot, { deviceName: "Rookery bot", replaceOldest: true });
await Client.run({ url, store: fileStore("bot.store"), credentials }, async (message, client) => {
  if (!message.mentions?.includes(bot)) return;
  const { data } = await client.groups.get(message.conversation);
  await message.reply(`Your order is ${String(data?.status)}`);
});
site.close().closeAllConnections();
