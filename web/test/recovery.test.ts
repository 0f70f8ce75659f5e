// Ben gets his chats back with a recovery key, or from his other device.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { dialog, enterKey, errand, inspect, makeKey, node, open, request, safetyNumber, story, waitForLoss, waitForRequestToLook } from "./anna-and-ben.js";
import type { AppPage } from "./app-page.js";
import { until } from "./node.js";

story("a recovery key brings back Ben's chats, a photo, the waiting message and his safety number", async ({ anna, ben, benId }) => {
  await anna.sendFile("Photos and videos", await anna.drawPhoto("flag.png", 400, 200), "The flag");
  await ben.photo("The flag");
  const number = await safetyNumber(ben);
  await ben.showList();
  await ben.button("No, thanks").click();
  await ben.button("Set up recovery").waitFor();
  await inspect(ben, "prompt");
  await ben.button("Set up recovery").click();
  const key = await makeKey(ben);
  await inspect(ben, "key");
  const [download] = await Promise.all([ben.page.waitForEvent("download"), ben.button("Download").click()]);
  assert.ok((await readFile(await download.path(), "utf8")).includes(key));
  await ben.button("I have saved it").click();
  await ben.button("Close").click();

  await ben.openChat("Anna");
  await ben.say("After the key");
  await ben.waitForTick("After the key", "Read");
  await ben.messageAction("After the key", "Star");
  await ben.messageAction("Morning!", "Delete for me");
  await ben.button("Delete").click();
  await ben.message("Morning!").waitFor({ state: "hidden" });
  await ben.showList();
  await anna.say("Not read yet");
  await ben.chatRow("Anna").getByText("1 unread").waitFor();
  // The dialog saves what waits. He then loses the browser instead of logging out.
  await ben.askToLogOut();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  await ben.close();
  await anna.say(errand);
  await anna.waitForTick(errand, "Sent");

  const fresh = await open("phone");
  await fresh.logIn(benId);
  await fresh.button("Enter your recovery key").waitFor();
  await inspect(fresh, "new login");
  await fresh.button("Enter your recovery key").click();
  await enterKey(fresh, key.slice(0, -1));
  await fresh.page.getByRole("alert").getByText("This key has a typo.").waitFor();
  await inspect(fresh, "typo");

  // The reload comes while the client fetches the history.
  const fetching = new Promise<void>((resolve) => void fresh.page.context().route("**/v1/media/*", () => resolve(), { times: 1 }));
  await enterKey(fresh, key.toLowerCase());
  await fetching;
  await fresh.page.reload();
  await fresh.page.getByText("Your chats are back.").waitFor();
  await fresh.chatRow("Anna").getByText("2 unread").waitFor();
  await fresh.openChat("Anna");
  await fresh.message(errand).waitFor();
  assert.deepEqual(await fresh.texts(), ["Good morning", "The flag", "After the key", "Not read yet", errand]);
  await fresh.message("After the key").getByRole("img", { name: "Starred" }).waitFor();
  await fresh.waitForTick("After the key", "Read");
  assert.deepEqual((await fresh.photo("The flag")).halves, ["red", "blue"]);
  await anna.waitForTick(errand, "Read");
  assert.deepEqual([await safetyNumber(fresh), await safetyNumber(anna)], [number, number]);
  assert.equal(await anna.timeline.getByText("Your safety number").count(), 0);
  await fresh.page.getByText("A device that you have lost stays linked").waitFor();
  await inspect(fresh, "restored");

  // The lost browser is not promised as another copy.
  await fresh.showList();
  await fresh.button("Your profile").click();
  await fresh.page.getByRole("button", { name: /^Recovery key/ }).click();
  await fresh.button("Delete the key").click();
  await fresh.button("Delete").click();
  await fresh.page.getByText("You have no recovery key.").waitFor();
  await fresh.page.goto(node.url);
  await fresh.askToLogOut();
  await fresh.page.getByRole("alert").getByText("This browser cannot see what your other devices have").waitFor();

  // A second tab replaces the key that the first still shows.
  await makeKey(fresh);
  const tab = await fresh.page.context().newPage();
  await tab.goto(node.url);
  await tab.getByText("You may not have saved your newest recovery key").waitFor();
  for (const name of ["Show backup", "Replace the key", "Replace", "I have saved it"]) await tab.getByRole("button", { name, exact: true }).click();
  await fresh.page.getByRole("alert").getByText("Another tab has replaced this key").waitFor();
});

