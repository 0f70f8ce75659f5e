// The public types of @rookery/client/chats. Times are Unix milliseconds.
import type { Content, Conversation, Group, GroupChange, MediaType, Protection, StoredEvent } from "../types.js";
import type { TransferOptions, UploadOptions } from "../types.js";

export interface ChatsOptions {
  /** Begins the names of the IndexedDB databases; `rookery-chats` by default. Without IndexedDB, the chats are in the client's store. With false, which needs a `memoryStore`, they are in memory. */
  database?: string | false;
  /** Lets a client without encryption send messages to chats that others encrypt. The server can read those messages. */
  allowPlaintext?: boolean;
  /** Takes the place of `client.receiveBatch`. It runs after the events are saved, and before they are acked. */
  onEvents?: (events: StoredEvent[]) => unknown;
  /** Gets the failures of work in the background, also of an edit, deletion or reaction. The default is `console.error`. */
  onError?: (error: unknown) => void;
}

/** A value that changes. Both functions work unbound, as React's `useSyncExternalStore` needs. */
export interface Live<T> {
  /** Calls the listener after each change. The result ends that. */
  readonly subscribe: (listener: () => void) => () => void;
  /** Returns the same immutable value until something changes. Its unchanged items keep their identity too. */
  readonly getSnapshot: () => T;
}

/** The chats of one client. They stop changing when it closes. */
export interface Chats {
  /** Newest first, without the groups that the backend has closed or deleted. */
  readonly list: Live<readonly ChatSummary[] & ListState> & ListState;
  /** One chat, also if it is not on the list. A new device knows a closed group once its timeline has loaded. */
  summary(conversation: Conversation): Live<ChatSummary | undefined>;
  /** Returns the same timeline for one id, while the program holds or watches it. The conversation need not exist yet. */
  timeline(conversation: Conversation): Timeline;
  /** The name and picture of a user or a group, as this device last saw them. An unknown user's are fetched. */
  profile(id: string): Live<ChatProfile>;
  /** The ids of the other users who are typing in a chat. */
  typists(conversation: Conversation): Live<readonly string[]>;
  /** Is `client.recovery.recover`, and adds the vault's chats to these. Repeat it if it was interrupted. */
  recover(key: string): Promise<RecoveredChats>;
  /** Closes the client, and deletes its chats from this device. The device stays linked. A logout needs no such call. */
  erase(): Promise<void>;
}

/** The list has these fields, and so has each of its snapshots. */
export interface ListState {
  /** The device's first list from the server is still to come, so an empty list does not mean "no chats". */
  readonly loading: boolean;
  /** The sum of the chats' `unread`. */
  readonly unreadTotal: number;
}

export interface ChatProfile {
  /** The id, if there is no name or it is not known yet. */
  readonly name: string;
  /** An id for `client.media.downloadPicture`, or empty. */
  readonly picture: string;
}

export interface RecoveredChats {
  /** Counts the messages in parts of the vault that are missing or damaged. */
  readonly lost: number;
  /** False if the account key was reset since. The device then still needs an approval. */
  readonly approved: boolean;
}

export interface ChatSummary {
  readonly id: Conversation;
  readonly time: number;
  readonly last?: ChatMessage;
  /** `markRead` clears it; replying does not. */
  readonly unread: number;
  /** The latest message that mentions the user is unread. */
  readonly mentioned: boolean;
  readonly muted: boolean;
  /** Absent if the mute does not end. */
  readonly mutedUntil?: number;
  /** A stranger has begun this chat. Nothing is marked as read until the user accepts it or writes in it. */
  readonly request: boolean;
  /** False in a group that is closed, that the user has left or in which only others may write, and in an encrypted chat if the client has no encryption. */
  readonly canSend: boolean;
  /** Why `canSend` is false. The message is in English. Later releases may add reasons. */
  readonly cannotSend?: { readonly reason: "left" | "closed" | "admins_only" | "encrypted"; readonly message: string };
  /** New messages disappear after this many seconds, unless it is 0. */
  readonly timerSeconds: number;
  readonly group?: Group;
}

