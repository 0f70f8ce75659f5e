// The web app that the binary serves, in Chromium. Alice has a desktop's width, and Bob a phone's.
// The tests share one node and these two users, and each test can also run alone.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test, type TestContext } from "node:test";
import type { Browser, BrowserContextOptions } from "playwright-core";
import { AppPage, password, viewports } from "./app-page.js";
import { accessibilityFaults, hasOnlyLoopback, startBrowser } from "./browser.js";
import { startNode, until, type TestNode } from "./node.js";

let node: TestNode;
let browser: Browser;
let alice: AppPage;
let bob: AppPage;
/** The pages that the running test has opened besides those two. */
const guests: AppPage[] = [];

before(async () => {
  node = await startNode({ args: ["--shards", "2"] });
  browser = await startBrowser();
  [alice, bob] = await Promise.all([AppPage.open(browser, node.url), AppPage.open(browser, node.url, { viewport: viewports.phone })]);
  await Promise.all([alice.register("alice", "Alice"), bob.register("bob", "Bob")]);
});

after(() => Promise.all([browser?.close(), node?.stop()]));

async function openGuest(options?: BrowserContextOptions): Promise<AppPage> {
  const guest = await AppPage.open(browser, node.url, options);
  guests.push(guest);
  return guest;
}

/** A test that also fails for a CSP violation, an uncaught error or a request to another origin, in any page. */
function scenario(name: string, run: (t: TestContext) => Promise<void>): void {
  test(name, async (t) => {
    try {
      await run(t);
      assert.deepEqual([alice, bob, ...guests].flatMap((app) => app.problems), []);
    } catch (error) {
      for (const [i, app] of [alice, bob, ...guests].entries()) {
        t.diagnostic(`page ${i}: ${JSON.stringify(app.problems.splice(0))}\n${await app.page.locator("body").ariaSnapshot()}`);
        await app.screenshot(`failed ${name} ${i}`);
      }
      // A dialog or a call that is still open would fail the later tests too.
      await Promise.allSettled([alice.enter(), bob.enter()]);
      throw error;
    } finally {
      await Promise.all(guests.splice(0).map((guest) => guest.close()));
    }
  });
}

async function openDirectChat(): Promise<void> {
  await Promise.all([alice.startChat("bob", "Bob"), bob.startChat("alice", "Alice")]);
}

scenario("a newcomer registers after loading less than 170 kB", async (t) => {
  // The sizes of responses from a service worker are not those on the wire.
  const guest = await openGuest({ serviceWorkers: "block" });
  await guest.submitRegistration("alice", "Another Alice");
  await guest.page.getByRole("alert").getByText("This username is taken.").waitFor();
  await guest.submitRegistration("newcomer", "Newcomer");
  await guest.page.getByText("No chats yet").waitFor();

  const loads = await guest.page.evaluate(() =>
    performance.getEntries().filter((entry) => entry instanceof PerformanceResourceTiming).map(({ name, encodedBodySize }) => ({ name, bytes: encodedBodySize })),
  );
  const total = loads.reduce((sum, { bytes }) => sum + bytes, 0);
  t.diagnostic(`first load: ${total} bytes`);
  assert.ok(loads.some(({ name, bytes }) => name.endsWith(".js") && bytes > 0), "the total includes the script");
  assert.ok(total < 170_000, `the first load has ${total} bytes: ${JSON.stringify(loads)}`);
});

