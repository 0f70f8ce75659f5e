// The moments around a sign-up and a login, in which a user has a device and no keys yet.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Locator } from "playwright-core";
import { AppPage } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

/** What a new device uploads at a login, in order. */
const uploads = ["keys", "certificate"] as const;

/**
 * Logs in, and closes the page before an upload reaches the server. The page itself holds the upload back,
 * because a request can slip past `page.route` while its page unloads.
 */
async function leaveDuringLogin(app: AppPage, user: string, { before }: { before: (typeof uploads)[number] }): Promise<void> {
  await app.page.evaluate((uploadsLeft) => {
    const send = fetch;
    window.fetch = (url, request) => {
      const isUpload = url === `${location.origin}/v1/prekeys` && request?.method === "PUT";
      if (!isUpload || uploadsLeft-- > 0) return send(url, request);
      return new Promise(() => Object.assign(window, { holdsUpload: true }));
    };
  }, uploads.indexOf(before));
  await app.logIn(user);
  await until(`the held upload of the ${before}`, () => app.page.evaluate(() => "holdsUpload" in window));
  await app.leave();
}

test("no plaintext leaves while the other user's app starts", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [anna, other] = await Promise.all([open(), open()]);

  const frames: (string | Buffer)[] = [];
  anna.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => frames.push(payload)));
  const assertNoPlaintext = () => {
    assert.ok(frames.length > 0, "the test has seen no frame of Anna's");
    assert.ok(!frames.some((frame) => frame.includes("secret")), "Anna has sent plaintext");
  };
  /** Fails as soon as plaintext has left, so that a leak does not look like a timeout. */
  const waitWithoutPlaintext = (shown: Locator) => until(String(shown), async () => {
    const isVisible = await shown.isVisible();
    assertNoPlaintext();
    return isVisible;
  });
  await anna.register("anna", "Anna");

  await t.test("a sign-up makes no account until the app can encrypt", async () => {
    const context = other.page.context();
    const posts: string[] = [];
    context.on("request", (request) => request.method() === "POST" && posts.push(request.url()));
    await context.route("**/e2ee*", (route) => route.abort());
    await other.submitRegistration("cleo", "Cleo");
    await other.page.getByRole("alert").getByText("could not load its encryption").waitFor();
    assert.deepEqual(posts, []);
    await context.unrouteAll();
  });

  await t.test("a group that was made during a sign-up is encrypted from its first message", async () => {
    let publish: (() => void) | undefined;
    await other.page.route("**/v1/prekeys", (route) => void (publish = () => void route.continue()), { times: 1 });
    await other.submitRegistration("cleo", "Cleo");
    await until("the upload of the keys", () => publish !== undefined);
    await anna.createGroup("Club", ["cleo"]);
    await anna.button("Not encrypted").waitFor();
    assert.equal(await other.heading("Chats").isVisible(), false);

    publish?.();
    await other.openChat("Club");
    await anna.say("a secret for the club");
    await other.message("a secret for the club").waitFor();
    await anna.button("End-to-end encrypted").waitFor();
    assertNoPlaintext();
  });

  /** Opens Anna's chat with a new user who has logged out, and returns that user's page. */
  async function chatWithLoggedOut(user: string, name: string): Promise<AppPage> {
    const app = await open();
    await app.register(user, name);
    await app.askToLogOut();
    await app.confirmLogOut();
    await anna.startChat(user, name);
    await anna.button("End-to-end encrypted").waitFor();
    return app;
  }

  await t.test("a message for someone who closes the page during a login stays under its padlock", async () => {
    await leaveDuringLogin(await chatWithLoggedOut("ben", "Ben"), "ben", { before: "keys" });
    await anna.say("a secret for Ben");
    const tryAgain = anna.message("a secret for Ben").getByRole("button", { name: "Try again" });
    await waitWithoutPlaintext(tryAgain);
    const refused = await anna.message("a secret for Ben").elementHandle();
    await tryAgain.click();
    await refused?.waitForElementState("hidden");
    await waitWithoutPlaintext(tryAgain);
  });

  await t.test("a message for someone whose new device has keys but no certificate waits, and arrives encrypted", async () => {
    const dora = await chatWithLoggedOut("dora", "Dora");
    await leaveDuringLogin(dora, "dora", { before: "certificate" });
    await anna.say("a secret for Dora");
    await waitWithoutPlaintext(anna.page.getByText("What you send waits here, and leaves when"));
    await anna.waitForTick("a secret for Dora", "Waiting");

    await dora.enter();
    await dora.openChat("Anna");
    await dora.message("a secret for Dora").waitFor();
    assertNoPlaintext();
  });
});
