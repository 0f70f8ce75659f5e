// The values and events of the public API. All are plain data, so a program can put them
// into IndexedDB or post them to a worker. Times are Unix milliseconds.

import type { Problem } from "./errors.js";

/** The other user's id, or a group's id, which starts with `g_`. */
export type Conversation = string;

export interface Device {
  user: string;
  device: number;
}

export type Kind = "TEXT" | "IMAGE" | "VIDEO" | "AUDIO" | "DOCUMENT" | "LOCATION" | "CONTACT" | "STATUS" | "ENCRYPTED" | "CONTROL";

export type MediaType = "image" | "video" | "audio" | "document";

/** A pointer to an uploaded file. `client.media.download` fetches it. */
export interface Media {
  id: string;
  /** Decrypts the file. Without it, the file is stored as it is. */
  key?: Uint8Array;
  sha256: string;
  /** Chosen by the sender. Never let it make the file a page of your origin. */
  contentType: string;
  size: number;
  /** Has no directories or control characters. */
  name: string;
  width?: number;
  height?: number;
  durationMs?: number;
  /** A JPEG file of at most 16 KiB and 512 pixels a side. */
  thumbnail?: Uint8Array;
  caption?: string;
}

export interface MediaContent {
  type: MediaType;
  media: Media;
  /** Marks a copy of another message. */
  forwarded?: true;
}

/** An application's own JSON object. */
export type Data = Record<string, unknown>;

/**
 * What a message says. A reaction, an edit and a deletion name their target in `replyTo`.
 * Apply one only if the target is in the same conversation and, except for a reaction,
 * from the same user.
 */
export type Content =
  /** With `custom`, it is an application's own message, and `text` is for the clients that do not know its type. */
  | { type: "text"; text: string; custom?: { type: string; data?: Data }; forwarded?: true }
  | MediaContent
  | { type: "location"; latitude: number; longitude: number; accuracyMeters?: number; name?: string; address?: string; forwarded?: true }
  | { type: "contact"; name?: string; user?: string; phones?: string[]; emails?: string[]; forwarded?: true }
  /** An empty emoji removes the sender's reaction. */
  | { type: "reaction"; emoji: string }
  /** With `custom`, it replaces the type and data of a custom message too. */
  | { type: "edit"; text: string; custom?: { type: string; data?: Data } }
  | { type: "delete" }
  | { type: "timer"; seconds: number }
  /** A payload that is encrypted, malformed or of a newer format. It is sent as it is. */
  | { type: "raw"; kind: Kind; payload: Uint8Array };

/** When the server accepted something. */
export interface Stamp {
  time: number;
  /** The server's full clock as 16 hexadecimal digits, which sort as text. */
  clock: string;
}

/**
 * How far to trust a message, a signal or a status post. It is absent for plaintext in a
 * conversation that is not encrypted, and while encryption is off.
 *
 * - `encrypted` comes from a device that the sender's account key has signed.
 * - `unverified` was encrypted by a device that it has not signed. Warn of it, and do not let it change other messages.
 * - `downgraded` is plaintext in an encrypted conversation. Treat it like `unverified`.
 * - `unreadable` could not be decrypted, and has an empty `raw` content. Ignore it if you have a message with its id.
 */
export type Protection = "encrypted" | "unverified" | "downgraded" | "unreadable";

/** The disappearing timer that was in effect when a message was written. docs/reference/content.md has the rules. */
export interface Lifetime {
  /** 0 if the timer was turned off. */
  seconds: number;
  /** The clock of the message that set the timer. If `clock` is absent, `seconds` applies only to this message. */
  clock?: string;
}

