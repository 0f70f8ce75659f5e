// Drives the web app as a user does. Tests find the app's controls through this file.

import { join } from "node:path";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { watchForProblems } from "./browser.js";
import { until } from "./node.js";

export const password = "correct horse";
export const viewports = { desktop: { width: 1280, height: 800 }, phone: { width: 375, height: 720 } };

/** Only a failing test waits this long. */
const timeoutMs = 60_000;

export type Tick = "Waiting" | "Sent" | "Delivered" | "Read";

export interface Upload {
  name: string;
  mimeType: string;
  buffer: Buffer;
}

/** Selects the elements whose whole text is this, however it is divided among their children. */
function exactly(text: string): { hasText: RegExp } {
  return { hasText: new RegExp(`^${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}$`) };
}

/** Stores a chat of alice's with this many texts, a minute apart. The app shows it after a reload. */
export function storeChat(page: Page, id: string, count: number): Promise<void> {
  return page.evaluate(async ({ id, count }) => {
    const opening = indexedDB.open("rookery-history");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const tx = opening.result.transaction(["chats", "messages"], "readwrite");
    let last;
    for (let order = 1; order <= count; order++) {
      const time = Date.now() - (count - order) * 60_000;
      const body = { type: "text", text: `Message ${order} with ${id}, about as long as most messages are.` };
      last = { chat: id, id: String(order).padStart(36, "0"), from: order % 2 ? id : "alice", order, time, position: `${time.toString(16).padStart(12, "0")}0000`, body, revision: 1 };
      tx.objectStore("messages").put(last);
    }
    tx.objectStore("chats").put({ id, time: last?.time, last, unread: [], received: count, seen: count, delivered: count, read: count, undelivered: [], timers: [] });
    await new Promise((resolve) => tx.addEventListener("complete", resolve));
    opening.result.close();
  }, { id, count });
}

/** The app in a browser context of its own, which makes it one device. */
export class AppPage {
  private constructor(
    readonly page: Page,
    private readonly url: string,
    /** See `watchForProblems`. */
    readonly problems: string[],
  ) {}

  /** Opens the app that the node at `url` serves, and waits for the login form. */
  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<AppPage> {
    const context = await browser.newContext({ viewport: viewports.desktop, locale: "en-GB", reducedMotion: "reduce", ...options });
    context.setDefaultTimeout(timeoutMs);
    const problems = await watchForProblems(context, url);
    const app = new AppPage(await context.newPage(), url, problems);
    await app.page.goto(url);
    await app.button("Log in").waitFor();
    return app;
  }

  /** Opens the app in another tab of the same browser, and waits for the list of chats. */
  async newTab(): Promise<AppPage> {
    const tab = new AppPage(await this.page.context().newPage(), this.url, this.problems);
    await tab.enter();
    return tab;
  }

  close(): Promise<void> {
    return this.page.context().close();
  }

  button(name: string): Locator {
    return this.page.getByRole("button", { name, exact: true });
  }

  heading(name: string): Locator {
    return this.page.getByRole("heading", { name, exact: true });
  }

  get composer(): Locator {
    return this.page.getByRole("textbox", { name: "Message", exact: true });
  }

  get timeline(): Locator {
    return this.page.getByRole("log", { name: "Messages" });
  }

  /** The banner that shows while the app has no connection. */
  get reconnecting(): Locator {
    return this.page.getByRole("status", { name: "Connection" }).getByText("Your messages will be sent when the connection is back");
  }

  /** The window of a call. */
  get call(): Locator {
    return this.page.getByRole("dialog", { name: /^Call with / });
  }

  /** The row of a chat in the list. */
  chatRow(title: string): Locator {
    return this.page.locator(".chat-row", { has: this.page.locator(".row-title", exactly(title)) });
  }

  /** The message with this text or caption in the open chat. An action on it fails if it is shown twice. */
  message(text: string): Locator {
    return this.timeline.locator("article", { has: this.page.locator(".text", exactly(text)) });
  }

  /** The texts and captions in the open chat, oldest first. */
  texts(): Promise<string[]> {
    return this.timeline.locator("article .text").allTextContents();
  }

  waitForTick(text: string, tick: Tick): Promise<void> {
    return this.message(text).getByRole("img", { name: tick, exact: true }).waitFor();
  }

  /** Sends the form for a new account. */
  async submitRegistration(user: string, name: string): Promise<void> {
    if (await this.button("Create an account").isVisible()) await this.button("Create an account").click();
    await this.page.getByLabel("Display name").fill(name);
    await this.page.getByLabel("Username").fill(user);
    await this.page.getByLabel("Password").fill(password);
    await this.button("Create account").click();
  }

