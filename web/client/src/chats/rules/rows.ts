// What the model keeps: a row for each message, and one for each chat. storage/format.ts has their stored form.
import { isGroup } from "../../ids.js";
import type { Content, Group, Lifetime, Message as Accepted, Outgoing, Protection, VaultEvent } from "../../types.js";
import type { ChatContent } from "../api.js";

/** Changes the message that it replies to, and is not shown itself. */
export type Amendment = Extract<Content, { type: "reaction" | "edit" | "delete" }>;
export type Body = ChatContent;
export type Readers = Extract<Body, { type: "readers" }>;
export type TrustChange = Extract<Body, { type: "trust" }>["change"];

/**
 * How an event has reached this device.
 *
 * - `live`: through its mailbox or a subscription. Only such a message becomes unread.
 * - `import`: from another device's history, the vault or a group's log.
 * - `page`: from the server's history, for which only the server vouches.
 */
export type Source = "live" | "import" | "page";

export interface Message {
  chat: string;
  id: string;
  from: string;
  device?: number;
  /** Absent for plaintext in a chat that was not encrypted. */
  protection?: Protection;
  /** 0 if the server has given it none. */
  order: number;
  time: number;
  /** Sorts the chat as text; see positions.ts. */
  position: string;
  body: Body;
  replyTo?: string;
  mentions?: string[];
  expiresAt?: number;
  /**
   * In an encrypted message, this is the sender's disappearing timer (`seconds` only). In a notice from `adoptTimer`,
   * this is the timer that the notice records.
   */
  lifetime?: Lifetime;
  /** It is only the server's copy, and gives way to one that comes another way. */
  fetched?: boolean;
  /** Counts the writes of this row, so that a view can skip unchanged ones. */
  revision: number;

  /** Who has an unsent message: the model (`held`), the client's outbox (`queued`), or the user again (`failed`). */
  state?: "held" | "queued" | "failed";
  /** A held copy points to its original's upload, which may reveal where a photo was taken; see sending/copies.ts. */
  uncheckedCopy?: boolean;
  /** An unsent message that has waited for its recipient may be encrypted only under this number. */
  safetyNumber?: string;
  /** Why it has failed. */
  problem?: Partial<Record<"code" | "reason" | "name" | "message", string>>;
  /** The recipients who still cannot decrypt it. Absent if nobody has ever reported that. */
  unreadableFor?: string[];
  /** The user's changes of this message for which the chat's `sentChanges` has no more room. */
  earlierChanges?: SentChange[];
  /** The user has sent this message's content, as a new message, to the users who could not read the original. */
  copied?: boolean;

  /** A removed reaction stays with an empty emoji, so that an older one cannot return. */
  reactions?: { user: string; emoji: string; order: number }[];
  editOrder?: number;
  /** On a placeholder: an edit that could be read before the message. */
  earlyEdit?: { order: number; change: Amendment };
  /** It shows an edit or a deletion that has yet to go out. This is never stored. */
  changeWaits?: boolean;
  /** Someone other than the author has deleted it. */
  removed?: boolean;
  /** This device has refused its deletion by someone other than the author. */
  removalRefused?: boolean;
  /** This device has refused an edit or a deletion in the author's name. */
  changeRefused?: boolean;
  /** The deletions of a message that this device lacks. A row with this field is a placeholder; see early.ts. */
  earlyDeletions?: EarlyChange[];
}

/** A chat's row has one part for each set of rules. */
export interface Chat
  extends Listing, Reading, Ticks, Orders, Reports, Timers, Trust, Owner, Past, Deletions, Marks, Absence, AppData {
  /** The other user's id, or the group's. */
  id: string;
}

/** What the list shows. */
export interface Listing {
  /** When the last message was added. */
  time: number;
  last?: Message;
  /** The newest message, if a recipient may have missed it. A later notice must not hide that from the list. */
  missed?: Message;
  group?: Group;
  /** The user is no longer a member. */
  left?: boolean;
  /** How the backend has ended the user's membership. It counts only with `left`, because a restore of the server may undo it. */
  ended?: "closed" | "deleted" | "removed";
  /** When one of the chat's messages last failed, by the device's clock. */
  failedAt?: number;
  /** Off the list, until the next message. */
  hidden?: boolean;
  /** The user has not accepted this chat yet. For a group, it follows the mark `request`. */
  stranger?: boolean;
  /** The stranger who has added the user to this group. */
  addedBy?: string;
  /** A copy of the server's mute. Without `until`, it does not end. */
  mute?: { until?: number };
}