/** An accepted message. Sort a group by `order`, and a direct conversation by `clock`, then `from.user`. */
export interface Message extends Stamp {
  /** Chosen by the sender, so unique only together with `from.user` and `conversation`. */
  id: string;
  conversation: Conversation;
  /** This user, if the message came from one of its own devices. */
  from: Device;
  /** The position in one direction of a direct conversation, or in a group. */
  order: number;
  replyTo?: string;
  content: Content;
  protection?: Protection;
  /** User ids, in the sender's spelling. */
  mentions?: string[];
  /** In a deletion: who removed the message, or `*` for the backend. An `encrypted` one has it if its sender is an admin, and then applies to any author's message. */
  removedBy?: string;
  /** The end of the `ttlSeconds` that the sender has chosen, in the form of `time`. A message from the history has none. */
  expires?: number;
  /**
   * The disappearing timer at the time of this message, in case this device missed a timer change. A message from the
   * server's history has no `lifetime`.
   */
  lifetime?: Lifetime;
  /**
   * Set in a direct message from a backend, if an earlier account had the sender's user id. It is the number of the
   * first device of the sender's current account, and so tells the two accounts apart.
   */
  firstDevice?: number;
  /** Set if this message came as `unreadable` before. */
  replaces?: true;
  /** In a history file: the users who cannot read this message of the user's own. */
  unreadableFor?: string[];
}

export interface SendOptions {
  /** A UUID, such as from `newId()`. Never reuse one. */
  id?: string;
  replyTo?: string;
  /** How long the message may wait on the server. */
  ttlSeconds?: number;
  /**
   * The conversation's current disappearing-message setting. Pass it even if disappearing messages were turned off (`seconds` is 0).
   * An encrypted message carries the setting in its ciphertext. For a plaintext message, the server adds the setting automatically.
   */
  lifetime?: Lifetime;
  push?: "NONE" | "NORMAL" | "URGENT";
  /** Up to 64 users, who are notified even if they have muted the group. The server sees them in an encrypted conversation too. */
  mentions?: string[];
  /** Up to 32 files that should live as long as the message. An attachment's own file is added by itself. */
  media?: string[];
  /**
   * The id of the conversation's last message in `client.outbox`. If the earlier message fails with
   * `no_readable_device`, `device_not_approved` or `safety_number_changed` before the new message is queued, the
   * new message fails too. An app that sends such messages again sets `after` to keep their order.
   */
  after?: string;
  /**
   * The `safetyNumber` of the `no_readable_device` that has made this message wait. If the number is another one when the message is
   * encrypted, the message fails with `reset_while_waiting`.
   */
  safetyNumber?: string;
  /** Is the client's option of this name, for one message. */
  allowPlaintext?: boolean;
}

/** A message in the outbox. */
export interface Outgoing {
  id: string;
  conversation: Conversation;
  replyTo?: string;
  content: Content;
  mentions?: string[];
  queuedAt: number;
  /** See `SendOptions`. */
  safetyNumber?: string;
}

export type Role = "OWNER" | "ADMIN" | "MEMBER";
export type Who = "EVERYONE" | "ADMINS";

export interface Member {
  user: string;
  role: Role;
}

export interface GroupSettings {
  name: string;
  description: string;
  /** A media id from `client.media.uploadPicture`, or empty. */
  icon: string;
  whoMaySend: Who;
  whoMayAdd: Who;
  /** New members may read the earlier history. */
  pastVisible?: boolean;
  /** Up to 4 KiB. */
  data?: Data;
}

export interface Group extends GroupSettings {
  /** The group's id. */
  group: string;
  type: "GROUP" | "CHANNEL";
  memberCount: number;
  /** For a channel's owner: its admins, if it has any. Without one, the channel ends with the owner's account. */
  adminCount?: number;
  /** The order of the last message or event. */
  order: number;
  /** This user's role. */
  role: Role;
  /** True once the members encrypt their messages. It never returns to false. */
  encrypted?: boolean;
  /** The backend has closed the group. Nobody can write, and it is in no list, but its last members can read its history. */
  closed?: boolean;
  /** The latest changes of the disappearing timer, oldest first. They are the server's word: use them only when the group is new to the device. */
  timers?: GroupTimer[];
}

export interface GroupTimer {
  /** 0 turns the timer off. */
  seconds: number;
  /** That of the message that set it. */
  clock: string;
}

