// Anna writes to Ben, who loses his device in several ways. Either he reads her message, or she sees that he could not.

import assert from "node:assert/strict";
import { couldNotRead, dialog, enterKey, errand, inspect, makeKey, open, placeholder, story } from "./anna-and-ben.js";
import type { AppPage } from "./app-page.js";

story("Anna writes while Ben is logged out, and has to tap when he is back with another key", async ({ anna, ben, annaId, benId }) => {
  await ben.askToLogOut();
  await ben.page.getByRole("alert").getByText("This browser has the only copy of your chats").waitFor();
  await ben.button("Make a recovery key").waitFor();
  await inspect(ben, "logout warning");
  await ben.confirmLogOut();

  await anna.say(errand);
  await anna.page.getByText(/Ben.* is logged out/).waitFor();
  await anna.messageAction("Morning!", "👍");
  await inspect(anna, "no device");

  await ben.logIn(benId);
  await ben.startChat(annaId, "Anna");
  await ben.button("End-to-end encrypted").waitFor();
  await anna.message(errand).getByText("Not sent. The safety number changed while this waited.").waitFor();
  await anna.chatRow("Ben").getByRole("img", { name: "Not sent" }).first().waitFor();
  await anna.say("Is that you?");
  await ben.message("Is that you?").waitFor();
  assert.deepEqual(await ben.texts(), ["Is that you?"]);

  await anna.button("Try again").click();
  await ben.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
  await anna.button("Send again").click();
  await anna.message("Morning!").getByRole("group", { name: "Reactions" }).waitFor();
});

story("what Anna sends while Ben is logged out waits through a reload, and leaves in order when he is back", async ({ anna, ben, benId }) => {
  await ben.askToLogOut();
  const key = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.confirmLogOut();

  await anna.messageAction("Good morning", "Edit");
  await anna.say("Good day");
  await anna.page.getByText(/Ben.* is logged out/).waitFor();
  await anna.say(errand);
  await anna.sendFile("Photos and videos", await anna.drawPhoto("flag.png", 40, 20), "The flag");
  await anna.say("And milk");
  await anna.composer.fill("Also");
  await anna.page.reload();
  await anna.message("Good day").waitFor();
  await anna.waitForTick("And milk", "Waiting");
  await anna.askToLogOut();
  await anna.page.getByRole("alert").getByText(/^4 messages will not be sent\. 1 draft will be deleted\. .*Ben/).waitFor();
  await dialog(anna, "Log out?").getByRole("button", { name: "Cancel" }).click();
  await anna.createGroup("Notes", []);
  await anna.say("Not held up");
  await anna.message("Not held up").getByRole("img", { name: /^(Sent|Delivered|Read)$/ }).waitFor();

  await ben.logIn(benId);
  await ben.button("Enter your recovery key").click();
  await enterKey(ben, key);
  await ben.openChat("Anna");
  await ben.message("And milk").waitFor();
  assert.deepEqual(await ben.texts(), ["Good day", "Morning!", errand, "The flag", "And milk"]);
  assert.deepEqual((await ben.photo("The flag")).halves, ["red", "blue"]);
});

