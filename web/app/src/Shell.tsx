import { useComputed, useSignalEffect } from "@preact/signals";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { preloadChats } from "./chat/preload";
import { RecordingBanners } from "./chat/RecordingBanners";
import { DeviceBanner } from "./encryption/DeviceBanner";
import { isUnread, shownChats } from "./list/arrange";
import { Sidebar } from "./list/Sidebar";
import { plugins } from "./plugins";
import { RecoveryBanner } from "./recovery/banners";
import { logo, site } from "./site";
import { useBack } from "./state/back";
import { chatList, chatOf } from "./state/chats";
import { showLogin } from "./state/lostDevice";
import { closeChat, closeSidePanels, leavePanel, openChat, openChatId, panels } from "./state/navigation";
import { client, connection, forgetAccount, mayBeLifted, me, noticeKey, storageFull } from "./state/session";
import { describeUnsent } from "./state/unsent";
import { StorageBanner } from "./StorageBanner";
import { describeError } from "./text/errors";
import { t } from "./text/language";
import { rich } from "./text/rich";
import { confirm } from "./ui/Dialog";
import { keepFocus } from "./ui/focus";
import { isShortcut } from "./ui/keys";
import { LinksDisabled } from "./ui/Link";
import { lazy } from "./ui/Panel";
import { attempt } from "./ui/toast";

const Conversation = lazy(() => import("./chat/Conversation").then((m) => m.Conversation), closeChat);

export function Shell() {
  const chat = openChatId.value;
  const side = panels.side.value;
  const details = chat ? panels.details.value : [];
  const hasChats = useComputed(() => chatList.value.length > 0).value;
  const fromStranger = useComputed(() => chatOf(openChatId.value ?? "")?.stranger === true).value;

  useSignalEffect(() => {
    const unread = chatList.value.filter((chat) => isUnread(chat) && !chat.mute).length;
    document.title = unread > 0 ? `(${unread}) ${site.name}` : site.name;
  });
  useEffect(() => {
    if (hasChats) void preloadChats();
  }, [hasChats]);
  useEffect(() => {
    // A file that is dropped beside the conversation must not replace the page.
    const keepPage = (event: DragEvent) => event.dataTransfer?.types.includes("Files") && event.preventDefault();
    const stop = new AbortController();
    addEventListener("keydown", shortcut, stop);
    addEventListener("dragover", keepPage, stop);
    addEventListener("drop", keepPage, stop);
    keepFocus(stop.signal);
    return () => stop.abort();
  }, []);

  // A phone has room for one column.
  const front = side.length > 0 || !chat ? "side" : details.length > 0 ? "details" : "chat";
  return (
    <div class="shell">
      {storageFull.value ? <StorageBanner /> : <ConnectionBanner />}
      <DeviceBanner />
      <RecoveryBanner />
      <RecordingBanners />
      <main class={`columns front-${front} ${details.length > 0 ? "with-details" : ""}`}>
        <h1 class="visually-hidden">{site.name}</h1>
        <div class="side">
          <Layers layers={[<Sidebar key="chats" />, ...side]} />
        </div>
        <LinksDisabled.Provider value={fromStranger}>
          {chat ? <Conversation key={chat} id={chat} /> : <Welcome />}
          <div class="details" hidden={details.length === 0}>
            <Layers layers={details} />
          </div>
        </LinksDisabled.Provider>
      </main>
      {details.map((_, i) => <BackCloses key={i} stack="details" />)}
      {side.map((_, i) => <BackCloses key={i} stack="side" />)}
      <plugins.Overlays />
    </div>
  );
}

/** Stands for one panel, also while that is loading. */
function BackCloses({ stack }: { stack: keyof typeof panels }) {
  useBack(() => leavePanel(stack));
  return null;
}

