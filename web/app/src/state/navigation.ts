import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { host } from "../site";
import { dismiss } from "../ui/Dialog";
import { followBack } from "./back";

/** The address after `#`, such as `/chat/bob`. */
export const route = signal(location.hash.slice(1));

/** The user id or group id of the open conversation. */
export const openChatId = signal(chatIn(route.value));

/** The message that the open conversation should scroll to. */
export const wantedMessage = signal<string | undefined>(undefined);

/** The last search hit that the user has opened, and the folded word that was found in it. */
export const searchHit = signal<{ id: string; word: string } | undefined>(undefined);

/** Stacks of panels: `side` covers the list of chats, and `details` is beside the conversation. */
export const panels = { side: signal<VNode[]>([]), details: signal<VNode[]>([]) };

function chatIn(path: string): string | undefined {
  return /^\/chat\/([\w+.@-]{1,64})$/.exec(path)?.[1];
}

function followAddress(path = location.hash.slice(1)): void {
  route.value = path;
  const chat = chatIn(route.value);
  if (chat !== openChatId.value) panels.details.value = [];
  openChatId.value = chat;
}

addEventListener("hashchange", () => followAddress());
followBack(() => navigate(route.value));

/** Goes to an address, without a new entry in the browser's history. */
export function navigate(path: string): void {
  if (host) return followAddress(host.conversation ? `/chat/${host.conversation}` : path);
  history.replaceState(history.state, "", path ? `#${path}` : location.pathname);
  followAddress();
}

/** Opens a conversation, which need not exist yet, and closes the side panels. */
export function openChat(id: string, message?: string): void {
  closeSidePanels();
  wantedMessage.value = message;
  navigate(`/chat/${id}`);
}

/** In a narrow window, the details cover the conversation. */
export function uncoverChat(): void {
  if (!document.querySelector<HTMLElement>(".conversation")?.offsetParent) panels.details.value = [];
}

export function closeChat(): void {
  navigate("");
}

export function openPanel(panel: VNode): void {
  panels.side.value = [...panels.side.value, panel];
}

export function openDetails(panel: VNode): void {
  panels.details.value = [...panels.details.value, panel];
}

export function closeSidePanels(): void {
  if (panels.side.value.length > 0) dismiss(document.querySelector(".side"), () => (panels.side.value = []));
}

/** Is `closePanel` for Back and Escape, which must not discard what the user has entered. */
export function leavePanel(stack: keyof typeof panels): void {
  dismiss(document.querySelector(`.${stack} > .layer:last-child`), () => closePanel(stack));
}

/** Closes the top panel of a stack. */
export function closePanel(stack: keyof typeof panels = "side"): void {
  panels[stack].value = panels[stack].value.slice(0, -1);
}
