// The rows as IndexedDB has them. A tab of an older release may share the database, and a server may be rolled back
// with its web app. So the stored form stays as released, and only this file knows where the model's differs.
import type { Chat, Message } from "../rules/rows.js";

/** The stored name of the state `held`. */
export const storedHeld = "uploading";

export interface StoredMessage extends Omit<Message, "state"> {
  state?: typeof storedHeld | "queued" | "failed";
  /** The problem as a sentence. The oldest rows have only this. */
  error?: string;
}

/** An empty `timerOwed` stands for `timerKnown`. */
export interface StoredChat extends Omit<Chat, "last" | "missed" | "timerKnown"> {
  last?: StoredMessage;
  missed?: StoredMessage;
}

export function readMessage(stored: StoredMessage): Message {
  if (!stored.state) return stored as Message;
  const { state, error, ...rest } = stored;
  if (error) rest.problem ??= { message: error };
  return { ...rest, state: state === storedHeld ? "held" : state };
}

export function storedMessage({ state, ...rest }: Message): StoredMessage {
  if (state === "failed") return { ...rest, state, error: rest.problem?.message || state };
  return state ? { ...rest, state: state === "held" ? storedHeld : state } : rest;
}

export function readChat({ last, missed, timerOwed, ...rest }: StoredChat): Chat {
  const timer = timerOwed === "" ? { timerKnown: true } : { timerOwed };
  return { ...rest, ...timer, last: last && readMessage(last), missed: missed && readMessage(missed) };
}

export function storedChat({ last, missed, timerKnown, ...rest }: Chat): StoredChat {
  if (timerKnown) rest.timerOwed ??= "";
  return { ...rest, last: last && storedMessage(last), missed: missed && storedMessage(missed) };
}