function shortcut(event: KeyboardEvent): void {
  if (document.querySelector("dialog[open]")) return;
  if (isShortcut(event, "K")) {
    event.preventDefault();
    // In a narrow window, the conversation covers the list.
    if (!document.querySelector(".side")?.clientWidth) closeChat();
    closeSidePanels();
    requestAnimationFrame(() => document.querySelector<HTMLElement>(".side .search input")?.focus());
  } else if (event.key === "Escape" && event.target === document.body) {
    // The control that had the focus is gone, so its panel does not get the key.
    event.preventDefault();
    leavePanel(panels.side.value.length > 0 ? "side" : "details");
  } else if (event.altKey && (event.key === "ArrowDown" || event.key === "ArrowUp")) {
    event.preventDefault();
    const chats = shownChats.value;
    const next = chats[chats.findIndex(({ id }) => id === openChatId.value) + (event.key === "ArrowDown" ? 1 : -1)];
    if (next) openChat(next.id);
  }
}

/** Shows the top layer. The others keep their state, and get the focus back when they return. */
function Layers({ layers }: { layers: VNode[] }) {
  const openers = useRef<(Element | null)[]>([]);
  // This runs before the opener is hidden, which would take its focus.
  while (openers.current.length < layers.length) openers.current.push(document.activeElement);
  useLayoutEffect(() => {
    const [opener] = openers.current.splice(layers.length);
    if (opener instanceof HTMLElement && document.activeElement === document.body) opener.focus();
  });
  return (
    <>
      {layers.map((layer, i) => (
        <div key={i} class="layer" hidden={i < layers.length - 1}>
          {layer}
        </div>
      ))}
    </>
  );
}

function Welcome() {
  return (
    <div class="conversation welcome">
      <div class="empty">
        <img src={logo} alt="" width={72} height={72} />
        <strong>{t("Welcome to {app}", { app: site.name })}</strong>
        <p>
          {rich("Choose a chat, or start a new one. Others can reach you as {user}.", { user: <b>{me()}</b> })}
        </p>
      </div>
    </div>
  );
}

function ConnectionBanner() {
  const { status, error } = connection.value;
  const connected = status === "online";
  // A short break, such as at the start or at a node's restart, is not worth a banner.
  const [lasting, setLasting] = useState(false);
  useEffect(() => {
    setLasting(false);
    if (connected) return;
    const timer = setTimeout(() => setLasting(true), 800);
    return () => clearTimeout(timer);
  }, [connected]);

  const forget = async () => {
    if (await confirm(t("Log out?"), `${t("This deletes your messages from this browser, which may have the only copy.")} ${await describeUnsent()}`, t("Log out"))) await forgetAccount();
  };
  const logInAgain = () => {
    sessionStorage.setItem(noticeKey, t("Log in as {user} to continue your chats. If the account is gone, create it again. Reload to go back.", { user: me() }));
    showLogin();
  };
  let content: VNode | undefined;
  if (status === "closed") {
    content = (
      <>
        <span>{t("Disconnected.")} {error && describeError(error)}</span>
        <button type="button" class="link-button" onClick={() => location.reload()}>
          {t("Reconnect")}
        </button>
        {error?.reason === "device_lost" && (
          <button type="button" class="link-button" onClick={logInAgain}>
            {t("Log in")}
          </button>
        )}
        {mayBeLifted(error) && (
          <button type="button" class="link-button" onClick={() => attempt(forget())}>
            {t("Log out")}
          </button>
        )}
      </>
    );
  } else if (!connected && lasting) {
    content = (
      <>
        <span class="spinner" />
        <span>{navigator.onLine ? t("Reconnecting…") : t("You are offline.")} <span class="banner-detail">{t("Your messages will be sent when the connection is back.")}</span></span>
        <button type="button" class="link-button" onClick={() => client().wake()}>
          {t("Try now")}
        </button>
      </>
    );
  }
  return (
    <div role="status" aria-label={t("Connection")}>
      {content && <div class="banner">{content}</div>}
    </div>
  );
}