export type GroupChange =
  | { type: "created"; settings: GroupSettings; members: Member[] }
  | { type: "added"; members: Member[] }
  | { type: "removed"; users: string[] }
  | { type: "roleChanged"; members: Member[] }
  | { type: "updated"; settings: GroupSettings }
  /** With `closed`, the group's history can still be read. */
  | { type: "deleted"; closed?: true }
  /** A change that a newer server made. */
  | { type: "unknown" };

export interface GroupEvent extends Stamp {
  type: "group";
  group: string;
  channel: boolean;
  /** 0 for a channel's change that concerns only this user. */
  order: number;
  /** Empty if the server or the application's backend made the change. */
  by: string;
  change: GroupChange;
  /** This is the last event of a closed group. */
  closed?: true;
}

/** A message from another device, or a post in a subscribed channel. Posts include this device's own. */
export interface IncomingEvent {
  type: "message";
  message: Message;
}

/** Watermarks of `order`. They never decrease. An own message is read only once both cover it, and a `readability` event overrules both. */
export interface ReceiptEvent {
  type: "receipt";
  conversation: Conversation;
  /** The other user; the group, for all other members; or this user, if another of its devices has read that far. */
  by: string;
  deliveredUpTo: number;
  readUpTo: number;
  /** Orders below the watermark that reached no device, or that the server forgot in a restore; both ends included. None was delivered by an earlier receipt. */
  undelivered: { first: number; last: number }[];
}

export interface LinkedDevice {
  device: number;
  name: string;
  linkedAt: number;
  /** When it was last used. Only `client.account.devices()` has it. */
  lastSeen?: number;
  /** Set for this device in `client.account.devices()`. */
  current?: boolean;
}

export interface TrustEvent extends Device {
  type: "trust";
  /**
   * - `safetyNumberChanged`: the user has another account key, and `device` is 0.
   * - `unapprovedDevice`: the device, which may be one of this user's, has no approval. It may have no keys either.
   * - `approved`: the device has approved this one.
   * - `historyReceived`: the device has sent the chat history.
   * - `certificateReplaced`: someone with this device's token has replaced its certificate. The device has put it back.
   */
  change: "safetyNumberChanged" | "unapprovedDevice" | "approved" | "historyReceived" | "certificateReplaced";
  /** The file that the device passed to `sendHistory`. */
  history?: Media;
}

/** These users have got a message of this user and cannot read it, or now can. It overrules receipts, and may repeat. */
export interface ReadabilityEvent {
  type: "readability";
  id: string;
  conversation: Conversation;
  users: string[];
  readable: boolean;
}

/** This device encrypts for these users from now on. */
export interface ReadersEvent {
  type: "readers";
  /** Absent for the audience of status posts. */
  group?: string;
  users: string[];
  /**
   * - `listed`: they were in the server's list when this device first asked.
   * - `announced`: the member `by` has said inside the encryption that it added them. This corrects an earlier `unannounced`.
   * - `unannounced`: they were added by the server, a link, a token, an older client or an unannounced member.
   */
  source: "listed" | "announced" | "unannounced";
  by?: string;
}

/** Another device has changed the vault. After `replaced` and `deleted`, the earlier recovery key no longer works. */
export interface VaultEvent {
  type: "vault";
  change: "created" | "replaced" | "deleted";
}

/** The state of this device's encryption. */
export interface EncryptionStatus {
  approved: boolean;
  /** Set on a device that is not approved. Show it, for comparison on one that is. */
  code?: string;
  /** The user's devices that this one can approve, with the code that each should be showing. */
  waiting: { device: number; code: string }[];
  /** Why the device has no keys on the server, or why contacts may not trust them. */
  problem?: string;
}

