// The moments around a sign-up and a login, in which a user has a device and no keys yet.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

test("no plaintext leaves while the other user's app starts", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [anna, other] = await Promise.all([open(), open()]);

  const frames: (string | Buffer)[] = [];
  anna.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => frames.push(payload)));
  const assertNoPlaintext = () => assert.ok(frames.length > 0 && !frames.some((frame) => frame.includes("secret")));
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

  await t.test("a message for someone who closes the page during a login stays under its padlock", async () => {
    const ben = await open();
    await ben.register("ben", "Ben");
    await ben.askToLogOut();
    await ben.confirmLogOut();
    await anna.startChat("ben", "Ben");
    await anna.button("End-to-end encrypted").waitFor();

    await ben.page.route("**/v1/prekeys", (route) => route.abort());
    await ben.logIn("ben");
    await ben.leave();
    await anna.say("a secret for Ben");
    const tryAgain = anna.message("a secret for Ben").getByRole("button", { name: "Try again" });
    await tryAgain.waitFor();
    const refused = await anna.message("a secret for Ben").elementHandle();
    await tryAgain.click();
    await refused?.waitForElementState("hidden");
    await tryAgain.waitFor();
    assertNoPlaintext();
  });
});