scenario("a timer holds for a later member with a fast clock, and deleting the account names its channel", async () => {
  const late = await openGuest({ serviceWorkers: "block" });
  await late.page.clock.setSystemTime(Date.now() + 48 * 3_600_000);
  const lateToken = late.page.waitForRequest("**/v1/prekeys").then((request) => request.headers().authorization ?? "");
  await late.register("late", "Late");
  const call = async (authorization: string, method: string, path: string, body: object) => {
    const headers = { "content-type": "application/json", ...(authorization && { authorization }) };
    const response = await fetch(`${node.url}/v1${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${text}`);
    return JSON.parse(text || "{}") as { token: string; group: string };
  };

  const account = { user: "early", password };
  await call("", "POST", "/users", { ...account, name: "Early" });
  const early = `Bearer ${(await call("", "POST", "/devices", { ...account, deviceName: "script" })).token}`;
  const { group } = await call(early, "POST", "/groups", { name: "Brief" });
  const send = (kind: string, text: string) => call(early, "POST", "/messages", { id: crypto.randomUUID(), to: { group }, kind, payload: btoa(text) });
  await send("CONTROL", '{"timer":{"seconds":3600}}');
  await call(early, "PUT", `/groups/${group}/members/late`, {});
  await send("TEXT", "soon gone");
  await late.openChat("Brief");
  await late.message("soon gone").getByRole("img", { name: "Disappears" }).waitFor();
  await send("TEXT", "still here");
  await late.message("still here").getByRole("img", { name: "Disappears" }).waitFor();
  assert.deepEqual(await late.texts(), ["soon gone", "still here"]);

  await call(await lateToken, "POST", "/groups", { name: "Ends", type: "CHANNEL" });
  const kept = await call(await lateToken, "POST", "/groups", { name: "Stays", type: "CHANNEL" });
  await call(await lateToken, "PUT", `/groups/${kept.group}/members/early`, { role: "ADMIN" });
  // A user's list of groups follows the response.
  await Promise.all([late.chatRow("Ends").waitFor(), late.chatRow("Stays").waitFor()]);
  await late.button("Main menu").click();
  await late.page.getByRole("menuitem", { name: "settings" }).click();
  await late.button("Delete account").click();
  assert.equal(await late.page.getByRole("list", { name: "Channels that are deleted" }).textContent(), "Ends");
});

scenario("a photo that keeps its place is not sent without a warning", async () => {
  await alice.startChat("bob", "Bob");
  await alice.button("Attach").click();
  const [chooser] = await Promise.all([alice.page.waitForEvent("filechooser"), alice.page.getByRole("menuitem", { name: "Photos and videos" }).click()]);
  const unread = (name: string, mimeType: string) => ({ name, mimeType, buffer: Buffer.from("no browser decodes this") });
  await chooser.setFiles([await alice.drawPhoto("a.png", 8, 8), unread("b.HEIC", "application/octet-stream"), unread("c", "video/mp4"), unread("d.txt", "text/plain")]);
  const warning = await alice.page.getByRole("dialog").getByRole("alert").filter({ hasText: "may reveal where" }).textContent();
  assert.match(warning ?? "", /^\W*b\.HEIC\W+c\W+will be sent unchanged/);
  await alice.page.keyboard.press("Escape");
  await alice.button("Discard").click();
  await alice.page.getByRole("dialog").waitFor({ state: "hidden" });
});

scenario("a direct message is ticked as sent, delivered and read", async () => {
  await bob.leave();
  await alice.startChat("bob", "Bob");
  await alice.say("Are you climbing on Saturday?");
  await alice.waitForTick("Are you climbing on Saturday?", "Sent");

  await bob.enter();
  await bob.chatRow("Alice").filter({ hasText: "Are you climbing on Saturday?" }).getByText("1 unread").waitFor();
  await alice.waitForTick("Are you climbing on Saturday?", "Delivered");

  await bob.openChat("Alice");
  await alice.waitForTick("Are you climbing on Saturday?", "Read");
  await bob.say("Yes! Grüße, 你好 🧗");
  await bob.waitForTick("Yes! Grüße, 你好 🧗", "Read");
  for (const app of [alice, bob]) assert.deepEqual(await app.texts(), ["Are you climbing on Saturday?", "Yes! Grüße, 你好 🧗"]);
});

scenario("the server stops counting an unread message that is deleted in an encrypted chat", async () => {
  await openDirectChat();
  await bob.showList();
  await alice.say("Wrong chat");
  await bob.chatRow("Alice").filter({ hasText: "Wrong chat" }).getByText("1 unread").waitFor();
  await alice.waitForTick("Wrong chat", "Delivered");
  await alice.messageAction("Wrong chat", "Delete for everyone");
  const [told] = await Promise.all([bob.page.waitForResponse((r) => r.ok() && r.url().endsWith("/alice/dismiss")), alice.button("Delete").click()]);
  const list = await fetch(`${node.url}/v1/conversations`, { headers: { authorization: told.request().headers().authorization ?? "" } });
  assert.match(await list.text(), /"user":"alice"\}[^}]*"unread":0/);
});