/** What this device knows about another user's keys. */
export interface Safety {
  /** The same for both users. It is absent if either has no keys. */
  number?: string;
  verified: boolean;
  /** A verified number has changed. Sends are refused until `setVerified`. */
  changed: boolean;
  /** The user's devices that get placeholders. */
  excluded: number[];
  /** The user has no approved device, and is logged in on one without keys. A new device has none for its first seconds. */
  keyless?: true;
}

/** The events that `Client.receive` delivers once and in order. */
export type StoredEvent =
  | IncomingEvent
  | ReceiptEvent
  | GroupEvent
  | TrustEvent
  | VaultEvent
  | ReadabilityEvent
  | ReadersEvent
  /** The server has accepted a message of this device. */
  | { type: "sent"; message: Message }
  /** The server has refused a message for good. To try again, use a new id. */
  | { type: "failed"; message: Outgoing; error: Problem }
  | { type: "devices"; linked: LinkedDevice[]; unlinked: number[] }
  /** The server has ended or refused the subscription to a channel. */
  | { type: "unsubscribed"; group: string; error: Problem }
  /** A full mailbox dropped entries that this device had not fetched. Fetch groups and devices again. */
  | { type: "skipped"; count: number };

export interface ConnectionState {
  /** `offline` waits for the next attempt. `closed` is final. */
  status: "connecting" | "online" | "offline" | "closed";
  /** Whether everything that waited when this connection began has been handled. */
  synced: boolean;
  /** Set while `online`, if the server keeps delivered messages. */
  history?: boolean;
  /** While online: how long the server lets a message wait. */
  timeToLiveMs?: number;
  /** While online: what the server refuses its users, if anything. */
  cannot?: Rule[];
  /** When the next attempt starts, while `offline`. */
  retryAt?: number;
  /**
   * Why the client is not online. With `closed`, the code `unauthenticated` means that the
   * user must log in again, and `displaced` that another program uses this device.
   */
  error?: Problem;
}

export interface Presence {
  user: string;
  online: boolean;
  lastSeen?: number;
}

/** The events that are not stored, and come at most once. */
export type LiveEvent =
  | { type: "state"; state: ConnectionState }
  /** A message has entered `Client.outbox`. It leaves with its `sent` or `failed` event. */
  | { type: "queued"; message: Outgoing }
  /** The server has refused a message for now. It and the conversation's later messages wait. `stalled` means that this may take long. */
  | { type: "delayed"; id: string; conversation: Conversation; until: number; error: Problem; stalled?: boolean }
  /** `draft` is the whole text so far of the message that will have this `id`. Show it until that arrives, or `on` is false. */
  | { type: "typing"; conversation: Conversation; from: Device; on: boolean; id?: string; draft?: string }
  | ({ type: "presence" } & Presence)
  | { type: "signal"; from: Device; bytes: Uint8Array; protection?: Protection }
  /** A handler threw, the store failed, or the server refused a read mark, a signal or the like. */
  | { type: "error"; error: Problem };

export type ClientEvent = StoredEvent | LiveEvent;

export type Visibility = "EVERYONE" | "CONTACTS" | "NOBODY";

export interface Profile extends Presence {
  name: string;
  /** A media id from `client.media.uploadPicture`, or empty. */
  picture: string;
  about: string;
  /** Only the backend sets `bot` and `data`. */
  bot?: boolean;
  data?: Data;
  /** Set if the name has had an earlier owner. Messages from lower device numbers are not this account's. */
  firstDevice?: number;
  /** Only in this user's own profile. */
  privacy?: Privacy;
}

export interface Privacy {
  lastSeen: Visibility;
  /** Who may add the user to a group. Absent means everyone. */
  groups?: Visibility;
  /**
   * With `"NOBODY"`, senders in direct chats see no more than "delivered", and authors do not see that the user has viewed their status posts.
   * Groups are not affected. Absent if the server does not offer the setting, which is like `"EVERYONE"`.
   */
  readReceipts?: "EVERYONE" | "NOBODY";
}

export type Rule = "start-chats" | "create-groups" | "edit-profile" | "look-up" | "encrypt";

