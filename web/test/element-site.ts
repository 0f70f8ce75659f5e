// An application that uses <rookery-chat>: a node, and a site on another origin with the examples of docs/developers/element.md.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import ts from "typescript";
import { build, type Rolldown } from "vite";
import { binary, freeAddress, startNode } from "./node.js";

export function example(language: string, nth = 1): string {
  const guide = readFileSync(new URL("../../docs/developers/element.md", import.meta.url), "utf8");
  return guide.split("```" + language + "\n")[nth]?.split("```")[0] ?? assert.fail(`the guide has no example in ${language}`);
}

/** Hydrates its first view, as Next.js does. Only React's development build has strict mode. */
async function reactApp(server: string, loader: string): Promise<string> {
  const source = `
    import React from "react";
    import { hydrateRoot } from "react-dom/client";
    import { renderToString } from "react-dom/server";
    ${example("tsx").replace("https://chat.example.org", server)}
    function Offer({ data }) {
      const [taken, take] = React.useState(false);
      React.useEffect(() => (window.cards++, () => window.cards--), []);
      return <button onClick={() => take(true)}>{taken ? "Taken" : "Take"} {data.price}</button>;
    }
    let root;
    function render(view) {
      if (root) return root.render(view);
      root = hydrateRoot(Object.assign(document.querySelector("main"), { innerHTML: renderToString(view) }), view);
    }
    window.cards = 0;
    window.show = (props) => render(
      <React.StrictMode>{props && <Chat {...props} getToken={(request) => window.getToken(request)} onrookery-unread={(event) => (window.unread = event.detail.count)} />}</React.StrictMode>,
    );`;
  const code = ts.transpile(source, { jsx: ts.JsxEmit.React, target: ts.ScriptTarget.ES2022 });
  const input = fileURLToPath(new URL("react-app.js", import.meta.url));
  const sources: Record<string, string> = { [input]: code, "./rookery-chat.js": loader };
  const built = await build({
    configFile: false,
    logLevel: "error",
    define: { "process.env.NODE_ENV": '"development"' },
    resolve: { alias: { "@rookery/client/element": fileURLToPath(new URL("../client/src/element.ts", import.meta.url)) } },
    plugins: [{ name: "source", enforce: "pre", resolveId: (id) => (id in sources ? id : null), load: (id) => sources[id] }],
    build: { write: false, minify: false, rolldownOptions: { input, output: { codeSplitting: false } } },
  });
  return (built as Rolldown.RolldownOutput).output[0].code;
}

export async function startSite() {
  const url = `http://${await freeAddress()}`;
  const node = await startNode({ args: ["--shards", "1", "--history", "forever", "--cors-origin", url] });
  const key = (await promisify(execFile)(binary, ["ctl", "api-key", "create", "--admin", new URL(node.adminUrl).host, "site"])).stdout.trim();
  const api = async (method: string, path: string, body?: object) => {
    const response = await fetch(`${node.url}/v1/server${path}`, { method, headers: { Authorization: `Bearer ${key}` }, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, text);
    return text && JSON.parse(text);
  };
  /** The user of each device that a page has asked for. */
  const linked: string[] = [];
  const head = `<!doctype html><meta charset="utf-8"><title>Shop</title><input aria-label="Search" autofocus><main></main><script>
    window.getToken = ({ user }) => sessionStorage.broken ? Promise.reject(new Error("no session")) : fetch("/chat-token?user=" + user).then((r) => r.json());
    const add = (properties) => document.body.appendChild(Object.assign(document.createElement("rookery-chat"), { getToken }, properties));
    const codes = [];
    for (const name of ["rookery-error", "rookery-failed"]) addEventListener(name, (event) => codes.push(event.detail.code), true);
  </script>`;
  const script = `<script src="${node.url}/rookery-chat.js"></script>`;
  const copy = await (await fetch(`${node.url}/rookery-chat.js`)).text();
  const withCopy = head + example("html", 2).replace("https://chat.example.org", node.url);
  const routes: Record<string, (user: string) => string | Promise<string>> = {
    "/": () => head + script,
    "/bare": () => head,
    "/guide": () => head + example("html").replace("https://chat.example.org", node.url),
    "/copy": () => withCopy,
    "/rookery-chat.js": () => copy,
    "/old-copy": () => withCopy.replace("/rookery-chat.js", "/old.js"),
    // The first loader that sites could copy. Never update it.
    "/old.js": () => readFileSync(new URL("testdata/first-loader.txt", import.meta.url), "utf8"),
    "/react": () => `${head}<script type="module" src="react.js"></script>`,
    "/react.js": () => reactApp(node.url, copy),
    "/chat-token": async (user) => {
      linked.push(user);
      return JSON.stringify(await api("POST", `/users/${user}/devices`, { replaceOldest: true }));
    },
  };
  // The policy that the guide asks for, and inline scripts for the pages above.
  const policy = `default-src 'self'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval' ${node.url}; style-src ${node.url}; img-src 'self' blob: ${node.url};
    connect-src 'self' ${node.url} ${node.url.replace("http", "ws")}; worker-src blob: ${node.url}`.replace("\n", "");
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", url);
    response.writeHead(200, { "Content-Type": pathname.endsWith(".js") ? "text/javascript" : "text/html", "Content-Security-Policy": policy });
    response.end(await routes[pathname]?.(searchParams.get("user") ?? "alice"));
  });
  await once(server.listen(Number(new URL(url).port), "127.0.0.1"), "listening");
  const stop = () => {
    server.close().closeAllConnections();
    return node.stop();
  };
  return { url, node, api, linked, stop };
}