story("Ben loses his browser and resets his key: Anna's ticks go back until she sends it again", async ({ anna, ben, benId }) => {
  await anna.button("End-to-end encrypted").click();
  await anna.button("Mark as verified").click();
  await anna.page.getByText("You have verified this number.").waitFor();
  await anna.button("Close").click();
  await anna.createGroup("Parents", [benId]);
  await anna.say("Welcome");
  await ben.chatRow("Parents").getByText("Welcome").waitFor({ state: "attached" });
  await ben.close();
  for (const chat of ["Ben", "Parents"]) {
    await anna.openChat(chat);
    await anna.say(errand);
    await anna.waitForTick(errand, "Sent");
  }

  const fresh = await open("phone");
  await fresh.logIn(benId);
  await fresh.button("Help").click();
  await fresh.button("I have lost my other devices").click();
  await fresh.button("Reset").click();
  await fresh.button("Done").click();
  await fresh.openChat("Parents");
  await fresh.timeline.getByText(placeholder).waitFor();
  await inspect(fresh, "placeholder");

  await anna.chatRow("Parents").getByRole("img", { name: couldNotRead }).waitFor();
  await anna.page.reload();
  await anna.message(errand).getByText(couldNotRead).waitFor();
  assert.equal(await anna.message(errand).getByRole("img", { name: /^(Delivered|Read)$/ }).count(), 0);
  await inspect(anna, "could not read");
  await anna.messageAction(errand, "Details");
  await dialog(anna, "Message details").getByText("Could not read it").waitFor();
  await anna.button("Close").click();

  // A password is enough for a reset, so the number that she verified stops her first.
  await anna.button("Send again").click();
  await anna.button("Accept without verifying").click();
  await anna.button("Accept without verifying").waitFor({ state: "hidden" });
  await anna.button("Close").click();
  await anna.button("Send again").click();
  await fresh.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
  assert.equal(await fresh.timeline.getByText(placeholder).count(), 0);
  assert.deepEqual(await anna.texts(), ["Welcome", errand]);

  // The direct message was encrypted only for the lost device.
  await anna.openChat("Ben");
  await anna.message(errand).getByText(couldNotRead).waitFor();
  await anna.button("Send again").click();
  await fresh.openChat("Anna");
  await fresh.message(errand).waitFor();
  await anna.waitForTick(errand, "Read");
});

story("Ben joins by Anna's link, and she edits while he is logged out: after both have recovered, she is told", async ({ anna, ben, annaId, benId }) => {
  await anna.createGroup("Family", []);
  await anna.say("Welcome");
  await anna.waitForTick("Welcome", "Sent");
  await anna.page.getByTitle("Chat details").click();
  await anna.page.getByRole("button", { name: /^Invite with a link/ }).click();
  await anna.button("Create link").click();
  await ben.page.goto(await anna.page.getByRole("textbox", { name: "Invite link" }).inputValue());
  await anna.page.keyboard.press("Escape");
  await ben.button("Join").click();
  await anna.timeline.getByText(/You gave .*Ben.* access to new messages/).waitFor();
  await anna.say("Meet at noon");
  await anna.waitForTick("Meet at noon", "Read");
  assert.equal(await anna.timeline.getByText("added by the server").count(), 0);

  const logOut = async (app: AppPage) => {
    await app.askToLogOut();
    const key = await makeKey(app);
    await app.button("I have saved it").click();
    await app.page.getByText("Your recovery key brings them back.").waitFor();
    await app.confirmLogOut();
    return key;
  };
  const recover = async (app: AppPage, user: string, key: string) => {
    await app.logIn(user);
    await app.button("Enter your recovery key").click();
    await enterKey(app, key);
    await app.openChat("Family");
  };
  const bensKey = await logOut(ben);
  await anna.messageAction("Meet at noon", "Edit");
  await anna.say("Meet at nine");
  const annasKey = await logOut(anna);
  await recover(ben, benId, bensKey);
  await ben.message("Meet at noon").waitFor();
  await recover(anna, annaId, annasKey);
  await anna.message("Meet at nine").getByText(/Ben.* could not read your edit/).waitFor();
  await anna.waitForTick("Meet at nine", "Sent");

  // A newer message does not hide the mark in the list.
  const mark = anna.chatRow("Family").getByRole("img", { name: /Ben.* could not read something that you sent/ });
  await ben.say("See you");
  await anna.chatRow("Family").getByText("See you").waitFor();
  await mark.waitFor();
  await inspect(anna, "unreadable edit");
  await anna.message("Meet at nine").getByRole("button", { name: "Send again" }).click();
  await ben.message("Meet at nine").waitFor();
  await mark.waitFor({ state: "hidden" });
  assert.equal(await anna.page.getByText("could not read").count(), 0);
});