export interface Report {
  user: string;
  /** Up to 1,000 characters. */
  reason: string;
  conversation?: Conversation;
  /** Up to 20, with 64 KiB in all. They are sent in plaintext, also from an encrypted conversation. */
  messages?: Pick<Message, "id" | "content" | "replyTo">[];
}

export interface StatusPost extends Stamp {
  id: string;
  user: string;
  content: Content;
  expiresAt: number;
  /** An encrypted post is `unreadable` until its key has arrived. */
  protection?: Protection;
}

export interface ConversationSummary {
  conversation: Conversation;
  /** Of the last message. */
  time: number;
  /** `Client.read` up to this order makes `unread` 0. */
  order: number;
  /** How far the user has read, on any device. Absent if that is 0. */
  readUpTo?: number;
  unread: number;
  muted: boolean;
  /** Absent if the mute does not end. */
  mutedUntil?: number;
  /** The user has read or written in this direct conversation. */
  accepted?: boolean;
  /** The last message with its latest edit, if the server keeps history. */
  last?: Message;
}

/** A line of the conversation list with the details of its user or group. Those that the user may not see are absent. */
export interface InboxItem extends ConversationSummary {
  name?: string;
  /** A user's picture or a group's icon. */
  picture?: string;
  data?: Data;
  /**
   * What the last receipt said of the user's own messages. Absent if there was none.
   * Ignore the part of `undelivered` that the device already knows as delivered.
   */
  receipt?: Pick<ReceiptEvent, "deliveredUpTo" | "readUpTo" | "undelivered">;
}

export interface Inbox {
  conversations: InboxItem[];
  /** The unread messages of all conversations, muted ones too, whatever the options. */
  unreadTotal: number;
}

export interface TransferOptions {
  signal?: AbortSignal;
  /** Counts the bytes on the server, which include the encryption's tags. */
  onProgress?: (done: number, total: number) => void;
}

export interface UploadOptions extends TransferOptions {
  /** The default follows from the file. A `document` is always sent unchanged. */
  type?: MediaType;
  /** Of a file that is given as bytes, such as `video/mp4`. A Blob has its own. */
  contentType?: string;
  /** The default is the name of a `File`. */
  name?: string;
  /** At most 8 KiB. */
  caption?: string;
  width?: number;
  height?: number;
  durationMs?: number;
  /** A JPEG file of at most 16 KiB and 512 pixels a side. In a browser, an image gets one by itself. */
  thumbnail?: Uint8Array;
}

/** Where a device gets its notifications: one of `webPush`, `apns` and `fcm`. */
export type PushTarget = (
  | { webPush: { endpoint: string; keys: { p256dh: string; auth: string } } }
  /** A development build of the app must set `sandbox`. */
  | { apns: { token: string; sandbox?: boolean } }
  | { fcm: { token: string } }
) & {
  /** Lets other accounts keep this token. */
  shared?: boolean;
  /** Also asks for notifications that only change the badge. */
  badges?: boolean;
};

/** What a recovery key has brought back. */
export interface Recovered {
  /** A history file for `decodeHistory`, with this many `messages`. */
  history: string;
  messages: number;
  /** Counts the messages in files that are missing or could not be read. Another call may get some. */
  lost: number;
  /** False if the account key was reset since. The device then still needs an approval. */
  approved: boolean;
}

export interface VaultStatus {
  exists: boolean;
  /** This device keeps the vault current. If one exists and it does not, offer `recover`. */
  active: boolean;
  /** Counts the messages and deletions on this device that the vault may lack. */
  pending: number;
  /** `messages`, `size` and `savedAt` describe the vault, if `active`. */
  messages: number;
  size: number;
  savedAt?: number;
  /** Above this many bytes, the oldest messages of the largest conversations leave. */
  limit: number;
  /** Counts the messages that have left at a limit, or that the server has lost. */
  dropped: number;
  /** The server has not answered, so the rest is as last known. */
  offline: boolean;
  /** For people. It is absent if all is well. */
  problem?: string;
}