/** One chat. What sends resolves once it is saved on this device, also offline, and shows at once. */
export interface Timeline extends Live<TimelineSnapshot> {
  /** Adds older messages, from this device or the server's history. */
  loadOlder(): Promise<void>;
  /** Adds newer messages, while `hasNewer` is set. */
  loadNewer(): Promise<void>;
  /** Replaces the messages with those around this one, from this device or the server's history. */
  jumpTo(id: string): Promise<void>;
  /** Replaces the messages with the newest. Sending does that too, while `hasNewer` is set. */
  jumpToEnd(): Promise<void>;
  /** Resolves to the message's id. */
  send(content: string | MessageContent, options?: { replyTo?: string }): Promise<string>;
  /** Saves a file, and uploads it when the client is online. The chat's later messages wait for it. */
  sendFile(file: Blob | Uint8Array, options: FileOptions): Promise<string>;
  /** A message's file, from this device or else from the server. */
  file(id: string, options?: TransferOptions): Promise<Blob>;
  /** Replaces the text or caption of a message that has `canEdit`. */
  edit(id: string, text: string): Promise<void>;
  /** Deletes a message that has `canDelete`, for everyone. */
  delete(id: string): Promise<void>;
  /** Deletes any message for this user only, unless it is on its way to the server. */
  deleteForMe(id: string): Promise<void>;
  /** Deletes all messages for this user, and ends the unread count. Only a group that the user is in stays on the list. */
  clear(): Promise<void>;
  /** Sets the user's one reaction. An empty one removes it. On a poll it is a vote, such as "2" or "1,3". */
  react(id: string, emoji: string): Promise<void>;
  /** Sends a `failed` message again, under a new id. */
  retry(id: string): Promise<void>;
  /** Marks all that has arrived as read. It does nothing in a request, or if nothing is new. */
  markRead(): Promise<void>;
  /** Accepts a request, and marks it as read. */
  accept(): Promise<void>;
  /** Call it at each keystroke. The others see the user type until a pause, a message or `typing(false)`. */
  typing(on?: boolean): void;
  /** Stops the chat's push notifications on all devices, until a time or `unmute`. Both need the server. */
  mute(until?: number): Promise<void>;
  unmute(): Promise<void>;
}

export interface FileOptions extends Omit<UploadOptions, keyof TransferOptions> {
  /** A `document` is sent unchanged. The others lose their metadata, such as a photo's location. */
  type: MediaType;
  /** The default is the Blob's type. */
  contentType?: string;
  replyTo?: string;
}

export interface TimelineSnapshot {
  /** Oldest first, with their edits, deletions and reactions applied. */
  readonly messages: readonly ChatMessage[];
  /** Whether `loadOlder` may find more. */
  readonly hasOlder: boolean;
  /** After `jumpTo`: the messages end before the chat does, so new ones do not show. */
  readonly hasNewer: boolean;
  /** Set until the first messages are there, and while a page is on its way. */
  readonly loading: boolean;
}

export interface ChatMessage {
  /** Unique in its chat. */
  readonly id: string;
  /** A user id. A notice may have the group's id instead, or none. */
  readonly from: string;
  readonly time: number;
  readonly content: ChatContent;
  /** The text or caption, or empty. */
  readonly text: string;
  readonly replyTo?: string;
  /** The message `replyTo` as it is now, if this device has it. The list's `last` has none. */
  readonly quote?: ChatQuote;
  /** User ids, in the sender's spelling. */
  readonly mentions: readonly string[];
  /** Warn of `unverified` and `downgraded`. `unreadable` marks a placeholder, which the message may yet replace. */
  readonly protection?: Protection;
  readonly edited: boolean;
  /** The most used first. On a poll they are the votes, which `poll` counts. */
  readonly reactions: readonly { readonly emoji: string; readonly users: readonly string[] }[];
  readonly poll?: ChatPoll;
  /** Only on what the user has sent. It is `waiting` again while an edit waits. */
  readonly tick?: Tick;
  /** From 0 to 1, while the message waits for its file's upload. It rises only in the tab that uploads. */
  readonly progress?: number;
  /** Why the tick is `failed`, as in a `RookeryError`. */
  readonly error?: { readonly code: string; readonly reason: string; readonly message: string };
  /** The user's own text or file, once the server has it, in a chat with `canSend`. No poll, forwarded or custom message. */
  readonly canEdit: boolean;
  /** The user's own message, unless it is deleted. Once the server has it, the chat needs `canSend`. */
  readonly canDelete: boolean;
  /** Whether `react` is allowed. A client without encryption can neither edit, delete nor react in an encrypted chat. */
  readonly canReact?: boolean;
}

export type ChatQuote = Pick<ChatMessage, "id" | "from" | "content" | "text" | "protection" | "edited">;

export interface ChatPoll {
  readonly question: string;
  readonly multiple: boolean;
  readonly votes: readonly { readonly option: string; readonly users: readonly string[] }[];
}

/** Content that is shown itself, and changes no other message. */
export type MessageContent = Exclude<Content, { type: "reaction" | "edit" | "delete" }>;

/** Later releases may add types. */
export type ChatContent =
  | MessageContent
  | { type: "deleted" }
  | { type: "event"; change: GroupChange }
  /** As in a `TrustEvent`. After `nextOwner`, the account was deleted, and its name belongs to another person. */
  | { type: "trust"; change: "safetyNumberChanged" | "unapprovedDevice" | "certificateReplaced" | "nextOwner" }
  /** This device encrypts for these users from now on, as in a `ReadersEvent`. `left` marks former members. */
  | { type: "readers"; source: "listed" | "announced" | "unannounced"; users: string[]; left?: boolean };

/**
 * How far a message has come. It is `waiting` until the server has it, and then `sent`, `delivered` and `read`. Otherwise:
 *
 * - `failed`: it was refused.
 * - `undelivered`: it has expired before a recipient fetched it.
 * - `unconfirmed`: the server was restored, and does not know whether it arrived.
 * - `unreadable`: a recipient has it, and cannot decrypt it.
 */
export type Tick = "waiting" | "sent" | "delivered" | "read" | "failed" | "undelivered" | "unconfirmed" | "unreadable";
