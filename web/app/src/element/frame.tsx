// Starts the app inside an element's frame, and serves the element's calls.
import { signal } from "@preact/signals";
import { isGroup, RookeryError } from "@rookery/client";
import type { MessageContent } from "@rookery/client/chats";
import type { VNode } from "preact";
import { beforeUnlink } from "../../../client/src/internal";
import { preloadChats } from "../chat/preload";
import { getMessage } from "../history/queries";
import { Shell } from "../Shell";
import { host, site } from "../site";
import { chatOf, refreshGroup } from "../state/chats";
import { closeChat } from "../state/navigation";
import { send, sendChange } from "../state/sending";
import { client, connection, describeLogout, forgetAccount, logout, mayBeLifted, me, storageFull, store } from "../state/session";
import { describeUnsent } from "../state/unsent";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { closeDialog, confirm } from "../ui/Dialog";
import { Empty } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { renderers } from "./cards";
import type { Custom, Host, LogoutOptions } from "./contract";
import { eraseIfUnlinked, openDevice } from "./device";
import { forwardEvents } from "./events";
import { replacePlugins } from "./plugins";
import { followTheme, setStylesheet } from "./theme";
import "./element.css";

const screen = signal<"loading" | "chats" | { stopped: string }>("loading");
const loggedOut = { stopped: t("This device was logged out.") };
const storeTimeoutMs = 30_000;
let leaving = false;
let shownConversation = "";

/** `start` starts the parts of the app once there is a client. */
export function embed(start: () => Promise<void>): VNode {
  const owner = host;
  if (!owner) throw new Error("the app is not in an element");
  allowWorkersFrom(owner.url);
  reportBlockedSocket(owner);
  replacePlugins();
  followTheme(owner.element);
  update(owner);
  const entered = enter(owner, start);
  entered.catch((error: unknown) => stop(owner, error));
  owner.attach({
    update: () => update(owner),
    async send(content, conversation) {
      const checked = contentOf(content);
      await entered;
      return send(conversation, checked);
    },
    async edit(id, content, conversation) {
      const checked = contentOf(content);
      await entered;
      await replaceCustom(conversation, id, checked);
    },
    logout: (options) => entered.then(() => leave(options), () => undefined),
    logoutNotice: { lang: document.documentElement.lang, text: loggedOut.stopped, retry: t("Try again") },
  });
  return <Screen restart={owner.restart} />;
}

/** A worker's script must have the page's origin, but may import from another. */
function allowWorkersFrom(server: string): void {
  if (new URL(server).origin === origin) return;
  globalThis.Worker = class extends Worker {
    constructor(script: string | URL) {
      super(URL.createObjectURL(new Blob([`import ${JSON.stringify(script)}`], { type: "text/javascript" })), { type: "module" });
    }
  };
}

/** To the client, a blocked WebSocket looks like being offline. */
function reportBlockedSocket({ report }: Host): void {
  document.onsecuritypolicyviolation = ({ blockedURI, disposition }) => {
    if (disposition !== "enforce" || !blockedURI.startsWith("ws")) return;
    document.onsecuritypolicyviolation = null;
    report({ code: "network", message: `Cannot connect to ${blockedURI}. Add it to connect-src in this page's content security policy.` });
  };
}

/** A closing dialog gives the focus to its opener, even out of the page, unless the opener is inert. */
function closeDialogs(): void {
  document.body.inert = !document.hasFocus();
  for (const dialog of document.querySelectorAll("dialog")) {
    dialog.close();
    closeDialog();
  }
  document.body.inert = false;
  closeDialog(); // one whose code is still loading
}

function update({ element, conversation }: Host): void {
  renderers.value = element.renderers;
  setStylesheet(element.getAttribute("stylesheet"));
  if (conversation === shownConversation) return;
  shownConversation = conversation;
  document.body.classList.toggle("single", conversation !== "");
  closeDialogs(); // one may be about to send to the former conversation
  closeChat(); // which returns to the element's conversation, or else to the list
}

