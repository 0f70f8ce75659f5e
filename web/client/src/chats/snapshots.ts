// The public form of the rows.
import { invalid } from "../errors.js";
import type { ChatMessage, ChatQuote, ChatSummary, Live } from "./api.js";
import { countReactions } from "./rules/amend.js";
import { isContent, isFile, isOnlyHere, isStranger, textOf } from "./rules/kinds.js";
import { mayChange, mayDelete, mayEdit, mayReact, whyCannotSend } from "./rules/permissions.js";
import { lacksKeys, protectionOf, type Author } from "./rules/plaintext.js";
import { countVotes, pollOf } from "./rules/polls.js";
import type { Chat, Message } from "./rules/rows.js";
import { tickOf } from "./rules/ticks.js";
import { timerAt } from "./rules/timers.js";
import { Listeners } from "./tasks.js";

export function summaryOf(chat: Chat, author: Author): ChatSummary {
  const cannotSend = whyCannotSend(chat, author);
  return {
    id: chat.id,
    time: chat.time,
    last: chat.last && messageOf(chat.last, chat, author),
    unread: chat.unread.length,
    mentioned: chat.unread.includes(chat.mentioned ?? -1),
    muted: chat.mute !== undefined,
    mutedUntil: chat.mute?.until,
    request: isStranger(chat.id, chat, author.me),
    canSend: !cannotSend,
    cannotSend,
    timerSeconds: timerAt(chat),
    group: chat.group,
  };
}

/** What a timeline knows of a message beside its row. */
export interface Surroundings {
  quoted?: Message;
  uploaded?: number;
}

export function messageOf(
  row: Message,
  chat: Chat,
  author: Author,
  { quoted, uploaded = 0 }: Surroundings = {},
): ChatMessage {
  const { me } = author;
  const { id, from, time, body, replyTo, problem } = row;
  const poll = pollOf(row);
  const sentByUser = from === me && (isContent(body) || body.type === "deleted");
  return {
    id,
    from,
    time,
    content: body,
    text: textOf(body),
    replyTo,
    quote: quoted && quoteOf({ ...quoted, protection: protectionOf(quoted, chat, author) }),
    mentions: row.mentions ?? [],
    protection: protectionOf(row, chat, author),
    edited: row.editOrder !== undefined,
    reactions: countReactions(row),
    poll: poll && { question: poll.question, multiple: poll.multiple, votes: countVotes(poll, row.reactions) },
    tick: sentByUser ? tickOf(row, chat) : undefined,
    progress: row.state === "held" && isFile(body) ? uploaded : undefined,
    error: problem && {
      code: problem.code ?? "internal",
      reason: problem.reason ?? "",
      message: problem.message ?? "",
    },
    canEdit: mayEdit(row, me) && mayChange(chat, author),
    canDelete: mayDelete(row, chat, me) && (isOnlyHere(row) || !lacksKeys(chat, author)),
    canReact: mayReact(row, chat) && !lacksKeys(chat, author),
  };
}

function quoteOf({ id, from, body, protection, editOrder }: Message): ChatQuote {
  return { id, from, content: body, text: textOf(body), protection, edited: editOrder !== undefined };
}

/** Returns the items, each replaced by its old value if that is equal. */
export function keepUnchanged<T extends { id: string }>(old: readonly T[], items: T[]): readonly T[] {
  const known = new Map(old.map((item) => [item.id, item]));
  const kept = items.map((item) => {
    const before = known.get(item.id);
    return before && isEqual(before, item) ? before : Object.freeze(item);
  });
  return isEqual(old, kept) ? old : Object.freeze(kept);
}

function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (!isObject(a) || !isObject(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => key in b && isEqual(a[key], b[key]));
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

/** Returns a live value, and the function that sets it. A listener that throws keeps no other from being called. */
export function live<T>(value: T, onError: (error: unknown) => void): [Live<T>, (next: T) => void] {
  const listeners = new Listeners<undefined>();
  const subscribe = (listener: () => void) => {
    if (typeof listener !== "function") throw invalid("listener: must be a function");
    return listeners.add(() => {
      try {
        listener();
      } catch (error) {
        onError(error);
      }
    });
  };
  const set = (next: T) => {
    if (isEqual(value, next)) return;
    value = Object.freeze(next);
    listeners.emit(undefined);
  };
  return [{ subscribe, getSnapshot: () => value }, set];
}

/** Returns a lookup that makes one live value for each key. `changed` reports the keys to read again. */
export function liveByKey<T>(read: (key: string) => T, changed: Listeners<string>, onError: (error: unknown) => void) {
  const values = new Map<string, ReturnType<typeof live<T>>>();
  changed.add((key) => values.get(key)?.[1](read(key)));
  return (key: string): Live<T> => {
    const value = values.get(key) ?? live<T>(Object.freeze(read(key)), onError);
    values.set(key, value);
    return value[0];
  };
}
