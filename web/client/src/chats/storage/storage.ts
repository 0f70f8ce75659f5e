// What the model needs of a database.
import type { Chat, Message } from "../rules/rows.js";

/**
 * One transaction. Its work may await nothing else, or IndexedDB commits it early. Messages come oldest first.
 * A row whose position follows `chatEnd` is found only by its id and its expiry.
 */
export interface Tables {
  chats(): Promise<Chat[]>;
  /** Returns a copy. */
  chat(id: string): Promise<Chat | undefined>;
  message(chat: string, id: string): Promise<Message | undefined>;
  /** Up to `limit` messages from a position on. */
  since(chat: string, position: string, limit?: number): Promise<Message[]>;
  /** Counts the messages between two positions, both included. */
  count(chat: string, from: string, to: string): Promise<number>;
  /** The position that lies `count` messages before another, or `chatStart` if fewer precede. */
  positionBefore(chat: string, position: string, count: number): Promise<string>;
  /** Tests messages from the newest on, after skipping some, and returns the first that passes. */
  findLast(chat: string, test: (message: Message) => boolean, skip?: number): Promise<Message | undefined>;
  /** The held messages of all chats, in any order. */
  held(): Promise<Message[]>;
  /** The messages of all chats that disappear by this time, in any order. */
  expired(time: number): Promise<Message[]>;
  nextExpiry(): Promise<number | undefined>;
  /** A message's file, which may outlive its copy on the server. */
  file(chat: string, id: string): Promise<Blob | undefined>;

  putChat(chat: Chat): void;
  putMessage(message: Message): void;
  putFile(chat: string, id: string, file: Blob): void;
  deleteMessage(chat: string, id: string): void;
  deleteFile(chat: string, id: string): void;
  /** Deletes a chat's messages and files. */
  clear(chat: string): void;
}

/**
 * The ids of the chats that a transaction has changed. Tabs of two releases post this to each other.
 * `messages` has the ids of the messages that were stored or deleted. If it lacks a chat, any may have changed there.
 */
export type Written = string[] & { messages?: Map<string, string[]> };

export interface Storage {
  read<T>(work: (tables: Tables) => Promise<T>): Promise<T>;
  /** Resolves once the work is as durable as this storage gets. */
  write<T>(work: (tables: Tables) => Promise<T>): Promise<T>;
  /** Keeps other tabs from running work under this name at the same time, where the browser has locks. */
  lock<T>(name: string, work: () => Promise<T>): Promise<T>;
  /** Connects to the other tabs, which post what they have changed. */
  join(listener: (chats: Written) => void): { post(chats: Written): void; leave(): void };
  erase(): Promise<void>;
}

/**
 * What a device remembers beside its chats:
 *
 * - `serverAhead`, `serverHistory`: what the server last said, for a start without a connection;
 * - `backfilled`, `listed`, `ticksListed`: that a step of the first sync is done;
 * - `historyGap`: that the chats are a former device's, until they have noted it;
 * - `ciphertextNoted`: that the chats of an older release have got their `encryptedSince`;
 * - `vaultFilled`: the edition of the vault that has got these chats;
 * - `person/` and an id: that user's profile.
 */
export type Note =
  | "serverAhead"
  | "serverHistory"
  | "backfilled"
  | "listed"
  | "ticksListed"
  | "historyGap"
  | "ciphertextNoted"
  | "vaultFilled"
  | `person/${string}`;

export interface Notes {
  get(name: Note): string | undefined;
  set(name: Note, value: string | undefined): void;
}
