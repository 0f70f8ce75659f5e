// What the user may do.
import { encryptedProblem, RookeryError } from "../../errors.js";
import type { ChatSummary } from "../api.js";
import { hasEnded, isChannel, isClosed, isFile, isNotice, isOnlyHere } from "./kinds.js";
import { lacksKeys, refusesPlaintext, type Author } from "./plaintext.js";
import { pollOf } from "./polls.js";
import type { Chat, Listing, Message } from "./rows.js";

export function maySend({ left, group }: Listing): boolean {
  const reserved = group?.whoMaySend === "ADMINS" && group.role === "MEMBER";
  return !left && !reserved;
}

/**
 * Where only admins may send, a member may still vote and delete their own messages. A channel's subscriber may not.
 */
export function mayVoteAndDelete(chat: Listing): boolean {
  return maySend(chat) || (!chat.left && !isChannel(chat));
}

export function whyCannotSend(chat: Chat, author: Author): ChatSummary["cannotSend"] {
  if (isClosed(chat)) return { reason: "closed", message: "this group is closed" };
  if (chat.left) return { reason: "left", message: "you are not a member of this group" };
  if (!maySend(chat)) return { reason: "admins_only", message: "only admins can write here" };
  if (refusesPlaintext(chat, author)) return { reason: "encrypted", message: encryptedProblem.message };
  return undefined;
}

/** Refuses a message for a group that has left the list, where its later failure would bring the group back. */
export function checkNotEnded(chat: Chat, author: Author): void {
  const why = hasEnded(chat) && whyCannotSend(chat, author);
  if (why) throw new RookeryError("failed_precondition", why.message, { reason: isClosed(chat) ? "group_closed" : "" });
}

/** Reports whether the other clients would apply an edit. */
export function mayChange(chat: Chat, author: Author): boolean {
  return maySend(chat) && !lacksKeys(chat, author);
}

/** A forwarded text is another's words. A poll would lose its votes, and a custom message differ from its data. */
export function mayEdit({ from, device, protection, state, body }: Message, me: string): boolean {
  const fromBackend = device === 0 && protection !== "encrypted";
  if (from !== me || state || fromBackend) return false;
  if ("forwarded" in body || pollOf({ body })) return false;
  return body.type === "text" ? !body.custom : isFile(body);
}

/** What the server does not have yet can be deleted also where the user may no longer write. */
export function mayDelete({ from, state, body }: Message, chat: Listing, me: string): boolean {
  if (from !== me || body.type === "deleted" || isNotice(body)) return false;
  return state !== undefined || mayVoteAndDelete(chat);
}

/** A reaction must not overtake its target. */
export function mayReact(message: Message, chat: Listing): boolean {
  if (isOnlyHere(message) || message.body.type === "deleted" || isNotice(message.body)) return false;
  return pollOf(message) ? mayVoteAndDelete(chat) : maySend(chat);
}
