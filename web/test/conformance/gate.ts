// A proxy that holds WebSockets back. Without it, a client's connection would replace an expired token before a REST call could use it.

import { once } from "node:events";
import { createServer, request } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { pipeline, type Duplex } from "node:stream";

export interface Gate {
  url: string;
  /** How many WebSockets the client has asked for. */
  dials: number;
  /** How many REST calls the node has refused for their token. */
  refusals: number;
  /** While it is set, REST calls get 502. */
  failing: boolean;
  /** While it is set, new WebSockets fail, so that a client can make REST calls but send no message. */
  dropping: boolean;
  /** Lets WebSockets through. The first REST call that succeeds with a token does so too. */
  open(): void;
  stop(): void;
}

export async function startGate(nodeUrl: string): Promise<Gate> {
  const { hostname: host, port } = new URL(nodeUrl);
  const sockets: Duplex[] = [];
  const ignore = (): void => undefined; // a broken connection is the client's to handle
  let open = ignore;
  const opened = new Promise<void>((resolve) => (open = resolve));

  const server = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    if (path === "/v1/nodes") return void response.end('{"nodes":[]}'); // the list would lead around the gate
    if (gate.failing) return void response.writeHead(502).end();
    const outgoing = request({ host, port, method, path, headers }, (answer) => {
      const status = answer.statusCode ?? 502;
      if (status === 401) gate.refusals++;
      if (status < 300 && headers.authorization) open();
      pipeline(answer, response.writeHead(status, answer.headers), ignore);
    });
    incoming.pipe(outgoing).on("error", () => response.destroy());
  });
  server.on("upgrade", async ({ url, headers }, socket) => {
    gate.dials++;
    if (gate.dropping) return void socket.destroy();
    sockets.push(socket.on("error", ignore));
    await opened;
    if (socket.destroyed) return;
    const node = connect(Number(port), host);
    node.write([`GET ${url} HTTP/1.1`, ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`), "\r\n"].join("\r\n"));
    pipeline(socket, node, socket, ignore);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  const gate: Gate = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    dials: 0,
    refusals: 0,
    failing: false,
    dropping: false,
    open,
    stop() {
      server.close().closeAllConnections();
      for (const socket of sockets) socket.destroy();
    },
  };
  return gate;
}
