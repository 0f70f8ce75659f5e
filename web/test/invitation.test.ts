// A server with default settings registers new users by invitation. The tests build on each other.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { AppPage } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { binary, startNode, until } from "./node.js";

const linkIn = (text: string) => /http:\S+#\/register\/\w+/.exec(text)?.[0] ?? "";

test("people register by link", async (t) => {
  const node = await startNode({ args: ["--shards", "1"], open: false });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  await until("the link for the first account", () => linkIn(node.log()) !== "");
  const first = linkIn(node.log());

  await t.test("the printed link creates the first account", async () => {
    const ann = await AppPage.open(browser, node.url);
    await ann.page.goto(first);
    assert.ok(first.endsWith(`/${await ann.page.getByLabel("Invitation link or code").inputValue()}`));
    await ann.register("ann", "Ann");
  });

  await t.test("a stranger is asked for an invitation, and pastes a link with another address", async () => {
    const ben = await AppPage.open(browser, node.url);
    const paste = async (text: string) => {
      await ben.page.getByLabel("Invitation link or code").fill(text);
      await ben.button("Create account").click();
    };
    await ben.submitRegistration("ben", "Ben");
    await ben.page.getByText("This server needs an invitation.").waitFor();
    await paste(first);
    await ben.page.getByText("This invitation is not valid.").waitFor();

    const { stdout } = await promisify(execFile)(binary, ["ctl", "invite", "--admin", node.adminUrl]);
    await paste(linkIn(stdout).replace(node.url, "http://127.0.0.1:1"));
    await ben.page.getByText("No chats yet").waitFor();
  });
});
