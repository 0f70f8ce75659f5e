// A member's rights in a group in which only admins may write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pollText } from "../client/src/chats/rules/polls.js";
import { Client, memoryStore, register, type Content } from "../client/src/index.js";
import { AppPage, password } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

test("where only admins may write, a member votes and deletes its own message", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const ann = await AppPage.open(browser, node.url, { serviceWorkers: "block" });
  await ann.register("ann", "Ann");
  await register({ url: node.url, user: "ben", password });
  const ben = await Client.open({ url: node.url, user: "ben", password, encrypt: true, store: memoryStore(), logger: false });
  t.after(() => ben.close());
  const got: Content[] = [];
  ben.receive((event) => void (event.type === "message" && event.message.protection === "encrypted" && got.push(event.message.content)));
  await ben.encryption.flush();

  const { group } = await ben.groups.create({ name: "Club", members: ["ann"], encrypted: true });
  await ann.openChat("Club");
  await ann.say("mine");
  await until("the message", () => got.length === 1);
  await ben.groups.update(group, { whoMaySend: "ADMINS" });
  await ben.send(group, pollText({ question: "Day?", options: ["Monday", "Friday"], multiple: false }));
  await ann.page.getByText("Only admins can send messages to this group.").waitFor();

  await ann.page.getByRole("group", { name: "Day?" }).getByLabel("Friday").check();
  await until("the vote", () => got.length === 2);
  await ann.messageAction("mine", "Delete for everyone");
  await ann.page.getByRole("dialog").getByRole("button", { name: /^Delete/ }).click();
  await until("the deletion", () => got.length === 3);
  assert.deepEqual(got.slice(1), [{ type: "reaction", emoji: "2" }, { type: "delete" }]);

  await t.test("the list of votes says that it may lack those from the member's absence", async () => {
    await ben.groups.remove(group, "ann");
    await ben.groups.add(group, "ann");
    await ann.button("View votes").click();
    await ann.page.getByRole("dialog").getByText("Some earlier votes may be missing on this device.").waitFor();
    await ann.page.keyboard.press("Escape");
  });

  await t.test("a removal does not overtake the admin's earlier message", async () => {
    await ben.queue(group, "goodbye"); // the message waits for a new sender key, because the members have changed
    await ben.groups.remove(group, "ann");
    await ann.page.getByText("You are not a member of this group.").waitFor();
    await ann.message("goodbye").waitFor();
  });
});