scenario("three members of a group see one conversation", async () => {
  const carol = await openGuest();
  await carol.register("carol", "Carol");
  await alice.createGroup("Climbing", ["bob", "carol"]);
  await alice.say("Who can drive?");
  await Promise.all([bob.openChat("Climbing"), carol.openChat("Climbing")]);
  await alice.waitForTick("Who can drive?", "Read");

  // The server decides the order of these two.
  await Promise.all([bob.say("I can"), carol.say("So can I")]);
  await Promise.all([bob.waitForTick("I can", "Read"), carol.waitForTick("So can I", "Read")]);
  await alice.say("Bob drives, then");
  for (const app of [bob, carol]) await app.message("Bob drives, then").waitFor();
  const texts = await alice.texts();
  assert.deepEqual([texts[0], texts.slice(1, 3).sort(), ...texts.slice(3)], ["Who can drive?", ["I can", "So can I"], "Bob drives, then"]);
  for (const app of [bob, carol]) assert.deepEqual(await app.texts(), texts);
  await bob.message("So can I").getByText("Carol", { exact: true }).waitFor();
});

scenario("a photo arrives reduced, with its caption", async () => {
  await openDirectChat();
  await alice.sendFile("Photos and videos", await alice.drawPhoto("flag.png", 2400, 1200), "The club's flag");
  assert.deepEqual(await bob.photo("The club's flag"), { scheme: "blob:", width: 2160, height: 1080, halves: ["red", "blue"] });
  await alice.waitForTick("The club's flag", "Read");
});

/** Takes popovers away, and turns the fake camera into a front and a rear one, of which one can be open. The rear one is square. */
const olderPhone = `{
  for (const name of ["showPopover", "togglePopover"]) delete HTMLElement.prototype[name];
  const devices = navigator.mediaDevices;
  const open = devices.getUserMedia.bind(devices);
  devices.enumerateDevices = async () => [{ kind: "videoinput" }, { kind: "videoinput" }];
  devices.getUserMedia = async ({ audio, video }) => {
    const facingMode = video.facingMode.exact ?? video.facingMode;
    if (window.camera?.readyState === "live" || facingMode === window.broken) throw new DOMException("", "NotReadableError");
    const stream = await open({ audio, video: facingMode === "user" || { width: 240, height: 240 } });
    window.camera = Object.assign(stream.getVideoTracks()[0], { getSettings: () => ({ facingMode }) });
    return stream;
  };
} 0`;

scenario("a video call carries sound and pictures both ways", async (t) => {
  if (!hasOnlyLoopback()) return t.skip("this test needs a network namespace of its own, which make web-test creates on Linux");
  await openDirectChat();
  await alice.page.evaluate(olderPhone);
  await alice.button("Video call").click();
  await bob.call.getByText("Incoming video call").waitFor();
  assert.deepEqual(await accessibilityFaults(bob.page), []);
  await bob.button("Accept").click();

  await Promise.all([alice, bob].map(async (app, i) => {
    await app.call.getByText("Connected", { exact: true }).waitFor();
    const peer = app.call.getByLabel("The other side");
    await until("moving pictures", () => peer.evaluate((video: HTMLVideoElement) => video.videoWidth > 0 && video.getVideoPlaybackQuality().totalVideoFrames > 1));
    // The fake microphone beeps. The analyser holds 0.7 s, so that polling does not miss the beeps.
    const analyser = await peer.evaluateHandle((video: HTMLVideoElement) => {
      const audio = new AudioContext();
      return audio.createMediaStreamSource(video.srcObject as MediaStream).connect(new AnalyserNode(audio, { fftSize: 32768 })) as AnalyserNode;
    });
    await until("sound", () => analyser.evaluate((sound) => {
      const samples = new Float32Array(sound.fftSize);
      sound.getFloatTimeDomainData(samples);
      return samples.some((level) => Math.abs(level) > 0.01);
    }));
    await analyser.evaluate((sound) => (sound.context as AudioContext).close());
    await app.screenshot(`call ${i}`);
  }));

  assert.equal(await bob.button("Switch camera").count(), 0);
  await alice.button("Switch camera").click();
  await until("the rear camera", () => bob.call.getByLabel("The other side").evaluate((video: HTMLVideoElement) => video.videoWidth === video.videoHeight));
  await alice.button("Turn camera off").click();
  await alice.page.evaluate("window.broken = 'user'");
  await alice.button("Switch camera").click();
  await alice.page.getByText("The other camera is not available.").waitFor({ state: "attached" });
  assert.deepEqual(await alice.page.evaluate("[camera.getSettings().facingMode, camera.readyState, camera.enabled]"), ["environment", "live", false]);

  const camera = await alice.call.getByLabel("Your camera").evaluateHandle((video: HTMLVideoElement) => video.srcObject as MediaStream);
  await bob.button("Hang up").click();
  for (const app of [alice, bob]) await app.call.waitFor({ state: "hidden" });
  assert.deepEqual(await camera.evaluate((stream) => stream.getTracks().map((track) => track.readyState)), ["ended", "ended"]);
  await alice.enter();
});