/** How far the user has read, in the orders of others' messages; see unread.ts. */
export interface Reading {
  unread: number[];
  /** What was removed while unread, until the server has been told. */
  gone?: number[];
  /** The highest that this device has received. */
  received: number;
  /** The highest that the user has read, on any device. */
  seen: number;
  /** The highest that another device of the user has read. */
  seenElsewhere?: number;
  /** The latest that mentions the user. */
  mentioned?: number;
}

/** How far the other side has come, in the orders of the user's messages; see ticks.ts. */
export interface Ticks {
  delivered: number;
  read: number;
  undelivered: { first: number; last: number }[];
}

/** The latest order that has arrived; see undone.ts. */
interface Orders {
  /** In a group, or of the user's own messages in a direct chat. */
  newest?: { order: number; clock: string };
  newestOfPeer?: { order: number; clock: string };
}

/** What recipients lack; see reports.ts. */
interface Reports {
  /** Who cannot read messages that are not stored yet. */
  earlyReports?: { id: string; users: string[] }[];
  /** Oldest first. Recipients report a change by its id. */
  sentChanges?: SentChange[];
  /** The latest time in the id of a change that has moved to its target's `earlierChanges`. */
  changesMovedUpTo?: number;
  /** The users with reports for which `openReports` had no room. */
  displacedReports?: string[];
  /** Who lacks the message or change `id`, until the user has acted. The message `target` shows the report. */
  openReports?: { user: string; id: string; target: string }[];
}

/** The user's latest edit, deletion or reaction of the message `target`. */
export interface SentChange {
  id: string;
  target: string;
  type: Amendment["type"];
  order: number;
  unreadableFor?: string[];
}

/** Disappearing messages; see timers.ts. */
export interface Timers {
  /**
   * The timer changes, oldest first. `setAt` is the time at which a member set the timer, if known. `setAt` is present
   * only in changes that this device learned of indirectly (see `adoptTimer`).
   */
  timers: { seconds: number; position: string; setAt?: string }[];
  /** The clock from which on the server has yet to name the timer. */
  timerOwed?: string;
  /** The server has named it once, or the device has seen the chat from its start. */
  timerKnown?: boolean;
  /**
   * "unsure" means that this device may have missed a timer change after the last one in `timers`. Any other stored
   * value is ignored.
   */
  timerState?: "unsure";
  /** The position at which the name's next owner came. Later timers wait until the user accepts that person. */
  ownerSince?: string;
}

/** What the encryption has shown; see notices.ts. */
interface Trust {
  encrypted?: boolean;
  /** The earliest clock at which ciphertext or the server has shown that others encrypt here; see plaintext.ts. */
  encryptedSince?: string;
  /** The clock of the newest encrypted message. No timer of the server begins before it. */
  newestEncrypted?: string;
  /** The readers whom no member has announced, with the ids of their warnings. */
  unannounced?: { user: string; id: string }[];
  /** The other user's latest notice of each kind, for the groups that the two share. */
  trustNotices?: Partial<Record<TrustChange, Message>>;
  /** A group has its members' trust notices up to this time. */
  noticedAt?: number;
  /** In the user's own chat: what another device or the server last did to the vault. */
  vaultChange?: { change: VaultEvent["change"]; time: number };
}

/** Which owner of a name a direct chat is with; see sync/owners.ts. */
interface Owner {
  /** The highest device number that is known to be this owner's. */
  peerDevice?: number;
  /** The highest that has written since, and the clock of the first such message, until the server has been asked. */
  newDevice?: { device: number; clock: string };
}

