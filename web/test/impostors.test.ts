// Somebody else gets Ben's name or Anna's password, and the app shows that.

import assert from "node:assert/strict";
import { dialog, inspect, node, open, request, story } from "./anna-and-ben.js";
import { password } from "./app-page.js";

story("an edit outlasts a file, a post keeps its audience, and the next owner of Ben's name is a stranger", async ({ anna, ben, annaId, benId }) => {
  await anna.messageAction("Good morning", "Edit");
  await anna.page.getByRole("group", { name: "Editing" }).waitFor();
  await anna.composer.fill("Good day");
  await anna.sendFile("Document", { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") }, "A file");
  assert.equal(await anna.composer.inputValue(), "Good day");
  await anna.button("Save").click();
  await ben.message("Good day").waitFor();

  await anna.page.getByTitle("Chat details").click();
  await anna.page.getByRole("button", { name: /^Add to contacts/ }).click();
  await anna.page.getByRole("button", { name: /^Remove from contacts/ }).waitFor();
  const newPost = async () => {
    await anna.page.reload();
    await anna.button("Status").click();
    await anna.page.getByRole("button", { name: /^New post/ }).click();
  };
  const [except, leftOut] = [anna.page.getByLabel("My contacts except…"), dialog(anna, "New post").getByRole("checkbox")];
  await newPost();
  await except.check();
  await leftOut.check();
  await anna.page.getByRole("textbox", { name: "Text" }).fill("A surprise for Ben");
  await anna.button("Post").click();
  await anna.heading("My status").waitFor();
  await newPost();
  assert.deepEqual([await except.isChecked(), await leftOut.isChecked()], [true, true]);
  await anna.page.getByLabel("Only…").check();
  assert.equal(await leftOut.isChecked(), false);
  await anna.leave();

  await ben.close();
  const { token } = await request("POST", "/v1/devices", { user: benId, password });
  await request("DELETE", `/v1/users/${benId}`, { password }, token);
  const next = await open("desktop");
  await next.register(benId, "Ben");
  await next.startChat(annaId, "Anna");
  await next.say("It is me");
  await next.waitForTick("It is me", "Sent");

  await anna.enter();
  await anna.page.goto(`${node.url}/#/chat/${benId}`);
  const bar = anna.page.getByRole("group", { name: "Message request" });
  await bar.getByText("This is not the person whom you knew").waitFor();
  await anna.page.reload();
  await anna.message("It is me").waitFor();
  assert.match(await anna.timeline.innerText(), /A file.*now belongs to another person.*It is me/s);
  await inspect(anna, "next owner");
  await next.waitForTick("It is me", "Delivered");
  await bar.getByRole("button", { name: "Accept" }).click();
  await next.waitForTick("It is me", "Read");
});

story("what is done with Anna's password alone is shown: a device, a contact and a member", async ({ anna, ben, annaId, benId }) => {
  await anna.createGroup("Parents", [benId]);
  await anna.say("Who fetches?");
  await ben.openChat("Parents");
  await ben.say("I do");
  await anna.message("I do").waitFor();
  const group = /g_[\w-]+/.exec(anna.page.url())?.[0];
  const eve = await open("desktop");
  await eve.register("eve", "Eve");
  await eve.startChat(benId, "Ben");
  await eve.button("End-to-end encrypted").waitFor();

  const { token } = await request("POST", "/v1/devices", { user: annaId, password, deviceName: "script" });
  await anna.page.getByText("A device without encryption keys is linked to your account").waitFor();
  await request("PUT", `/v1/groups/${group}/members/eve`, {}, token);
  await ben.timeline.getByText(/added .*Eve/).waitFor();
  await ben.say("At four");
  await ben.timeline.getByText("(eve) was added by the server or by a link").waitFor();
  await ben.timeline.getByText("A new device logged in as").waitFor();
  await inspect(ben, "unannounced member");

  await request("PUT", "/v1/contacts/eve", undefined, token);
  await anna.button("Status").click();
  await anna.page.getByRole("button", { name: /^New post/ }).click();
  await anna.button("Remove Eve").waitFor();
  await inspect(anna, "unannounced contact");
  await anna.page.getByRole("textbox", { name: "Text" }).fill("On holiday");
  await anna.button("Post").click();
  await anna.page.getByRole("list", { name: "Who can read your posts" }).getByText("Eve").waitFor();
  await inspect(anna, "audience");
});
