// Starts Chromium for the tests, and watches its pages. The program is $CHROMIUM, or Debian's.

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { networkInterfaces } from "node:os";
import type Axe from "axe-core";
import { chromium, type Browser, type BrowserContext, type LaunchOptions, type Page } from "playwright-core";

// Globals that this file adds to a page.
declare const axe: typeof Axe;
declare function reportViolation(text: string): void;

const executablePath = process.env.CHROMIUM ?? "/usr/bin/chromium";
// The import fails, because a test that failed later could leave its nodes running and never end.
if (!existsSync(executablePath)) throw new Error(`these tests need Chromium, and ${executablePath} does not exist: install it, or set CHROMIUM to its path`);

/** Starts a browser with a fake camera and microphone. It resolves only the given host names, to loopback. */
export function startBrowser({ hosts = [] }: { hosts?: string[] } = {}): Promise<Browser> {
  return chromium.launch(launchOptions(hosts));
}

export function launchOptions(hosts: string[] = []): LaunchOptions {
  const rules = [...hosts.map((host) => `MAP ${host} 127.0.0.1`), "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"];
  return {
    executablePath,
    args: [
      "--no-proxy-server",
      `--host-resolver-rules=${rules.join(", ")}`,
      "--disable-gpu",
      "--use-fake-device-for-media-stream=fps=5",
      "--use-fake-ui-for-media-stream",
      "--allow-loopback-in-peer-connection",
    ],
  };
}

/** Reports whether this process has no network but loopback. WebRTC sends packets on every interface that it finds. */
export function hasOnlyLoopback(): boolean {
  return Object.values(networkInterfaces()).every((addresses = []) => addresses.every(({ internal }) => internal));
}

/** Returns a list that grows with each CSP violation, uncaught error, `alert()` and request to another origin. */
export async function watchForProblems(context: BrowserContext, ...origins: string[]): Promise<string[]> {
  const problems: string[] = [];
  const checkOrigin = (url: string): void => {
    // A blob: URL has the origin of the page that made it.
    if (!origins.includes(new URL(url.replace(/^ws/, "http")).origin)) problems.push(`request to ${url}`);
  };
  context.on("request", (request) => checkOrigin(request.url()));
  context.on("page", (page) => page.on("websocket", (socket) => checkOrigin(socket.url())));
  context.on("weberror", (event) => problems.push(`uncaught ${event.error().stack || event.error().message}`));
  context.on("dialog", (dialog) => {
    problems.push(`${dialog.type()}(${dialog.message()})`);
    void dialog.dismiss();
  });
  await context.exposeFunction("reportViolation", (text: string) => problems.push(`CSP violation: ${text}`));
  await context.addInitScript(() => addEventListener("securitypolicyviolation", (event) => reportViolation(`${event.effectiveDirective} ${event.blockedURI}`)));
  return problems;
}

/** Returns what axe-core rates as serious or critical on the page as it is now, or in the parts that match a selector. */
export async function accessibilityFaults(page: Page, within?: string): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
  return page.evaluate(async (within) => {
    const { violations } = await axe.run(within ?? document, { resultTypes: ["violations"], preload: false });
    return violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => `${id} at ${target.join(" ")}: ${failureSummary}`));
  }, within);
}