scenario("a share waits for the user to pick a chat and to send", async () => {
  await openDirectChat();
  await alice.say("Before the share");
  await alice.waitUntilInstalled();
  const photo = await alice.drawPhoto("shared.png", 40, 30);
  const { share_target: { action, method, enctype, params } } = await (await fetch(`${node.url}/manifest.webmanifest`)).json();
  // To the app, another site's form looks like the system's share sheet.
  const share = async (text: string, files: (typeof photo)[]) => {
    await alice.leave();
    await alice.page.setContent(`<form action="${node.url}/${action}" method="${method}" enctype="${enctype}">
      <input name="${params.text}" value="${text}"><input name="${params.files[0].name}" type="file"><button>Share</button></form>`);
    await alice.page.locator("[type=file]").setInputFiles(files);
    await alice.button("Share").click();
  };
  const pickBob = () => alice.page.getByRole("dialog", { name: "Send to" }).getByRole("button", { name: /^Bob/ }).click();

  await share("Not wanted", [photo]);
  await alice.page.getByRole("dialog").getByText("Not wanted").waitFor();
  await alice.button("Close").click();
  await alice.page.goto(`${node.url}/#/share/unknown`);
  await alice.page.getByText("Nothing has arrived. Share it again.").waitFor();

  await share("A shared text", []);
  await pickBob();
  assert.equal(await alice.composer.inputValue(), "A shared text");
  await share("and a photo", [photo]);
  await pickBob();
  await alice.button("Remove shared.png").waitFor();
  await alice.page.getByLabel("Caption").press("Enter");
  assert.deepEqual((await bob.photo("A shared text and a photo")).halves, ["red", "blue"]);
  assert.deepEqual((await bob.texts()).slice(-2), ["Before the share", "A shared text and a photo"]);
});

scenario("a share that no service worker takes opens the app, which asks for it again", async () => {
  const guest = await openGuest({ serviceWorkers: "block", viewport: viewports.phone });
  await guest.register("sharer", "Sharer");
  await guest.leave();
  await guest.page.setContent(`<form action="${node.url}/share" method="POST" enctype="multipart/form-data"><input name="files" type="file"><button>Share</button></form>`);
  await guest.page.locator("[type=file]").setInputFiles({ name: "clip.mp4", mimeType: "video/mp4", buffer: Buffer.alloc(8 << 20) });
  await guest.button("Share").click();
  await guest.page.getByText("Nothing has arrived. Share it again.").waitFor();
  await guest.screenshot("share without the worker");
});

scenario("e-mail addresses, bare domains and phone numbers can be tapped", async () => {
  await openDirectChat();
  const text = "Write to ann@example.org, see example.com/menu or call 020 7946 0958 or +49 30 901820. <b>Order</b> 12345 is due on 12.03.2027.";
  await alice.say(text);
  const links = bob.message(text).getByRole("link");
  await links.nth(3).waitFor();
  const targets = await links.evaluateAll((all) => all.map((link) => link.getAttribute("href")));
  assert.deepEqual(targets, ["mailto:ann@example.org", "https://example.com/menu", "tel:02079460958", "tel:+4930901820"]);
  await bob.screenshot("links");
});

