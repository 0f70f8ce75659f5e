// A logout says what Ben may lose, and erases his chats.

import assert from "node:assert/strict";
import { dialog, enterKey, inspect, makeKey, node, open, story, waitForLoss, waitForRequestToLook } from "./anna-and-ben.js";
import type { AppPage } from "./app-page.js";

story("a logout names the other device, and promises no copy there", async ({ ben, benId }) => {
  const laptop = await open("desktop");
  await laptop.logIn(benId);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Your other device has your chats.").waitFor();

  // Either may have deleted the chat since the transfer.
  for (const [app, other] of [[laptop, 1], [ben, 2]] as const) {
    await app.askToLogOut();
    await waitForRequestToLook(app, other);
    await dialog(app, "Log out?").getByText("This deletes your messages from this browser.", { exact: true }).waitFor();
    assert.match((await dialog(app, "Log out?").locator(".button").allTextContents()).join(), /^Send my chats to [^,]*,Cancel,Log out$/);
    await inspect(app, `look on device ${other}`);
  }

  // The laptop logs out while the phone's dialog is open. The phone says so before it erases the last copy.
  await laptop.confirmLogOut();
  await ben.button("Log out").click();
  await dialog(ben, "Log out?").getByRole("alert").getByText("This browser has the only copy of your chats").waitFor();
  await ben.button("Make a recovery key").waitFor();
});

story("the backup gets what each device has, and a logout names what was deleted from it", async ({ ben, benId }) => {
  const laptop = await open("desktop");
  await laptop.logIn(benId);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Your other device has your chats.").waitFor();
  const deleteForMe = async (app: AppPage, text: string) => {
    await app.openChat("Anna");
    await app.messageAction(text, "Delete for me");
    await app.button("Delete").click();
    await app.message(text).waitFor({ state: "hidden" });
  };
  // Both devices have one message, so a count cannot tell them apart.
  await deleteForMe(ben, "Good morning");
  await deleteForMe(laptop, "Morning!");
  await ben.showList();
  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  const key = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.enter();
  await ben.askToLogOut();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await laptop.page.getByText("A recovery key was made").waitFor();
  await laptop.askToLogOut();
  await laptop.page.getByText("Your recovery key brings them back.").waitFor();
  await laptop.confirmLogOut();

  await laptop.logIn(benId);
  await laptop.button("Enter your recovery key").click();
  await enterKey(laptop, key);
  await laptop.page.getByText("Your chats are back.").waitFor();
  await laptop.openChat("Anna");
  await laptop.message("Good morning").waitFor();
  assert.deepEqual(await laptop.texts(), ["Good morning", "Morning!"]);

  await deleteForMe(laptop, "Morning!");
  await laptop.askToLogOut();
  await laptop.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.button("Log out").click();
  await waitForLoss(ben, "1 message");
});

story("a logout erases the chats although the server fails, or cannot be reached", async ({ anna, ben }) => {
  await anna.page.context().route("**/v1/devices/*", (route) => route.abort());
  await anna.askToLogOut();
  await anna.button("Log out").click();
  await dialog(anna, "Log out without the server?").waitFor();
  for (const app of [anna, ben]) await app.waitUntilInstalled();
  await node.kill();
  try {
    await ben.reconnecting.waitFor({ state: "attached" });
    await ben.askToLogOut();
    await ben.button("Log out").click();
    await dialog(ben, "Log out without the server?").getByText("stays among your linked devices").waitFor();
    for (const app of [anna, ben]) {
      await dialog(app, "Log out without the server?").getByRole("button", { name: "Log out" }).click();
      await app.button("Log in").waitFor();
      assert.equal(await app.countStored("messages"), 0);
    }
  } finally {
    await node.start();
  }
});
