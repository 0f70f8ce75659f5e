// Message requests. Accepting one marks it as read, from which the other devices and later logins learn of it.
import { isGroup } from "../ids.js";
import type { Model } from "./model.js";
import { markRead } from "./reading.js";
import { isOnList, isPlaceholder, isStranger } from "./rules/kinds.js";
import { changeMark, endRequest, hasMark } from "./rules/marks.js";
import type { Chat } from "./rules/rows.js";
import { markGone } from "./rules/unread.js";

export function isRequest(chat: Chat, me: string): boolean {
  return isOnList(chat) && isStranger(chat.id, chat, me);
}

export function requesterOf({ id, addedBy }: Chat): string | undefined {
  return isGroup(id) ? addedBy : id;
}

/** Notes on this device that these users or groups are accepted. */
export async function markAccepted(model: Model, ids: string[]): Promise<void> {
  const strangers = ids.filter((id) => isStranger(id, model.chats.get(id), model.me));
  if (strangers.length === 0) return;
  await model.write(async (writer) => {
    for (const id of strangers) endRequest(await writer.chat(id));
  });
  await model.refresh();
}

/** Is `markAccepted` for a list that goes by names, and so may mean a name's former owner. */
export function markKnown(model: Model, ids: string[]): Promise<void> {
  return markAccepted(
    model,
    ids.filter((id) => !hasMark(model.chats.get(id), "owner")),
  );
}

/** A device cannot mark as read what it cannot decrypt, so there the contact list keeps the acceptance. */
export function acceptsAsContact(chat: Chat | undefined): boolean {
  return !chat?.received || (chat.last !== undefined && isPlaceholder(chat.last));
}

/** A group may have no message to mark as read, so its acceptance is a mark, which the caller shares. */
export async function accept(
  model: Model,
  id: string,
  addContact: (user: string) => Promise<void>,
  readUpTo?: number,
): Promise<void> {
  if (isGroup(id)) await model.update(id, (chat) => changeMark(chat, "request", false, model.serverTime()));
  else if (acceptsAsContact(model.chats.get(id))) await addContact(id);
  await markAccepted(model, [id]);
  await markRead(model, id, readUpTo);
}

/** Ends the requests that the user need not decide: those of blocked and known users, and of the operator's bots. */
export async function settleRequests(model: Model, blocked: string[], bots: string[]): Promise<void> {
  const requests = [...model.chats.values()].filter((chat) => isRequest(chat, model.me));
  const isKnown = (user?: string) =>
    user && (!isStranger(user, model.chats.get(user), model.me) || bots.includes(user));
  const known = requests.filter((chat) => isKnown(requesterOf(chat))).map(({ id }) => id);

  for (const { id } of requests) if (blocked.includes(id)) await model.update(id, hide);
  await markKnown(model, known);
}

/** Takes a request off the list and out of the unread counts, without a receipt. */
function hide(chat: Chat): void {
  for (const order of chat.unread) markGone(chat, order);
  chat.hidden = true;
}