/** What the device has of the server's history; see pages.ts. */
interface Past {
  /** The server's last message and unread count have been taken. */
  listed?: boolean;
  /** Oldest first. */
  spans?: Span[];
  /** The oldest and the newest message that the server has encrypted, and this device lacks. */
  sealed?: { id: string; clock: string }[];
  /** Counts the amendments whose target was not stored. A page that was on its way may lack one. */
  missedChanges?: number;
}

/** A part of the server's history between two clocks, or `chatStart` and `chatEnd`, with the cursors that lead on. */
export interface Span {
  from: string;
  to: string;
  before?: string;
  after?: string;
}

/** What must stay deleted. */
interface Deletions {
  /** Nothing up to this clock is taken from the server's history. */
  clearedAt?: string;
  /** Nor are the messages with these ids. */
  forgotten?: string[];
  /** The ids of messages that the user has deleted for everyone, until the server has removed its copies. */
  unremoved?: string[];
  /** The same for those that the user has deleted only for themselves. */
  uncleared?: string[];
  /** The latest reactions of a direct chat, oldest first. Without history, the server removes one by its id alone. */
  reacted?: { id: string; target: string; user: string }[];
  /** Edits and reactions, oldest first; see early.ts. Release 0.8 has stored deletions here too. */
  earlyChanges?: EarlyChange[];
}

/** An edit, a deletion or a reaction whose target was not stored when it came. */
export interface EarlyChange extends Accepted {
  content: Amendment;
}

/** What the user's devices share; see marks.ts. */
export interface Marks {
  marks?: Record<string, number>;
  /** The marks that this device has changed, until the server has the message for the others. */
  unshared?: string[];
  /** In the user's own chat: the latest request for all marks, until it is answered. */
  marksAsked?: string;
  /** The ids of the starred messages, which may be gone. */
  starred?: string[];
}

/** The wait for a user who has no device that could read a message; see unsent.ts. */
export interface Absence {
  /** Set during the wait. `number` is the safety number at its start, once known: empty if there was none. */
  absence?: {
    number?: string;
    /** The safety number that the refusal has named. The first check of the user moves the value to `number`. */
    refusedUnder?: string;
    /** Since when the user has a device without keys, by this device's clock. */
    keylessSince?: number;
  };
  /** The edits, deletions and reactions that wait for that user, oldest first. */
  heldChanges?: Outgoing[];
  /** Those that wait for the sender's consent, because that user has come back with another safety number. */
  refusedChanges?: Outgoing[];
  /** Set if they were refused for another cause: that user has only devices that cannot decrypt. */
  refusedAsKeyless?: boolean;
}

/** Lists that only the web app reads, oldest first. They are here because they change together with the messages. */
interface AppData {
  unfetched?: Unfetched[];
  calls?: CallRecord[];
}

/** The file of the message with this id and time. */
export interface Unfetched {
  id: string;
  time: number;
  size: number;
}

export interface CallRecord {
  id: string;
  time: number;
  video: boolean;
  outgoing: boolean;
  /** `reported` is a missed call that is known only from the caller's text. */
  result: "reported" | "missed" | "elsewhere" | "declined" | "failed" | "answered";
  durationMs?: number;
}

/** What a rule can do: one transaction on the chats of the user `me`. */
export interface Records {
  readonly me: string;
  /** The server's time at a time of the device, or now. */
  serverTime(local?: number): number;
  /** The caller may change the result, which is saved at the end. */
  chat(id: string): Promise<Chat>;
  get(chat: string, id: string): Promise<Message | undefined>;
  /** The messages from a position on. */
  since(chat: string, position: string): Promise<Message[]>;
  /** The newest message that passes a test. This may read the whole chat. */
  findLast(chat: string, test: (message: Message) => boolean): Promise<Message | undefined>;
  /** The user's messages from an order on, oldest first. */
  sentSince(chat: string, order: number): Promise<Message[]>;
  put(message: Message): Promise<void>;
  remove(message: Message): Promise<void>;
  removeFile(message: Pick<Message, "chat" | "id">): Promise<void>;
}

export function newChat(id: string): Chat {
  return {
    id,
    time: 0,
    unread: [],
    received: 0,
    seen: 0,
    delivered: 0,
    read: 0,
    undelivered: [],
    timers: [],
    stranger: !isGroup(id),
  };
}
