// Converts between the SDK's frames and events and the values of machine.ts.

import { create } from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { decodeContent, present, utf8 } from "./content.js";
import { conversationOf, deviceOf, lifetimeField, mailboxFieldsOf, millisOf, stampOf, wireLifetime } from "./convert.js";
import { Kind, Send_Push, SendSchema, type Deliver, type Post, type Send } from "./gen/rookery/client/v1/client_pb.js";
import { isGroup } from "./ids.js";
import type { Incoming, MachineLifetime, MemberChange, Notice, Opened, Peer, Plaintext, Ready, Sealed } from "./machine.js";
import type { Content, Conversation, GroupEvent, Lifetime, Message, Protection, StoredEvent, VaultEvent } from "./types.js";

const trustChanges = { keyChanged: "safetyNumberChanged", unapprovedDevice: "unapprovedDevice", approved: "approved", history: "historyReceived", certificateReplaced: "certificateReplaced" } as const;

export function peerOf(conversation: Conversation): Peer {
  return isGroup(conversation) ? { group: conversation } : { user: conversation };
}

export function bytesOf(base64 = ""): Uint8Array {
  return base64Decode(base64);
}

function forMachine(lifetime: { seconds: number; time: bigint } | undefined): MachineLifetime | undefined {
  return lifetime && { seconds: lifetime.seconds, time: String(lifetime.time) };
}

export function plaintextOf({ id, to, kind, replyTo, payload, mentions, ttl }: Send, stated?: Lifetime): Plaintext {
  const lifetime = forMachine(stated && wireLifetime(stated));
  return { id, to: peerOf(conversationOf(to)), kind: kind || Kind.TEXT, replyTo, payload: base64Encode(payload), mentions, lifetime, ttlMs: millisOf(ttl) };
}

/** Returns what to transmit for a message. */
export function sealedSend(send: Send, { encrypted, kind, payload, payloads = [], replyTo, silent, epoch: named }: Sealed): Send {
  const epoch = BigInt(named ?? 0);
  if (!encrypted) return epoch ? { ...send, epoch } : send;
  const { id, to, ttl, push, media, mentions, knownDevice } = send;
  const content = epoch && send.kind === Kind.CONTROL ? decodeContent(send.kind, send.payload, send.replyTo) : undefined;
  return create(SendSchema, {
    ...{ id, to, ttl, media, mentions, knownDevice, epoch, kind, replyTo, payload: bytesOf(payload), push: silent ? Send_Push.NONE : push },
    timer: content?.type === "timer" ? content.seconds : undefined,
    payloads: payloads.map((p) => ({ ...p, payload: bytesOf(p.payload) })),
  });
}

export function messageEntry(m: Deliver | Post): Incoming {
  const { id, from, kind, replyTo, payload, order, time, mentions } = m;
  const conversation = peerOf("group" in m ? m.group : conversationOf(m.conversation));
  const frame = base64Encode(utf8(JSON.stringify({ order: Number(order), ...stampOf(time), ...mailboxFieldsOf(m) })));
  return { id, from: deviceOf(from), conversation, mentions, lifetime: forMachine(m.lifetime), removedBy: m.removedBy, kind: kind || Kind.TEXT, replyTo, payload: base64Encode(payload), order: Number(order), timeMs: stampOf(time).time, frame };
}

function membersOf({ channel, change }: GroupEvent): MemberChange {
  if (channel) return {};
  if (change.type === "created" || change.type === "added") return { created: change.type === "created", added: change.members.map(({ user }) => user) };
  if (change.type === "roleChanged") return { demoted: change.members.filter(({ role }) => role === "MEMBER").map(({ user }) => user) };
  return change.type === "removed" ? { removed: change.users } : {};
}

export function groupEntry(event: GroupEvent): Incoming {
  return { groupEvent: true, members: membersOf(event), from: deviceOf(undefined), conversation: { group: event.group }, frame: base64Encode(utf8(JSON.stringify(event))) };
}

export function protectionOf({ protection }: Opened): { protection?: Protection } {
  return protection && protection !== "plain" ? { protection } : {};
}

export function openedContent(opened: Opened, replyTo?: string): { content: Content; protection?: Protection } {
  if (opened.protection === "unreadable") return { content: { type: "raw", kind: "ENCRYPTED", payload: new Uint8Array() }, protection: "unreadable" };
  return { content: decodeContent(opened.kind ?? Kind.TEXT, bytesOf(opened.payload), replyTo), ...protectionOf(opened) };
}

function noticeEvent(notice: Notice): StoredEvent {
  switch (notice.type) {
    case "cannotRead":
    case "canRead":
      return { type: "readability", id: notice.id, conversation: notice.conversation.group ?? notice.conversation.user ?? "", users: notice.users, readable: notice.type === "canRead" };
    case "vault":
      return { type: "vault", change: atob(notice.payload) as VaultEvent["change"] };
    case "readersAdded":
      return { type: "readers", users: notice.users, source: notice.source, ...present({ group: notice.conversation?.group, by: notice.user }) };
    default: {
      const { type, user, device = 0, payload } = notice;
      const file = payload ? decodeContent(Kind.DOCUMENT, bytesOf(payload)) : undefined;
      return { type: "trust", change: trustChanges[type], user, device, ...(file?.type === "document" && { history: file.media }) };
    }
  }
}

export function eventOf(item: Ready): StoredEvent {
  if ("notice" in item) return noticeEvent(item.notice);
  const { groupEvent, id = "", from, conversation, kind, replyTo, payload, mentions, lifetime, removedBy, frame } = item.entry;
  const kept: unknown = JSON.parse(new TextDecoder().decode(bytesOf(frame)));
  if (groupEvent) return kept as GroupEvent;
  const message: Message = {
    ...{ id, conversation: conversation.group ?? conversation.user ?? "", from, ...(kept as Pick<Message, "order" | "time" | "clock" | "expires" | "firstDevice">), ...present({ replyTo, mentions, removedBy }) },
    ...openedContent({ protection: item.protection, kind, payload }, replyTo),
    ...lifetimeField(lifetime),
    ...(item.entry.unordered && { order: 0 }),
    ...(item.replaces && { replaces: true }),
  };
  return { type: "message", message };
}