/** Sends a photo that the other device stores. The result deletes it from the server, as its expiry would. */
async function sendPhoto(from: AppPage, to: AppPage, name: string): Promise<() => Promise<unknown>> {
  const uploading = from.page.waitForResponse("**/v1/media?type=image");
  await from.sendFile("Photos and videos", await from.drawPhoto(`${name}.png`, 40, 20), name);
  const upload = await uploading;
  const { id } = (await upload.json()) as { id: string };
  await to.photo(name);
  return () => request("DELETE", `/v1/media/${id}`, undefined, upload.request().headers().authorization?.replace("Bearer ", ""));
}

story("Ben changes phones: all comes along through interruptions, and what does not is named", async ({ anna, ben, annaId, benId }) => {
  const expiries = [await sendPhoto(anna, ben, "huge"), await sendPhoto(anna, ben, "flag")];
  await ben.askToLogOut();
  await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();
  for (const expire of expiries) await expire();
  await ben.appendToStoredFiles("Berlin"); // release 0.4 stored photos with their location
  await ben.storeOldTexts(annaId, 20, 50_000); // two parts
  await ben.page.reload();
  await ben.askToLogOut();
  await waitForLoss(ben, "2 files");
  assert.equal(await ben.page.getByText("brings them back").count(), 0);
  await ben.button("Cancel").click();

  // The server refuses the first photo for good, and the second for today. It knows them by the renewal that comes before.
  const refusals = [{ status: 413, code: "payload_too_large" }, ...Array.from({ length: 2 }, () => ({ status: 429, code: "rate_limited", reason: "media_quota" }))];
  let due: (typeof refusals)[number] | undefined;
  await ben.page.context().route(/\/renew$|\/v1\/media\?/, (route) => {
    const refusal = due;
    due = route.request().url().endsWith("renew") ? refusals.shift() : undefined;
    return refusal ? route.fulfill({ status: refusal.status, json: { ...refusal, message: "refused" } }) : route.continue();
  });
  const fresh = await open("phone");
  await fresh.logIn(benId);
  let stalled = 0;
  await fresh.page.context().route("**/v1/media/*", () => void stalled++);
  await ben.button("Review").click();
  await ben.button("The codes match").click();
  await ben.page.getByText("Copying your chats has paused. You have reached today's limit").waitFor();
  await until("the first download", () => stalled);
  await fresh.page.getByText("Copying your chats.").waitFor();
  await ben.askToLogOut();
  await waitForLoss(ben, "2 files");
  await waitForRequestToLook(ben, 2);
  await inspect(ben, "unfinished move");

  await fresh.leave();
  await fresh.page.context().unrouteAll();
  await fresh.enter();
  await fresh.page.getByRole("progressbar", { name: "Files: 1 of 2" }).waitFor();
  await inspect(fresh, "moving");
  await ben.page.reload();
  await fresh.page.getByText(/has arrived, except:Files: 1 \(Anna: huge/).waitFor();
  await ben.askToLogOut();
  await waitForRequestToLook(ben, 2);

  // He stops the second try before its first file.
  const sendAgain = ben.page.getByRole("button", { name: /^Send my chats to.*\(Device \W*2/ });
  refusals.push({ status: 429, code: "rate_limited", reason: "media_quota" });
  await sendAgain.click();
  await fresh.page.getByRole("progressbar", { name: "Files: 0 of 2" }).waitFor();
  await fresh.openChat("Anna");
  await fresh.message("huge").getByText("May still come").waitFor();
  await dialog(ben, "Log out?").getByRole("button", { name: "Stop copying" }).click();
  await fresh.message("huge").getByText("No longer available.").waitFor();
  await fresh.showList();
  await fresh.page.getByText("ended early. Not copied:Files: 2").waitFor();

  await sendAgain.click();
  await fresh.page.getByText("Your chat history has arrived.").waitFor();
  assert.deepEqual([await fresh.countStored("messages"), await fresh.countStored("files")], [24, 2]);
  assert.doesNotMatch((await fresh.appendToStoredFiles("")).join(), /Berlin/);
  await ben.confirmLogOut();
  await fresh.openChat("Anna");
  assert.deepEqual((await fresh.photo("flag")).halves, ["red", "blue"]);

  // A look at the list keeps the reading position.
  const old = fresh.timeline.locator("article").nth(8);
  await old.evaluate((message) => message.scrollIntoView());
  await fresh.page.getByRole("button", { name: /^Go to the newest message/ }).waitFor();
  const top = async () => (await old.boundingBox())?.y ?? NaN;
  const before = await top();
  await fresh.openChat("Anna");
  await until("the reading position", async () => Math.abs((await top()) - before) < 2);

  // The list learns Anna's new name with her next message.
  await fresh.showList();
  await anna.button("Your profile").click();
  await anna.page.getByLabel("Display name").fill("Annie");
  await anna.button("Save profile").click();
  await anna.page.getByText("Profile saved").waitFor();
  await anna.say("New name");
  await fresh.chatRow("Annie").waitFor();

  // At the next change of phones, he logs out before the files are copied.
  await fresh.page.context().route(/\/renew$/, () => undefined);
  await ben.logIn(benId);
  await fresh.button("Review").click();
  await fresh.button("The codes match").click();
  await ben.page.getByRole("progressbar", { name: "Files: 0 of 2" }).waitFor();
  await fresh.askToLogOut();
  await fresh.confirmLogOut();
  await ben.page.getByText("ended early. Not copied:Files: 2").waitFor();
});

story("a key that is made at the logout works until it is replaced, and can be deleted", async ({ ben, benId }) => {
  await ben.askToLogOut();
  const oldKey = await makeKey(ben);
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your recovery key brings them back.").waitFor();

  // The tab closes while it shows a replacement, so the old key must still work.
  await ben.page.reload();
  await ben.showList();
  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  for (const name of ["Replace the key", "Replace"]) await ben.button(name).click();
  await ben.page.locator(".recovery-key").waitFor();
  await ben.page.reload();
  await ben.page.getByText("Replacing your recovery key is not finished").waitFor();
  await ben.askToLogOut();
  await ben.confirmLogOut();

  await ben.logIn(benId);
  await ben.button("Help").click();
  await ben.button("Use your recovery key").waitFor();
  await inspect(ben, "help");
  await ben.button("Use your recovery key").click();
  await enterKey(ben, oldKey);
  await ben.button("Done").click();
  await ben.chatRow("Anna").getByText("Morning!").waitFor();

  await ben.button("Your profile").click();
  await ben.page.getByRole("button", { name: /^Recovery key/ }).click();
  await ben.page.getByText("Up to date").waitFor();
  await inspect(ben, "settings");
  await ben.button("Replace the key").click();
  await ben.button("Replace").click();
  await inspect(ben, "replacement");
  await ben.button("I have saved it").click();
  await ben.page.getByText("Your new recovery key works now.").waitFor();
  await ben.button("Restore from the backup").click();
  await enterKey(ben, oldKey);
  await ben.page.getByRole("alert").getByText("not the one for your backup").waitFor();
  await ben.page.keyboard.press("Escape");
  await ben.button("Delete the key").click();
  await ben.button("Delete").click();
  await ben.page.getByText("You have no recovery key.").waitFor();
});
