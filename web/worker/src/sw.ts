// The service worker. It keeps the app's files, so that the app opens offline, and shows
// notifications. It never touches /v1/. It imports only types, so it builds to one script.
import type { Notice, WorkerMessage } from "./messages";

declare const self: ServiceWorkerGlobalScope;
/** Filled in by web/app/worker-plugin.ts. */
declare const BUILD: { version: string; files: string[] };

const { version, files } = BUILD;
const CACHE = `rookery-${version}`;
/** After this wait for the server, the page opens from the cache. */
const PAGE_TIMEOUT_MS = 3000;

// A new worker takes over when the old one has no pages left. Until then the old cache
// stays, because those pages may still load their lazy parts from it.
self.addEventListener("install", (event) => event.waitUntil(caches.open(CACHE).then((cache) => cache.addAll(files))));

self.addEventListener("activate", (event) => {
  const deleteOld = async () => {
    for (const name of await caches.keys()) if (name.startsWith("rookery-") && name !== CACHE) await caches.delete(name);
  };
  event.waitUntil(Promise.all([deleteOld(), self.clients.claim()]));
});

self.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (event.request.method !== "GET" || origin !== location.origin) return;
  if (pathname.startsWith("/assets/")) event.respondWith(cached(pathname).then((response) => response ?? fetch(event.request)));
  else if (files.includes(pathname)) event.respondWith(freshOrCached(event.request, pathname));
});

function cached(path: string): Promise<Response | undefined> {
  return caches.match(path, { ignoreVary: true });
}

/** Prefers the server, so that a reload gets an upgrade. A proxy answers 502 while the node is down. */
async function freshOrCached(request: Request, path: string): Promise<Response> {
  const fresh = fetch(request);
  const late = new Promise<undefined>((resolve) => setTimeout(resolve, PAGE_TIMEOUT_MS));
  const response = await Promise.race([fresh, late]).catch(() => undefined);
  return response && response.status < 500 ? response : ((await cached(path)) ?? fresh);
}

/** The payload of a push; see docs/push.md. */
interface Push {
  type?: string;
  conversation?: { user?: string; group?: string };
  badge?: number;
}

function readPush(data: PushMessageData | null): Push {
  try {
    return { ...(data?.json() as Push) };
  } catch {
    return {};
  }
}

async function setBadge({ badge }: Push): Promise<void> {
  if (typeof badge === "number" && "setAppBadge" in navigator) await navigator.setAppBadge(badge).catch(() => undefined);
}

// Browsers end the subscription of a worker that shows nothing for a push, so the app does not ask
// for the type `badge`. One that comes anyway is still no message.
self.addEventListener("push", (event) => {
  const push = readPush(event.data);
  if (push.type !== "call") event.waitUntil(setBadge(push));
  if (push.type === "badge") return;
  const chat = push.conversation?.user ?? push.conversation?.group ?? "";
  const type = push.type === "call" ? "call" : "message";
  const body = type === "call" ? "Incoming call" : "New message";
  event.waitUntil(titleOf(chat).then((title) => show({ type, chat, title, body })));
});

/** A push has only ids. The names are in the app's history (web/app/src/history/database.ts), if it has met them. */
function titleOf(chat: string): Promise<string> {
  const group = chat.startsWith("g_");
  const stored = new Promise<{ name?: string; group?: { name: string } } | undefined>((resolve) => {
    const opening = indexedDB.open("rookery-history");
    opening.onupgradeneeded = () => opening.transaction?.abort(); // only the app may create it
    opening.onerror = () => resolve(undefined);
    opening.onsuccess = () => {
      const store = group ? "chats" : "people";
      const reading = opening.result.transaction(store).objectStore(store).get(chat);
      reading.onsuccess = () => resolve(reading.result as object | undefined);
      reading.onerror = () => resolve(undefined);
      opening.result.close();
    };
  });
  const fallback = group || !chat ? "Rookery" : chat;
  return stored.then((row) => (row?.group ?? row)?.name?.trim() || fallback, () => fallback);
}

function show({ type, chat, title, body }: Notice): Promise<void> {
  // The tag replaces the chat's previous notification, and renotify makes the new one sound.
  const options = { body, tag: `${type} ${chat}`, renotify: true, data: chat, icon: "/icon-192.png", requireInteraction: type === "call" };
  return self.registration.showNotification(title, options);
}

function pages(): Promise<readonly WindowClient[]> {
  return self.clients.matchAll({ type: "window", includeUncontrolled: true });
}

async function obey(message: WorkerMessage): Promise<void> {
  if ("dismiss" in message) {
    for (const shown of await self.registration.getNotifications({ tag: `${message.type ?? "message"} ${message.dismiss}` })) shown.close();
  } else if (!(await pages()).some((page) => page.focused)) {
    await show(message.show);
  }
}

self.addEventListener("message", (event) => event.waitUntil(obey(event.data as WorkerMessage)));

async function open(chat: string): Promise<void> {
  const page = (await pages()).find(({ url }) => files.includes(new URL(url).pathname));
  if (!page) {
    await self.clients.openWindow(chat ? `/#/chat/${chat}` : "/");
    return;
  }
  if (chat) page.postMessage({ open: chat });
  await page.focus();
}

self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification.data as string));
});
