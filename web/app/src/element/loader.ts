// Defines <rookery-chat>. It runs the web app in a frame of the page's own origin, which gives each element its own
// module state, dialogs, styles and viewport, and lets it call the page's functions. It may share only types with the app.
import type { ChatElement, Custom, Embedded, GetToken, Host, HostedFrame, LoggedOut, Notice, Renderers } from "./contract";
import { erase, eraseKeys, eraseOnExit, eraseStrayKeys, findLogin } from "./erase";
import { notedLogouts, noteLogout, removeNote } from "./leaving";
import { unlink } from "./unlink";

const tag = "rookery-chat";
const url = serverUrl();
const idPattern = /^[\w+.@-]{1,64}$/;
const loadTimeoutMs = 60_000;
const hintAfterMs = 5000;
const unlinkTimeoutMs = 5000;
const eraseTimeoutMs = 10_000;

/** Carries the id of a user who logs out to the site's other tabs. */
const logouts = new BroadcastChannel(`${url} logout`);
/** The users whose logout this tab is still working on. */
const leavingHere = new Set<string>();
/** No frame starts while this tab erases. */
let erasing: Promise<unknown> = Promise.resolve();

// Unlike a style element, this needs no exception in the page's content security policy.
const styles = new CSSStyleSheet();
styles.replaceSync(":host{display:block;height:32rem;overflow:hidden}:host([hidden]){display:none}iframe{display:block;width:100%;height:100%;border:0}p{margin:1em}");

type Failure = Error & { code: string; reason?: string };