scenario("prompts come one at a time, and a browser that may erase the chats says so once", async () => {
  await openDirectChat();
  await alice.say("Something to lose");
  await bob.showList();
  const prompts = bob.page.locator(".prompt").filter({ visible: true });
  for (const answer of ["No, thanks", "Dismiss", "Got it"]) {
    await prompts.getByRole("button", { name: answer }).waitFor();
    assert.equal(await prompts.count(), 1);
    assert.doesNotMatch(await prompts.innerText(), /Safari/);
    await bob.screenshot(`prompt ${answer}`);
    await bob.button(answer).click();
  }

  for (const answer of ["No, thanks", "Dismiss", "Keep my chats"]) await alice.page.locator(".prompt").getByRole("button", { name: answer }).click();
  await alice.page.getByRole("dialog").getByText("Add to Home Screen").waitFor();
  await alice.page.getByRole("dialog").getByRole("button", { name: "Show backup" }).click();
  await alice.page.getByRole("dialog").getByRole("button", { name: /recovery/i }).waitFor();
  await alice.enter();
  await alice.openChat("Bob");
  assert.equal(await alice.button("Keep my chats").count(), 0);
});

scenario("a tab that hears of a logout late leaves the next login alone", async () => {
  const guest = await openGuest({ serviceWorkers: "block" });
  await guest.register("leaver", "Leaver");
  const sleeper = await guest.page.context().newPage();
  // This tab hears nothing from the others until `wake`, and never gets a lock.
  await sleeper.addInitScript(`if (!sessionStorage.woken) {
    const awake = new Promise((resolve) => (window.wake = resolve));
    const request = navigator.locks.request.bind(navigator.locks);
    navigator.locks.request = (name, ...rest) => name.includes("connection") ? new Promise(() => {}) : request(name, ...rest);
    Object.defineProperty(BroadcastChannel.prototype, "onmessage", { set(hear) {
      this.addEventListener("message", (event) => this.name.endsWith("tabs") ? awake.then(() => hear(event)) : hear(event));
    } });
  }`);
  await sleeper.goto(node.url);
  await sleeper.getByText("No chats yet").waitFor();
  await guest.askToLogOut();
  await guest.confirmLogOut();
  await guest.register("successor", "Successor");
  await sleeper.evaluate("sessionStorage.woken = true; wake()");
  await sleeper.getByText("Others can reach you as successor").waitFor();
});

scenario("a reload keeps the login, the history and a draft", async () => {
  await openDirectChat();
  await alice.say("Before the reload");
  await alice.waitForTick("Before the reload", "Read");
  const history = await alice.texts();
  await alice.composer.fill("Half a\nthought");

  await alice.page.reload();
  await alice.waitForTick("Before the reload", "Read");
  assert.deepEqual(await alice.texts(), history);
  assert.equal(await alice.composer.inputValue(), "Half a\nthought");

  await alice.composer.press("Enter");
  await bob.message("Half a\nthought").waitFor();
  await alice.waitForTick("Half a\nthought", "Read");
  await alice.page.reload();
  assert.equal(await alice.composer.inputValue(), "", "a draft that was sent does not come back");
});

scenario("messages typed around a node's kill -9 are shown once and in order", async () => {
  await openDirectChat();
  await alice.waitUntilInstalled();
  await alice.say("Before the crash");
  await alice.waitForTick("Before the crash", "Read");
  const history = await alice.texts();

  // The node may or may not have stored this one.
  await alice.say("During the crash");
  await node.kill();
  try {
    await alice.reconnecting.waitFor();
    await alice.say("While the node is down");
    await alice.waitForTick("While the node is down", "Waiting");
    await alice.page.reload();
    await alice.waitForTick("While the node is down", "Waiting");
    await alice.screenshot("offline");
  } finally {
    await node.start();
  }

  await bob.message("While the node is down").waitFor();
  // A duplicate would arrive before these.
  await alice.say("After the restart");
  await bob.message("After the restart").waitFor();
  await bob.say("All here");
  await bob.waitForTick("All here", "Read");
  for (const app of [alice, bob]) {
    assert.deepEqual(await app.texts(), [...history, "During the crash", "While the node is down", "After the restart", "All here"]);
    await app.reconnecting.waitFor({ state: "hidden" });
  }
});

