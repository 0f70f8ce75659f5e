// Message requests, with the app's lists of contacts and blocks.
import { computed, effect, untracked } from "@preact/signals";
import * as rules from "../../../client/src/internal";
import { model } from "../history/database";
import { accepted, blocked, contacts, refreshLists } from "../panels/lists";
import { scoped } from "../site";
import { attempt } from "../ui/toast";
import { chatList, chatOf, isStranger, parts, timelineOf } from "./chats";
import { coalesce } from "./keyed";
import { publishMarks } from "./marks";
import { profileOf } from "./people";
import { client, me, online } from "./session";

const recheckMs = 10_000;
/** Names an account that this browser has created, until its presence is hidden from strangers. */
const createdKey = scoped("rookery.created");

/** Newest first. */
export const requests = computed(() => chatList.value.filter(({ id }) => isStranger(id)));

export function isRequest(chat: string): boolean {
  return requests.value.some(({ id }) => id === chat);
}

export const acceptsAsContact = (user: string) => rules.acceptsAsContact(chatOf(user));

/** A read mark tells the user's other devices that the request was accepted. Marking the first message is enough. */
export async function accept(chat: string): Promise<void> {
  await timelineOf(chat).accept({ upTo: chatOf(chat)?.unread[0] });
  publishMarks();
}

/** Asks whether another device or the backend has accepted a stranger, or made one a contact. */
export const recheckStrangers = coalesce(async () => {
  parts().refreshMutes();
  await refreshLists();
  await new Promise((resolve) => setTimeout(resolve, recheckMs));
});

export function noteCreated(user: string): void {
  localStorage.setItem(createdKey, user);
}

async function hidePresence(): Promise<void> {
  await client().account.update({ privacy: { lastSeen: "CONTACTS" } });
  localStorage.removeItem(createdKey);
}

export function startRequests(): void {
  effect(() => {
    const known = [...contacts.value, ...accepted.value];
    untracked(() => attempt(rules.markKnown(model(), known)));
  });
  let count = requests.peek().length;
  effect(() => {
    if (requests.value.length > count) void recheckStrangers();
    count = requests.value.length;
    // The profiles may come after the request.
    const bots = requests.value.flatMap((chat) => rules.requesterOf(chat) ?? []).filter((user) => profileOf(user).bot);
    attempt(rules.settleRequests(model(), blocked.value, bots));
  });
  effect(() => {
    if (online.value && localStorage.getItem(createdKey) === me()) attempt(hidePresence());
  });
}
