// The reverse of `record`: turns stored messages into those that give another device the same history.
import type { Message as Accepted } from "../../types.js";
import { isContent, isPlaceholder, isSuspect, textOf } from "./kinds.js";
import { byPosition, chatEnd, clockOf, senderOf, timeOf } from "./positions.js";
import { sentChange } from "./reports.js";
import type { Amendment, Chat, Message } from "./rows.js";
import { adoptedId, isDroppedTimer, lifetimeAt } from "./timers.js";

interface Own {
  user: string;
  chatOf: (id: string) => Chat | undefined;
}

/** The changes of `own.user` keep their ids, because recipients may yet report them. */
export function replay(messages: Message[], newId: () => string, own?: Own): Accepted[] {
  return messages
    .filter((message) => mayPassOn(message) && !isDroppedTimer(own?.chatOf(message.chat), message))
    .sort(byPosition)
    .flatMap((message) => replayOne(message, newId, own));
}

/** Each conversation's current timer, unless it is off or among `messages`. Clearing a chat removes a timer's message, and leaves the timer on. */
export function replayTimers(chats: Chat[], messages: Message[]): Accepted[] {
  const listed = new Set(
    messages.filter(({ body }) => body.type === "timer").map(({ chat, position }) => chat + position),
  );
  return chats.flatMap((chat) => {
    const { id: conversation, timers } = chat;
    const last = timers.at(-1);
    if (!last?.seconds || listed.has(conversation + last.position)) return [];
    const clock = clockOf(last.position);
    const from = { user: senderOf(last.position) || conversation, device: 0 };
    const content = { type: "timer", seconds: last.seconds } as const;
    const lifetime = lifetimeAt(chat, chatEnd);
    return [{ conversation, id: adoptedId(clock), from, order: 0, time: timeOf(clock), clock, content, lifetime }];
  });
}

/** A history has only lasting content that the server has accepted. */
function mayPassOn(message: Message): boolean {
  if (message.state || message.expiresAt || isPlaceholder(message)) return false;
  const deleted = message.body.type === "deleted";
  // This device would vouch for what only the server has said.
  if (message.fetched && (deleted || isSuspect(message.protection))) return false;
  return deleted || isContent(message.body);
}

function replayOne(stored: Message, newId: () => string, own?: Own): Accepted[] {
  const { chat, id, from, device = 0, order, body, replyTo, editOrder, protection, unreadableFor } = stored;
  // An amendment was stored only if its protection allowed it.
  const vouched = protection && ("encrypted" as const);
  const shared = { conversation: chat, time: stored.time, clock: clockOf(stored.position), protection: vouched };
  const message = { ...shared, id, from: { user: from, device }, order, replyTo, unreadableFor };
  const amendment = (user: string, order: number, content: Amendment): Accepted => {
    const sent = user === own?.user ? sentChange(own.chatOf(chat), stored, content.type) : undefined;
    const identity = { id: sent?.id ?? newId(), order: sent?.order ?? order, unreadableFor: sent?.unreadableFor };
    return { ...shared, ...identity, from: { user, device: user === from ? device : 0 }, replyTo: id, content };
  };
  if (!isContent(body)) {
    return [{ ...message, content: { type: "text", text: "" } }, amendment(from, order, { type: "delete" })];
  }

  const { mentions, lifetime } = stored;
  const replayed: Accepted[] = [{ ...message, protection, mentions, ...(lifetime && { lifetime }), content: body }];
  if (editOrder !== undefined) replayed.push(amendment(from, editOrder, { type: "edit", text: textOf(body) }));
  for (const { user, order, emoji } of stored.reactions ?? []) {
    if (emoji) replayed.push(amendment(user, order, { type: "reaction", emoji }));
  }
  return replayed;
}