async function enter(owner: Host, start: () => Promise<void>): Promise<void> {
  const preloaded = preloadChats();
  // A tab that hangs holds up the deletion of a former login's database, and with it this one.
  const blocked = setTimeout(owner.fail, storeTimeoutMs, { code: "store", message: "The browser's storage does not answer. Close this site's other tabs." });
  await store.list("login").finally(() => clearTimeout(blocked));
  followConnection(owner, await openDevice(owner));
  await start();
  forwardEvents(owner);
  await preloaded;
  // Until a new device has the group, the app would say that the user is no member.
  if (isGroup(owner.conversation) && !chatOf(owner.conversation)) await refreshGroup(owner.conversation).catch(() => undefined);
  if (screen.value !== "loading") return;
  screen.value = "chats";
  owner.emit("ready", { user: client().user, device: client().device });
}

/**
 * A device that was unlinked since the last visit is replaced at once, and so is one that the server lost while it was not connected.
 * Any other waits for the user, or browsers could replace each other without end.
 */
function followConnection(owner: Host, device: "stored" | "new"): void {
  let replace = device === "stored";
  let wasOnline = false;
  let endedByServer = false;
  client().on("error", ({ error }) => owner.report(error));
  connection.subscribe(({ status, error }) => {
    if (wasOnline) endedByServer = error?.code === "unauthenticated";
    wasOnline = status === "online";
    if (status === "online") replace = false;
    if (status !== "closed" || !error || leaving) return;
    if (error.reason === "device_lost" && !endedByServer) return owner.restart();
    if (error.code !== "unauthenticated" || mayBeLifted(error)) return stop(owner, error);
    if (replace) return owner.restart();
    closeDialogs();
    loggedOut.stopped = describeLogout(error);
    screen.value = loggedOut;
    // The page may remove the element when it hears of this.
    client().close().then(eraseIfUnlinked).then(() => owner.report(error), owner.report);
  });
}

function stop(owner: Host, error: unknown): void {
  // A failure of getToken is the page's own mistake, and its developer needs the cause.
  const isFromGetToken = error instanceof RookeryError && error.code === "token";
  screen.value = { stopped: isFromGetToken ? error.message : describeError(error) };
  owner.report(error);
}

async function leave(given?: LogoutOptions): Promise<void> {
  const options = { discard: given?.discard ?? false, [beforeUnlink]: given?.beforeUnlink };
  leaving = true;
  await logout(options).finally(() => (leaving = false));
}

/** Other devices would ignore an edit of anybody else's message, or one that overtakes its target. */
async function replaceCustom(conversation: string, id: string, content: MessageContent): Promise<void> {
  if (content.type !== "text" || !content.custom) throw new RookeryError("invalid_argument", "content must be an object with the strings type and text");
  const target = await getMessage(conversation, id);
  const isCustom = target?.body.type === "text" && target.body.custom;
  if (!isCustom || target.from !== me()) throw new RookeryError("invalid_argument", "id must name the user's own custom message in this conversation");
  if (target.state && target.state !== "queued") throw new RookeryError("failed_precondition", "the message has not been sent");
  await sendChange(target, { type: "edit", text: content.text, custom: content.custom });
}

function contentOf(content: string | Custom): MessageContent {
  if (typeof content === "string" && content.trim()) return { type: "text", text: content };
  // The copy keeps the page's later changes out of the message.
  const { type, data, text } = Object(JSON.parse(JSON.stringify(content ?? null))) as Partial<Custom>;
  if (typeof type === "string" && typeof text === "string") return { type: "text", text, custom: { type, data } };
  throw new RookeryError("invalid_argument", "content must be a text that is not empty, or an object with the strings type and text");
}

function Screen({ restart }: { restart: () => void }) {
  const shown = screen.value;
  if (shown === "loading") return <div class="login" aria-busy="true"><span class="spinner" /></div>;
  // The shell has the remedy for a full storage.
  if (shown === "chats" || (storageFull.value && shown !== loggedOut)) return <Shell />;
  const startAgain = async () => {
    if (await confirm(t("Log out?"), `${t("This deletes your messages from this browser, which may have the only copy.")} ${await describeUnsent()}`, t("Log out"))) await forgetAccount().then(restart);
  };
  return (
    <main class="login">
      <Empty icon="alert" title={t("{app} has stopped", { app: site.name })}>
        <p role="alert">{shown.stopped}</p>
        <button type="button" class="button primary" onClick={restart}>{t("Try again")}</button>
        {connection.value.error?.reason === "other_server" && <button type="button" class="button" onClick={() => attempt(startAgain())}>{t("Log out")}</button>}
      </Empty>
    </main>
  );
}