  /** The list of chats appears once the device has published its keys. */
  async register(user: string, name: string): Promise<void> {
    await this.submitRegistration(user, name);
    await this.page.getByText("No chats yet").waitFor();
  }

  async logIn(user: string): Promise<void> {
    await this.page.getByLabel("Username").fill(user);
    await this.page.getByLabel("Password").fill(password);
    await this.button("Log in").click();
    await this.heading("Chats").waitFor();
  }

  /** Opens the dialog that asks before a logout. */
  async askToLogOut(): Promise<void> {
    await this.showList();
    await this.button("Main menu").click();
    await this.page.getByRole("menuitem", { name: "Log out" }).click();
  }

  /** Agrees in that dialog, and waits for the login form. */
  async confirmLogOut(): Promise<void> {
    await this.button("Log out").click();
    await this.button("Log in").waitFor();
  }

  async messageAction(text: string, action: string): Promise<void> {
    await this.message(text).getByRole("button", { name: "Message actions" }).click();
    await this.page.getByRole("menuitem", { name: action }).click();
  }

  /** Chooses chats in the open dialog for forwarding, and confirms. */
  async forwardTo(...titles: string[]): Promise<void> {
    const dialog = this.page.getByRole("dialog", { name: /^Forward / });
    for (const title of titles) await dialog.locator("label", { has: this.page.locator(".row-title", exactly(title)) }).check();
    await dialog.getByRole("button", { name: "Send" }).click();
  }

  /** Leaves the app, which disconnects the device. */
  async leave(): Promise<void> {
    await this.page.goto("about:blank");
  }

  /** Loads the app afresh, and waits for the list of chats. */
  async enter(): Promise<void> {
    await this.page.goto(this.url);
    await this.heading("Chats").waitFor();
  }

  /** Waits until the service worker has stored the app, so that it opens without the node. */
  async waitUntilInstalled(): Promise<void> {
    await until("the service worker", () => this.page.evaluate(() => navigator.serviceWorker.controller !== null));
  }

  /** At a phone's width, an open chat covers the list. */
  async showList(): Promise<void> {
    if (await this.button("Back to chats").isVisible()) await this.button("Back to chats").click();
  }

  /** Opens a chat, and accepts it if it is a request. */
  async openChat(title: string): Promise<void> {
    await this.showList();
    await this.chatRow(title).click();
    await this.waitForChat(title);
    // The request may end by itself at any time, so this must not wait for the button.
    await this.page.locator(".request .primary").evaluateAll((buttons: HTMLElement[]) => buttons[0]?.click());
    await this.page.locator(".request").waitFor({ state: "detached" });
  }

  waitForChat(title: string): Promise<void> {
    return this.page.getByTitle("Chat details").locator("bdi", exactly(title)).waitFor();
  }

  /** Opens the chat with a user through "New chat". `name` is the user's display name. */
  async startChat(user: string, name: string): Promise<void> {
    await this.showList();
    await this.button("New chat").click();
    await this.findUser("New chat", user);
    await this.waitForChat(name);
  }

  async createGroup(name: string, members: string[]): Promise<void> {
    await this.showList();
    await this.button("New chat").click();
    await this.button("New group").click();
    await this.page.getByLabel("Group name").fill(name);
    for (const [i, member] of members.entries()) {
      await this.findUser("New group", member);
      await this.page.locator(".chip").nth(i).waitFor();
    }
    await this.button("Create group").click();
    await this.waitForChat(name);
  }

  /** Chooses a user in a panel: a known user from the list, and another by a lookup. */
  private async findUser(panel: string, user: string): Promise<void> {
    const region = this.page.getByRole("region", { name: panel });
    await region.getByRole("searchbox").fill(user);
    const known = region.locator("li .row", { has: this.page.getByText(user, { exact: true }) });
    await known.or(region.getByRole("button", { name: `Look up “${user}”` })).click();
  }

  /** Sends a text to the open chat, and waits until the chat shows it. */
  async say(text: string): Promise<void> {
    await this.composer.fill(text);
    await this.composer.press("Enter");
    await this.message(text).waitFor();
  }