/** Returns the node's address, with a slash at the end. In a bundle this file has no script element, so defineElement sets a global. */
function serverUrl(): string {
  const script = (document.currentScript ?? document.querySelector(`script[src*="${tag}.js"]`)) as HTMLScriptElement | null;
  const server = globalThis.rookeryChatServer ?? script?.dataset["server"];
  const address = server?.replace(/\/*$/, "/") ?? script?.src;
  if (!address) throw new Error(`<${tag}> does not know its node. In a bundle, call defineElement of @rookery/client/element.`);
  return new URL(".", new URL(address, document.baseURI)).href;
}

function failure(code: string, message: string): Failure {
  return Object.assign(new Error(message), { code });
}

/** An error from the frame is no instance of the page's Error. */
function ownError(thrown: unknown): Failure {
  const { code, reason, message } = Object(thrown) as Record<string, unknown>;
  const error = failure(typeof code === "string" ? code : "internal", typeof message === "string" ? message : String(thrown));
  return typeof reason === "string" ? Object.assign(error, { reason }) : error;
}

function within<T>(ms: number, work: Promise<T>): Promise<T> {
  return Promise.race([work, new Promise<never>((_, reject) => setTimeout(reject, ms, new Error(`no answer within ${ms / 1000} s`)))]);
}

/** Starts the name of all that the app stores for a user; see `scoped`. */
function prefixOf(user: string): string {
  return `${url} ${user} `;
}

/** A full or forbidden storage must not prevent a logout. */
function warnOfStorage(error: unknown): void {
  console.warn(`<${tag}>: ${String(error)}`);
}

/** Runs work after this tab's earlier erasures, and before its next frame starts. */
function inTurn<T>(work: () => Promise<T>): Promise<T> {
  const result = erasing.then(work);
  erasing = result.catch(() => undefined);
  return result;
}

/** Returns the device that may stay linked. */
async function eraseUser(user: string): Promise<number | undefined> {
  const login = await within(eraseTimeoutMs, erase(prefixOf(user)));
  if (login) unlink(url, login);
  await within(eraseTimeoutMs, removeNote(url, user));
  return login?.device;
}

function checkId(name: string, id: unknown): void {
  if (typeof id !== "string" || !idPattern.test(id)) throw failure("invalid_argument", `${name} must be an id of 1 to 64 letters, digits or _+.@-`);
}

/** HTML would read encrypt="false" as true, and a chat that was once encrypted stays so. */
function checkEncrypt(value: string | null): void {
  if (value && !/^(true|encrypt)$/i.test(value)) throw failure("invalid_argument", `encrypt must be empty or "true", not "${value}". Leave it out for no encryption.`);
}

/** Fetches the app's page, which names the current files. */
async function fetchApp(): Promise<Document> {
  const page = `${url}index.html`;
  const response = await fetch(page).catch(async () => {
    // A browser does not say why a request failed, but only CORS explains that this one works.
    const reachable = await fetch(page, { mode: "no-cors" }).catch(() => undefined);
    if (reachable) throw failure("cors", `${url} does not allow this page. Start the server with --cors-origin ${origin}`);
    throw failure("network", `Cannot reach ${url}. Check the connection.`);
  });
  if (!response.ok && response.status !== 404) throw failure("network", `${page} has HTTP status ${response.status}.`);
  const app = new DOMParser().parseFromString(await response.text(), "text/html");
  if (!app.querySelector("meta[name=generator][content=rookery]")) throw failure("network", `${url} does not serve the chat. A copy of ${tag}.js needs the node's address in data-server.`);
  return app;
}

function createFrame(app: Document, host: Host): HostedFrame {
  const frame: HostedFrame = Object.assign(document.createElement("iframe"), { rookery: host, title: host.element.title || "Chat", srcdoc: '<!doctype html><div id="app"></div>' });
  frame.onload = () => {
    const page = frame.contentDocument;
    if (!page) return;
    for (const source of app.querySelectorAll("meta[name=site], meta[name=referrer], link[rel=stylesheet], script[src]")) {
      const copy = page.createElement(source.localName);
      for (const { name, value } of source.attributes) copy.setAttribute(name, name === "src" || name === "href" ? new URL(value, url).href : value);
      copy.onerror = () => host.fail(failure("network", `Cannot load the files at ${url}. Check script-src and style-src in this page's content security policy.`));
      page.head.append(copy);
    }
  };
  return frame;
}

/** The life of one frame. */
interface Run {
  host: Host;
  app?: Embedded;
}

class RookeryChat extends HTMLElement implements ChatElement {
  static observedAttributes = ["user", "conversation", "encrypt", "lang", "stylesheet"];
  static readonly #inPage = new Set<RookeryChat>();

  static {
    logouts.onmessage = ({ data: user }: MessageEvent<string>) => {
      RookeryChat.#stopAll(user);
      eraseKeys(sessionStorage, prefixOf(user)); // each tab has its own
    };
    queueMicrotask(() => RookeryChat.#finishLogouts());
  }

  /** Erases the data of users whose tab or browser ended during their logout. */
  static #finishLogouts(): void {
    inTurn(async () => {
      for (const user of await within(eraseTimeoutMs, notedLogouts(url))) {
        if (leavingHere.has(user)) continue;
        logouts.postMessage(user);
        RookeryChat.#stopAll(user, undefined, true); // an element that has no frame yet may belong to the next login
        await eraseUser(user).catch(console.error);
      }
      await within(eraseTimeoutMs, eraseStrayKeys(url));
    }).catch(warnOfStorage);
  }

  /** Removes the user's frames, which would go on showing and storing messages. */
  static #stopAll(user: string, caller?: RookeryChat, onlyWithFrame = false): void {
    for (const element of [...RookeryChat.#inPage]) {
      if (element.user !== user || element.#loggedOut || (onlyWithFrame && !element.#root.querySelector("iframe"))) continue;
      Promise.resolve(element.#run?.host.linking).then((login) => login?.user === user && unlink(url, login)).catch(() => undefined);
      const error = failure("unauthenticated", "This device was logged out.");
      element.#show(error, element.#run?.app?.logoutNotice);
      if (element !== caller) element.#report(error);
    }
  }

  readonly #root = this.attachShadow({ mode: "open" });
  #getToken: GetToken | undefined;
  #renderers: Renderers | undefined;
  #run: Run | undefined;
  #error: Failure | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** The page's unfinished calls. A removed frame settles no promise, so the element must. */
  readonly #calls = new Set<{ begin?: (app: Embedded) => void; reject: (error: Error) => void }>();

  get #loggedOut(): boolean { return this.#error?.code === "unauthenticated"; }

  get user(): string { return this.getAttribute("user") ?? ""; }
  set user(id: string | null | undefined) { this.setAttribute("user", id ?? ""); }

  get conversation(): string { return this.getAttribute("conversation") ?? ""; }
  set conversation(id: string | null | undefined) { this.setAttribute("conversation", id ?? ""); }

  get stylesheet(): string { return this.getAttribute("stylesheet") ?? ""; }
  set stylesheet(address: string | null | undefined) { this.setAttribute("stylesheet", address ?? ""); }

  get encrypt(): boolean { return this.hasAttribute("encrypt"); }
  set encrypt(on: boolean | string | undefined) {
    if (typeof on === "string") this.setAttribute("encrypt", on);
    else this.toggleAttribute("encrypt", Boolean(on));
  }

  get getToken(): GetToken | undefined { return this.#getToken; }
  set getToken(getToken: GetToken | undefined) {
    if (getToken && typeof getToken !== "function") throw failure("invalid_argument", "getToken must be a function");
    this.#getToken = getToken;
    this.#updateSoon();
  }

  get renderers(): Renderers | undefined { return this.#renderers; }
  set renderers(renderers: Renderers | undefined) {
    this.#renderers = renderers;
    this.#updateSoon();
  }

  async send(content: string | Custom, conversation = this.conversation): Promise<string> {
    checkId("conversation", conversation);
    return this.#call((app) => app.send(content, conversation));
  }

  async edit(id: string, content: Custom, conversation = this.conversation): Promise<void> {
    checkId("conversation", conversation);
    return this.#call((app) => app.edit(id, content, conversation));
  }

  async logout(options?: { discard?: boolean; force?: boolean }): Promise<LoggedOut> {
    const { user } = this;
    if (!user) throw failure("failed_precondition", "the element must have the user who logs out");
    checkId("user", user);
    // The app forgets its device when the session ends, which is before the node has confirmed the unlinking.
    let device: number | undefined;
    findLogin(prefixOf(user)).then((login) => (device = login?.device), () => undefined);
    // The note precedes the unlinking. So after a crash the logout has either not happened, or the next page finishes it.
    let noted: Promise<void> | undefined;
    const note = (): Promise<void> => {
      leavingHere.add(user);
      return (noted ??= noteLogout(url, user).catch(warnOfStorage));
    };
    const unlinked = this.#call((app) => app.logout({ discard: options?.discard === true || options?.force === true, beforeUnlink: note }));
    if (options?.force !== true) {
      await unlinked.catch(async (error: unknown) => {
        if (this.#loggedOut || ownError(error).reason === "outcome_unknown") return;
        if (noted) await noted.then(() => inTurn(() => removeNote(url, user))).catch(warnOfStorage).finally(() => leavingHere.delete(user));
        throw error;
      });
    }
    // The app may still be saving its vault, but the user can walk away from here on.
    for (const element of RookeryChat.#inPage) if (element.user === user) element.#root.querySelector("iframe")?.style.setProperty("visibility", "hidden");
    const finished = new AbortController();
    addEventListener("pagehide", () => logouts.postMessage(user), { signal: finished.signal });
    eraseOnExit(prefixOf(user), (login) => unlink(url, login), finished.signal).catch(() => undefined); // the erasure below reports the cause
    try {
      const notedAndUnlinked = Promise.allSettled([note(), unlinked]).then(() => unlinked);
      const unconfirmed = await within(unlinkTimeoutMs, notedAndUnlinked).then(() => undefined, () => device);
      logouts.postMessage(user);
      const erased = inTurn(() => eraseUser(user));
      RookeryChat.#stopAll(user, this);
      return { linkedDevice: (await erased) ?? unconfirmed };
    } catch (error) {
      throw failure("store", `Cannot erase the chat from this browser: ${ownError(error).message}. Close this site's other tabs, and try again.`);
    } finally {
      leavingHere.delete(user);
      finished.abort();
    }
  }

  connectedCallback(): void {
    RookeryChat.#inPage.add(this);
    this.#root.adoptedStyleSheets = [styles];
    // A property that was set before the element was defined hides its setter.
    for (const name of ["user", "conversation", "stylesheet", "encrypt", "getToken", "renderers"] as const) {
      if (!Object.hasOwn(this, name)) continue;
      const value = this[name];
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, value);
    }
    this.#updateSoon();
  }

  disconnectedCallback(): void {
    RookeryChat.#inPage.delete(this);
    this.#stop();
  }

  attributeChangedCallback(name: string, old: string | null, value: string | null): void {
    if (old === value) return;
    if ((this.#error && !this.#loggedOut) || (name !== "conversation" && name !== "stylesheet")) this.#stop();
    this.#updateSoon();
  }

  /** Waits, so that properties which are set together take effect together. */
  #updateSoon(): void {
    queueMicrotask(() => this.#update());
  }

  #update(): void {
    if (!this.isConnected || this.#error) return;
    try {
      for (const name of ["user", "conversation"] as const) if (this[name]) checkId(name, this[name]);
      checkEncrypt(this.getAttribute("encrypt"));
      if (this.#run) {
        this.#run.host.conversation = this.conversation;
        return this.#run.app?.update();
      }
      clearTimeout(this.#timer);
      if (this.user && this.#getToken) this.#start();
      else this.#timer = setTimeout(() => console.warn(`<${tag}> stays empty until it has user and getToken.`), hintAfterMs);
    } catch (error) {
      this.#fail(error);
    }
  }

  #start(): void {
    RookeryChat.#finishLogouts();
    const { user, conversation, encrypt } = this;
    const host: Host = {
      element: this, url, user, conversation, encrypt,
      language: this.closest<HTMLElement>("[lang]")?.lang.split("-")[0]?.toLowerCase(),
      attach: (app) => {
        clearTimeout(this.#timer);
        run.app = app;
        this.#beginCalls();
      },
      emit: (name, detail) => this.#emit(name, structuredClone(detail)),
      report: (error) => this.#report(ownError(error)),
      fail: (error) => this.#run === run && this.#fail(error),
      restart: () => this.#restart(),
    };
    const run: Run = (this.#run = { host });
    this.#timer = setTimeout(host.fail, loadTimeoutMs, failure("network", `The chat did not load from ${url} within a minute.`));
    erasing.then(fetchApp).then((app) => this.#run === run && this.#root.replaceChildren(createFrame(app, host))).catch(host.fail);
  }

  #stop(error?: Failure): void {
    clearTimeout(this.#timer);
    this.#run = undefined;
    this.#error = error;
    this.#root.replaceChildren();
    for (const { reject } of this.#calls) reject(error ?? failure("closed", "the element was removed or restarted during the call"));
    this.#calls.clear();
  }

  #restart(): void {
    this.#stop();
    this.#update();
  }

  #fail(thrown: unknown): void {
    const error = ownError(thrown);
    this.#show(error);
    this.#report(error);
  }

  /** Replaces the frame with a notice. */
  #show(error: Failure, { lang, text, retry }: Notice = { lang: "en", text: error.message, retry: "Try again" }): void {
    this.#stop(error);
    const notice = Object.assign(document.createElement("p"), { role: "alert", dir: "auto", lang });
    notice.append(text, " ", Object.assign(document.createElement("button"), { textContent: retry, onclick: () => this.#restart() }));
    this.#root.append(notice);
  }

  #report(error: Error): void {
    console.error(`<${tag}>: ${error.message}`);
    this.#emit("error", error);
  }

  #emit(name: string, detail: unknown): void {
    this.dispatchEvent(new CustomEvent(`rookery-${name}`, { detail }));
  }

  #call<T>(work: (app: Embedded) => Promise<T>): Promise<T> {
    this.#update();
    return new Promise((resolve, reject) => {
      if (!this.#run) throw this.#error ?? failure("failed_precondition", "the element must be in a page, and have user and getToken");
      const begin = (app: Embedded): void => void work(app).then(resolve, (error: unknown) => reject(ownError(error))).finally(() => this.#calls.delete(call));
      const call = { begin, reject };
      this.#calls.add(call);
      this.#beginCalls();
    });
  }

  #beginCalls(): void {
    const app = this.#run?.app;
    if (!app) return;
    for (const call of this.#calls) {
      call.begin?.(app);
      call.begin = undefined;
    }
  }
}

if (!customElements.get(tag)) customElements.define(tag, RookeryChat);