scenario("markup in messages, names and file names stays text", async () => {
  const markup = (what: string): string => `"><img class=injected src=x onerror=alert(1)>${what}&amp;`;
  const [name, group, file] = [markup("name"), markup("group"), `${markup("file")}.html`];
  const text = `${markup("text")} <script>alert(2)</script> [a](javascript:alert(3)) ${node.url}/?q="onclick="alert(4)`;
  const page = Buffer.from("<script>alert(5)</script>");
  const assertOnlyText = async (): Promise<void> => {
    for (const app of [alice, dave]) assert.equal(await app.page.locator(".injected, body script, [onerror], [onclick]").count(), 0);
  };

  const dave = await openGuest();
  await dave.register("dave", name);
  await dave.createGroup(group, ["alice"]);
  await alice.openChat(group);
  await dave.say(text);
  await alice.message(text).getByText(name, { exact: true }).waitFor();
  await alice.chatRow(group).getByText(text).waitFor();
  assert.deepEqual(await alice.timeline.getByRole("link").evaluateAll((links: HTMLAnchorElement[]) => links.map((link) => link.href)), [`${node.url}/?q=`]);
  await assertOnlyText();

  await dave.sendFile("Document", { name: file, mimeType: "text/html", buffer: page }, markup("caption"));
  // The SDK replaces the characters that a file system may refuse.
  const card = alice.message(markup("caption")).getByText("___img class=injected src=x onerror=alert(1)_file&amp;.html", { exact: true });
  const [download] = await Promise.all([alice.page.waitForEvent("download"), card.click()]);
  assert.deepEqual(await readFile(await download.path()), page);

  await alice.page.getByTitle("Chat details").click();
  await alice.page.getByRole("region", { name: "Group info" }).getByText(name, { exact: true }).waitFor();
  await alice.screenshot("markup");
  await assertOnlyText();
  await alice.button("Back").click();
});

scenario("the page's policy blocks an inline script", async () => {
  const guest = await openGuest();
  await guest.page.evaluate(() => document.body.append(Object.assign(document.createElement("script"), { text: "document.title = 'ran'" })));
  assert.equal(await guest.page.title(), "Rookery");
  // This also shows that the other tests would notice a violation.
  await until("the report", () => guest.problems.length > 0);
  assert.deepEqual(guest.problems.splice(0), ["CSP violation: script-src-elem inline"]);
});

scenario("the main screens are accessible and fit the window, at both widths and in both themes", async () => {
  const faults: string[] = [];
  const check = async (app: AppPage, screen: string): Promise<void> => {
    // The desktop's width is last, because the steps between the checks expect it.
    for (const width of ["phone", "desktop"] as const) {
      await app.page.setViewportSize(viewports[width]);
      for (const colorScheme of ["dark", "light"] as const) {
        await app.page.emulateMedia({ colorScheme });
        const found = await accessibilityFaults(app.page);
        if (await app.page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) found.push("the page scrolls sideways");
        faults.push(...found.map((fault) => `${screen}, ${width}, ${colorScheme}: ${fault}`));
        await app.screenshot(`${screen} ${width} ${colorScheme}`);
      }
    }
  };

  const guest = await openGuest();
  await guest.button("Create an account").click();
  await check(guest, "register");

  await alice.createGroup("Book club", ["bob"]);
  await alice.say("What do we read next?");
  await bob.openChat("Book club");
  await bob.say(`The list is at ${node.url}/books`);
  await bob.sendFile("Document", { name: "Reading list.txt", mimeType: "text/plain", buffer: Buffer.from("Middlemarch\n") }, "And here is a copy");
  await alice.message("And here is a copy").waitFor();
  await bob.startChat("alice", "Alice");
  await bob.say("Can I borrow yours?");
  await alice.chatRow("Bob").getByText("1 unread").waitFor();
  await check(alice, "chat");

  await alice.page.getByTitle("Chat details").click();
  await alice.page.getByRole("region", { name: "Group info" }).getByText("Bob", { exact: true }).waitFor();
  await check(alice, "group info");

  await alice.enter();
  await alice.chatRow("Book club").waitFor();
  await check(alice, "list");

  await alice.button("New chat").click();
  await alice.button("New group").waitFor();
  await check(alice, "new chat");

  await alice.button("Back").click();
  await alice.button("Your profile").click();
  await alice.button("Save profile").waitFor();
  await check(alice, "settings");
  await alice.button("Back").click();

  assert.deepEqual(faults, []);
});
