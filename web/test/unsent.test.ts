// What a user has begun and not sent stays, or goes only after a question.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AppPage } from "./app-page.js";
import { startBrowser } from "./browser.js";
import { startNode, until } from "./node.js";

test("unsent work is kept", async (t) => {
  const node = await startNode({ args: ["--shards", "1"] });
  t.after(() => node.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const open = () => AppPage.open(browser, node.url, { serviceWorkers: "block" });
  const [ann, ben] = await Promise.all([open(), open()]);
  await Promise.all([ann.register("ann", "Ann"), ben.register("ben", "Ben")]);
  await ann.createGroup("Notes", []);
  const { page } = ann;
  const question = page.getByRole("dialog", { name: "Discard this?" });
  const answer = async (name: "Cancel" | "Discard") => {
    await question.getByRole("button", { name, exact: true }).click();
    await question.waitFor({ state: "detached" });
  };
  const asksBeforeUnload = () => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
  const escape = () => page.keyboard.press("Escape");
  const back = () => page.evaluate(() => history.back());

  await t.test("a draft to someone new is in the list", async () => {
    await page.evaluate(() => (location.hash = "/chat/ben"));
    await ann.waitForChat("Ben");
    await ann.composer.fill("Dear Ben");
    await ann.openChat("Notes");
    await ann.chatRow("Ben").getByText("Draft: Dear Ben").waitFor();
    assert.equal(await asksBeforeUnload(), false);
    await page.reload();
    await ann.chatRow("Ben").getByText("Draft: Dear Ben").waitFor();
  });

  await t.test("a text or a caption is no draft any more once its bubble shows", async () => {
    // The user may leave at that very moment, so the page itself looks at what it has stored.
    const watch = (text: string) => page.getByRole("log").evaluateHandle((log, text) => ({
      stored: new Promise<string>((resolve) => {
        new MutationObserver(() => log.textContent.includes(text) && resolve(JSON.stringify(localStorage))).observe(log, { childList: true, subtree: true });
      }),
    }), text);
    const file = { name: "list.txt", mimeType: "text/plain", buffer: Buffer.from("milk") };
    for (const [text, send] of [["only once", () => ann.say("only once")], ["for the shop", () => ann.sendFile("Document", file, "for the shop")]] as const) {
      const watcher = await watch(text);
      await send();
      assert.doesNotMatch(await watcher.evaluate(({ stored }) => stored), new RegExp(text));
    }
  });

  await t.test("a half-written poll outlasts a click beside it, Escape and Back", async () => {
    await ann.button("Attach").click();
    await page.getByRole("menuitem", { name: "Poll" }).click();
    await page.getByLabel("Question").fill("Dinner?");
    for (const leave of [() => page.mouse.click(5, 5), escape, back]) {
      await leave();
      await answer("Cancel");
    }
    for (const state of ["visible", "detached", "visible", "detached"] as const) {
      await escape();
      await question.waitFor({ state });
    }
    assert.equal(await page.getByRole("textbox", { name: "Question" }).inputValue(), "Dinner?");
    assert.equal(await asksBeforeUnload(), true);
    await escape();
    await answer("Discard");
    await page.getByLabel("Question").waitFor({ state: "detached" });
  });

  await t.test("so does a new group", async () => {
    await ann.button("New chat").click();
    await ann.button("New group").click();
    await page.getByLabel("Group name").fill("Family");
    for (const leave of [escape, back]) {
      await leave();
      await answer("Cancel");
    }
    await page.getByLabel("Group name").fill("");
    await escape();
    await ann.button("New group").waitFor();
    await ann.button("Back").click();
  });

  await t.test("Escape asks before it discards a half-written edit", async () => {
    await ann.say("at noon");
    await ann.waitForTick("at noon", "Sent");
    await ann.messageAction("at noon", "Edit");
    await ann.composer.fill("at ni");
    await escape();
    await answer("Cancel");
    assert.equal(await ann.composer.inputValue(), "at ni");
    await ann.composer.fill("at noon");
    await escape();
    await ann.button("Cancel editing").waitFor({ state: "detached" });
  });

  await t.test("a second paste and a drop add their photos", async () => {
    const bytes = [...(await ann.drawPhoto("any.png", 40, 20)).buffer];
    await ann.composer.focus();
    for (const [type, name] of [["paste", "one.png"], ["paste", "two.png"], ["drop", "three.png"]]) {
      await page.evaluate(({ type, name, bytes }) => {
        const data = new DataTransfer();
        data.items.add(new File([new Uint8Array(bytes)], name, { type: "image/png" }));
        const init = { bubbles: true, cancelable: true };
        document.activeElement?.dispatchEvent(type === "paste" ? new ClipboardEvent(type, { ...init, clipboardData: data }) : new DragEvent(type, { ...init, dataTransfer: data }));
      }, { type, name, bytes });
      await ann.button(`Remove ${name}`).waitFor();
    }
    await escape();
    await answer("Cancel");
    await page.getByLabel("Caption").press("Enter");
    await ann.timeline.getByRole("img", { name: "Photo three.png" }).waitFor();
    assert.equal(await ann.timeline.getByRole("img", { name: /^Photo / }).count(), 3);
  });

  await t.test("a recording goes on during a look at another chat, and a logout names it", async () => {
    await ann.button("Record a voice message").click();
    await page.getByRole("timer").getByText(/0:0[1-9]/).waitFor();
    await ann.openChat("Ben");
    assert.equal(await asksBeforeUnload(), true);
    await ann.askToLogOut();
    await page.getByRole("alert").getByText("1 draft will be deleted. Your recording will be deleted.").waitFor();
    await escape();
    await ann.button("Back to the recording").click();
    await ann.button("Send the voice message").click();
    await ann.chatRow("Notes").getByText(/Voice message|Audio/).waitFor();
  });

  await t.test("a voice message goes on where it was after a look at another chat", async () => {
    const player = ann.timeline.locator("audio");
    await ann.button("Play").click();
    await until("the start", () => player.evaluate((audio: HTMLAudioElement) => audio.played.length > 0));
    await player.evaluate((audio: HTMLAudioElement) => {
      audio.pause();
      audio.currentTime = 0.5;
    });
    await until("the position", async () => (await page.getByRole("slider").inputValue()) === "500");
    for (const chat of ["Ben", "Notes"]) await ann.openChat(chat);
    await ann.button("Play").click();
    const { start } = await until("the rest", () => player.evaluate(({ played }: HTMLAudioElement) => (played.length > 0 ? { start: played.start(0) } : undefined)));
    assert.ok(start > 0.4, `it began at ${start} s`);
  });

  assert.deepEqual([...ann.problems, ...ben.problems], []);
});