  async sendFile(kind: "Photos and videos" | "Document", file: Upload, caption: string): Promise<void> {
    await this.button("Attach").click();
    const [chooser] = await Promise.all([this.page.waitForEvent("filechooser"), this.page.getByRole("menuitem", { name: kind }).click()]);
    await chooser.setFiles(file);
    await this.button(`Remove ${file.name}`).waitFor();
    await this.page.getByLabel("Caption").fill(caption);
    await this.page.getByLabel("Caption").press("Enter");
    await this.message(caption).waitFor();
  }

  /** Draws a PNG file whose left half is red and whose right half is blue. */
  async drawPhoto(name: string, width: number, height: number): Promise<Upload> {
    const url = await this.page.evaluate((size) => {
      const canvas = Object.assign(document.createElement("canvas"), size);
      const pen = canvas.getContext("2d") as CanvasRenderingContext2D;
      for (const [half, color] of ["red", "blue"].entries()) {
        pen.fillStyle = color;
        pen.fillRect((half * size.width) / 2, 0, size.width / 2, size.height);
      }
      return canvas.toDataURL();
    }, { width, height });
    return { name, mimeType: "image/png", buffer: Buffer.from(url.slice(url.indexOf(",") + 1), "base64") };
  }

  /** Waits for the photo with this caption to load. `halves` names the strongest color at its left and right. */
  photo(caption: string): Promise<{ scheme: string; width: number; height: number; halves: string[] }> {
    return this.message(caption).getByRole("img", { name: /^Photo / }).evaluate(async (image: HTMLImageElement) => {
      await image.decode();
      const pen = new OffscreenCanvas(4, 1).getContext("2d") as OffscreenCanvasRenderingContext2D;
      pen.drawImage(image, 0, 0, 4, 1);
      const halves = [0, 3].map((x) => ["red", "green", "blue"][pen.getImageData(x, 0, 1, 1).data.subarray(0, 3).findIndex((level) => level > 200)] ?? "dark");
      return { scheme: new URL(image.src).protocol, width: image.naturalWidth, height: image.naturalHeight, halves };
    });
  }

  /** Stores earlier texts from a user, each starting with its number, as if they had arrived a year ago. */
  storeOldTexts(user: string, count: number, length = 60): Promise<void> {
    return this.page.evaluate(async ({ user, count, length }) => {
      const opening = indexedDB.open("rookery-history");
      await new Promise((resolve) => opening.addEventListener("success", resolve));
      const tx = opening.result.transaction("messages", "readwrite");
      for (let i = 0, time = Date.now() - 365 * 86_400_000; i < count; i++, time += 1000) {
        const body = { type: "text", text: String(i).padEnd(length, " old") };
        const position = `${time.toString(16).padStart(12, "0")}0000`;
        tx.objectStore("messages").put({ chat: user, id: crypto.randomUUID(), from: user, protection: "encrypted", order: 0, time, position, body, revision: 1 });
      }
      await new Promise((resolve) => tx.addEventListener("complete", resolve));
      opening.result.close();
    }, { user, count, length });
  }

  countStored(store: "messages" | "files"): Promise<number> {
    return this.page.evaluate(async (store) => {
      const opening = indexedDB.open("rookery-history");
      await new Promise((resolve) => opening.addEventListener("success", resolve));
      const count = opening.result.transaction(store).objectStore(store).count();
      await new Promise((resolve) => count.addEventListener("success", resolve));
      opening.result.close();
      return count.result;
    }, store);
  }

  /** Appends a text to every stored file, and returns the files as they were, as text. */
  appendToStoredFiles(text: string): Promise<string[]> {
    return this.page.evaluate(async (text) => {
      const opening = indexedDB.open("rookery-history");
      await new Promise((resolve) => opening.addEventListener("success", resolve));
      const tx = opening.result.transaction("files", "readwrite");
      const files: Blob[] = [];
      const cursor = tx.objectStore("files").openCursor();
      cursor.addEventListener("success", () => {
        if (!cursor.result) return;
        const file = cursor.result.value as Blob;
        files.push(file);
        if (text) cursor.result.update(new Blob([file, text], { type: file.type }));
        cursor.result.continue();
      });
      await new Promise((resolve) => tx.addEventListener("complete", resolve));
      opening.result.close();
      return Promise.all(files.map((file) => file.text()));
    }, text);
  }

  /** Saves a picture of the page in the folder $SCREENSHOTS, if that is set. */
  async screenshot(name: string): Promise<void> {
    const folder = process.env.SCREENSHOTS;
    if (folder) await this.page.screenshot({ path: join(folder, `${name.replace(/\W+/g, "-")}.png`) });
  }
}
