// A company's identity provider and proxy, for the tests.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import Provider from "oidc-provider";
import { freeAddress, until } from "./node.js";

export const api = "urn:acme:chat";

/** Starts a provider with the public client `web`. Its login page takes any user. */
export async function startProvider(apps: string[], names: Record<string, string>): Promise<{ url: string; stop: () => void }> {
  const url = `http://${await freeAddress()}`;
  const provider = new Provider(url, {
    clients: [{ client_id: "web", token_endpoint_auth_method: "none", redirect_uris: apps }],
    pkce: { required: () => true },
    clientBasedCORS: () => true,
    claims: { profile: ["name"] },
    findAccount: (_: unknown, sub: string) => ({ accountId: sub, claims: () => ({ sub, name: names[sub] }) }),
    features: { devInteractions: { enabled: false }, resourceIndicators: { getResourceServerInfo: () => ({ scope: "chat", accessTokenFormat: "jwt" }) } },
  });
  const serve = provider.callback();
  // The package's own login page loads a font from the internet.
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", url);
    if (!pathname.startsWith("/interaction/")) return serve(request, response);
    const accountId = searchParams.get("user");
    if (accountId === null) return response.setHeader("Content-Type", "text/html").end('<form><input name="user" aria-label="Employee"></form>');
    if (accountId === "") return provider.interactionFinished(request, response, { error: "access_denied" });
    const grant = new provider.Grant({ accountId, clientId: "web" });
    grant.addOIDCScope("openid profile");
    grant.addResourceScope(api, "chat");
    return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
  });
  await once(server.listen(Number(new URL(url).port), "127.0.0.1"), "listening");
  return { url, stop: () => server.close().closeAllConnections() };
}

/** Starts nginx with the manual's location once for each path and its node. It returns a function that stops it. */
export async function startProxy(folder: string, address: string, nodes: Record<string, string>): Promise<() => void> {
  const manual = await readFile(new URL("../../docs/web-hosting.md", import.meta.url), "utf8");
  const location = /```nginx\n([^`]*)/.exec(manual)?.[1] ?? "";
  const locations = Object.entries(nodes).map(([path, url]) => location.replaceAll("/chat", path).replace(/http:\/\/[^/]+/, url));
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path .;`);
  const config = `daemon off; master_process off; user root; pid nginx.pid; events {}
    http { access_log off; ${temporary.join(" ")} server { listen ${address}; location / { return 404; } ${locations.join("")} } }`;
  await writeFile(join(folder, "nginx.conf"), config);
  const nginx = spawn("nginx", ["-p", folder, "-c", "nginx.conf", "-e", "stderr"], { stdio: ["ignore", "ignore", "inherit"], env: { PATH: `${process.env.PATH}:/usr/sbin` } });
  const stop = () => void nginx.kill("SIGKILL");
  process.on("exit", stop);
  await until("nginx", () => fetch(`http://${address}/`, { method: "HEAD" }).catch(() => undefined));
  return stop;
}
