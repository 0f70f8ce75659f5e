// What the web app gives to `openChats`, and gets from it, beyond the public API. It reaches this through ../internal.ts.
import type { ConversationSummary } from "../types.js";
import type {
  ChatMessage,
  Chats,
  ChatsOptions,
  FileOptions,
  MessageContent,
  Timeline,
  TimelineSnapshot,
} from "./api.js";
import type { Model } from "./model.js";
import type { Message } from "./rules/rows.js";
import type { OnStored, Started } from "./start.js";
import type { Notes, Storage } from "./storage/storage.js";

/** The key of an `AppSetup` among the options of `openChats`. */
export const appSetup = Symbol("app");

export type AppOptions = ChatsOptions & { [appSetup]?: AppSetup };

/**
 * With this, the model leaves three things to the app, which asks the user or has the lists at hand: the changes
 * that have failed, the pages that have failed, and the requests of users whom the account knows.
 * The chats also outlast the client, so that the user can read and delete them after a suspension or on a full disk.
 * And a timeline is bounded: paging to one side drops messages on the other.
 */
export interface AppSetup {
  /** These have the names under which every release of the app has stored its chats. The app binds them to the account. */
  storage: Storage;
  notes: Notes;
  erase: () => Promise<void>;
  /** Runs before the chats are loaded. */
  prepare(model: Model): Promise<void>;
  onStored: OnStored;
  /** Gets the server's list of conversations whenever the model has fetched it for the mutes. */
  onListed: (listed: ConversationSummary[]) => void;
  /** Whether the user's other devices would believe this one. */
  mayShareMarks: () => boolean;
  addContact: (user: string) => Promise<void>;
}

/** The snapshot of a timeline that was opened with an `AppSetup`. */
export interface AppSnapshot extends TimelineSnapshot {
  readonly messages: readonly (ChatMessage & { readonly row: Message })[];
  /** Whether `loadOlder` can do without the server. */
  readonly hasOlderHere: boolean;
  /** The last request for the server's history has failed. */
  readonly failed: boolean;
}

export interface AppSendOptions {
  replyTo?: string;
  /** Runs as soon as the message would outlast a reload, which is before a snapshot shows it. */
  onSaved?: () => void;
}

export interface AppReadOptions {
  /** The `order` of the last message to mark as read. The default is the newest message. */
  upTo?: number;
}

export interface AppTimeline extends Timeline {
  readonly getSnapshot: () => AppSnapshot;
  send(content: string | MessageContent, options?: AppSendOptions): Promise<string>;
  sendFile(file: Blob | Uint8Array, options: FileOptions & AppSendOptions): Promise<string>;
  markRead(options?: AppReadOptions): Promise<void>;
  accept(options?: AppReadOptions): Promise<void>;
}

/** The parts of open chats. */
export interface Parts extends Started {
  shareMarks: () => void;
  refreshMutes: () => void;
  /** While a timeline is pinned to its end, new messages push out the oldest. Otherwise none leaves the screen. */
  pin: (conversation: string, pinned: boolean) => void;
}

export const partsOf = new WeakMap<Chats, Parts>();
