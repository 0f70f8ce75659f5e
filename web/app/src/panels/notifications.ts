// The server pushes only to a device that does not take its messages. While a page is
// connected, the page asks the service worker for the notification instead.
import { effect, signal } from "@preact/signals";
import type { Notice, WorkerMessage } from "../../../worker/src/messages";
import { chatList } from "../state/chats";
import { openChat, openChatId } from "../state/navigation";
import { accountPrefix, client, online } from "../state/session";
import { t } from "../text/language";
import { loadAllTexts } from "../text/loaded";

const supported = "serviceWorker" in navigator && "Notification" in globalThis;

/** `page` means that notifications are on, but no push service wakes the closed app. */
export const notifications = signal<"unsupported" | "off" | "starting" | "page" | "push">(supported ? "off" : "unsupported");

const KEY = `${accountPrefix}notifications`;
export const wanted = () => supported && Notification.permission === "granted" && localStorage.getItem(KEY) !== null;

const answeredKey = `${accountPrefix}notificationsAnswered`;
/** Whether the user has decided for or against notifications on this device. */
export const offerAnswered = signal(false);

export function answerOffer(): void {
  offerAnswered.value = true;
  localStorage.setItem(answeredKey, "yes");
}

let registered: Promise<ServiceWorkerRegistration> | undefined;

/** Before the app's worker is registered, `ready` could give that of a site at a shorter path. */
async function ownWorker(): Promise<ServiceWorkerRegistration> {
  await registered?.catch(() => undefined);
  return navigator.serviceWorker.ready;
}

/** Lets the app open offline. The development server has no worker. */
export function installWorker(): void {
  if (!import.meta.env.PROD || !("serviceWorker" in navigator)) return;
  setBadge(0); // the user may have been logged out
  // The page can finish loading while the app waits for its catalogue.
  const loaded = new Promise((resolve) => (document.readyState === "complete" ? resolve(undefined) : addEventListener("load", resolve)));
  registered = loaded.then(() => navigator.serviceWorker.register("sw.js"));
  // The app works without it, as in some private windows.
  registered.catch(() => (notifications.value = "unsupported"));
  void navigator.serviceWorker.ready.then(loadAllTexts); // the worker stores every other file
}

/** Puts a number on the installed app's icon. A push sets it while the app is closed. */
function setBadge(unread: number): void {
  if ("setAppBadge" in navigator) navigator.setAppBadge(unread).catch(() => undefined);
}

/** The page's work goes on for a moment after `pagehide`, and must not put a text back. */
let closing = false;

export function followNotifications(): void {
  if (!supported) return;
  effect(() => setBadge(chatList.value.reduce((sum, { mute, unread }) => sum + (mute ? 0 : unread.length), 0)));
  navigator.serviceWorker.addEventListener("message", (event: MessageEvent<{ open: string }>) => openChat(event.data.open));
  if (wanted()) notifications.value = "page";
  if (wanted() || localStorage.getItem(answeredKey)) answerOffer();
  effect(() => {
    if (online.value && wanted() && notifications.peek() !== "push") void subscribe();
  });
  const dismiss = () => {
    const chat = openChatId.value;
    if (chat && document.hasFocus()) tellWorker({ dismiss: chat });
  };
  effect(dismiss);
  addEventListener("focus", dismiss);
  // A closed app cannot follow a deletion, so it leaves no text behind.
  addEventListener("pageshow", () => (closing = false));
  addEventListener("pagehide", () => {
    closing = true;
    if (Notification.permission === "granted") navigator.serviceWorker.controller?.postMessage({ conceal: true } satisfies WorkerMessage);
  });
}

export async function notifiedChats(): Promise<string[]> {
  return (await (await ownWorker()).getNotifications()).map(({ data }) => data as string);
}

export function tellWorker(message: WorkerMessage): void {
  if (!wanted()) return;
  void ownWorker().then(({ active }) => {
    active?.postMessage(message);
    if (closing) active?.postMessage({ conceal: true } satisfies WorkerMessage);
  });
}

/** Shows a notification, unless the user is looking at the app. */
export function notify(notice: Notice): void {
  tellWorker({ show: notice });
}

async function subscribe(): Promise<void> {
  let state: "page" | "push" = "push";
  try {
    const { pushManager } = await ownWorker();
    const { publicKey } = await client().request<{ publicKey: string }>("GET", "/v1/push/vapid");
    const key = Uint8Array.from(atob(publicKey.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
    const old = await pushManager.getSubscription();
    if (old && String(new Uint8Array(old.options.applicationServerKey ?? new ArrayBuffer(0))) !== String(key)) await old.unsubscribe();
    const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
    if (wanted()) await client().request("PUT", "/v1/push", { webPush: subscription.toJSON() });
  } catch {
    state = "page"; // the next connection tries again
  }
  if (wanted()) notifications.value = state;
}

export async function turnNotificationsOn(): Promise<void> {
  notifications.value = "starting";
  const permission = await Notification.requestPermission();
  // Closing the browser's question is no answer.
  if (permission !== "default") answerOffer();
  if (permission !== "granted") {
    notifications.value = "off";
    throw new Error(t("The browser does not allow notifications for this site. Allow them in its site settings."));
  }
  localStorage.setItem(KEY, "on");
  await subscribe();
}

export async function turnNotificationsOff(): Promise<void> {
  if (!supported) return;
  localStorage.removeItem(KEY);
  notifications.value = "off";
  const registration = await registered?.catch(() => undefined);
  for (const shown of (await registration?.getNotifications()) ?? []) shown.close();
  const subscription = await registration?.pushManager.getSubscription();
  // Either step stops the pushes, so one may fail.
  if (subscription) await Promise.any([subscription.unsubscribe(), client().request("DELETE", "/v1/push")]);
}
