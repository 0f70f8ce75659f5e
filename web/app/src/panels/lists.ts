// The user's contacts and blocks. The server announces no changes to them, so the
// app fetches them after it connects, when the user returns to it, and when another tab or device has marked a change.
import { computed, effect, signal, type Signal } from "@preact/signals";
import type { ConversationSummary } from "@rookery/client";
import { blocked } from "../state/blocked";
import { chatOf, parts } from "../state/chats";
import { coalesce } from "../state/keyed";
import { setMarks } from "../state/marks";
import { patiently } from "../state/past";
import { afterConnecting } from "../state/reconnects";
import { client, me, online } from "../state/session";
import { attempt } from "../ui/toast";

export const contacts = signal<string[]>([]);
export { blocked };
/** The users whose messages this user has read or answered, on any device. */
export const accepted = signal<string[]>([]);

const REFRESH_AFTER_MS = 60_000;
let refreshedAt = 0;

/** Keeps a list as it is if its request fails, or if the user has changed it meanwhile. */
function fetchInto(list: Signal<string[]>, request: Promise<string[]>): Promise<void> {
  const before = list.peek();
  return request.then(
    (ids) => {
      if (list.peek() === before) list.value = ids;
    },
    () => undefined,
  );
}

export const refreshLists = coalesce(async () => {
  refreshedAt = Date.now();
  await Promise.all([
    fetchInto(contacts, patiently(() => client().contacts.list())),
    fetchInto(blocked, patiently(() => client().account.blocked())),
  ]);
});

export function noteAccepted(listed: ConversationSummary[]): void {
  accepted.value = listed.filter((c) => c.accepted).map((c) => c.conversation);
}

export function followLists(): void {
  afterConnecting(() => void refreshLists());
  const version = computed(() => JSON.stringify(Object.entries(chatOf(me())?.marks ?? {}).filter(([name]) => name.startsWith("lists:"))));
  effect(() => {
    if (version.value && online.peek()) void refreshLists();
  });
  addEventListener("focus", () => {
    if (!online.peek() || Date.now() - refreshedAt < REFRESH_AFTER_MS) return;
    void refreshLists();
    parts().refreshMutes();
  });
}

function put(list: Signal<string[]>, id: string, on: boolean): void {
  list.value = [...list.value.filter((other) => other !== id), ...(on ? [id] : [])];
  attempt(setMarks(me(), { [`lists:${client().device}`]: true }));
}

export async function setContact(user: string, on: boolean): Promise<void> {
  await (on ? client().contacts.add(user) : client().contacts.remove(user));
  put(contacts, user, on);
}

export async function setBlocked(user: string, on: boolean): Promise<void> {
  await (on ? client().account.block(user) : client().account.unblock(user));
  put(blocked, user, on);
}
