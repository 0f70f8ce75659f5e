// Converts the server's frames to the plain values of types.ts.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { decodeContent, present } from "./content.js";
import { problem, type Problem } from "./errors.js";
import * as wire from "./gen/rookery/client/v1/client_pb.js";
import { isGroup } from "./ids.js";
import type { Conversation, Data, Device, GroupChange, GroupEvent, GroupSettings, IncomingEvent, Lifetime, Member, ReceiptEvent, Role, Stamp, StoredEvent } from "./types.js";

export function wireConversation(id: Conversation): MessageInitShape<typeof wire.ConversationSchema> {
  return { peer: isGroup(id) ? { case: "group", value: id } : { case: "user", value: id } };
}

export function conversationOf(c: wire.Conversation | undefined): Conversation {
  return c?.peer.value ?? "";
}

export function deviceOf(d: wire.Device | undefined): Device {
  return { user: d?.user ?? "", device: d?.device ?? 0 };
}

export function stampOf(time: bigint): Stamp {
  return { time: Number(time >> 16n), clock: time.toString(16).padStart(16, "0") };
}

/** Converts a timestamp or a duration. */
export function millisOf(t: { seconds: bigint; nanos: number } | undefined): number {
  return t ? Number(t.seconds) * 1000 + Math.floor(t.nanos / 1e6) : 0;
}

export function refusalOf(e: wire.Error): Problem {
  return problem(e.code, e.message, { reason: e.reason, retryable: e.retryable, retryAfterMs: e.retryAfterMs });
}

/** Returns the fields that only a message from the mailbox has. For a channel's post, returns an empty object. */
export function mailboxFieldsOf(m: wire.Deliver | wire.Post): { expires?: number; firstDevice?: number } {
  return "expires" in m ? present({ expires: stampOf(m.expires).time, firstDevice: m.firstDevice }) : {};
}

export function lifetimeField(stated: { seconds?: number; time?: bigint | string } | undefined): { lifetime?: Lifetime } {
  if (!stated) return {};
  const time = BigInt(stated.time ?? 0);
  return { lifetime: { seconds: stated.seconds ?? 0, ...(time > 0 && { clock: stampOf(time).clock }) } };
}

export function wireLifetime({ seconds, clock = "0" }: Lifetime): { seconds: number; time: bigint } {
  return { seconds, time: BigInt(`0x${clock}`) };
}

export function incomingOf(m: wire.Deliver | wire.Post): IncomingEvent {
  const conversation = "group" in m ? m.group : conversationOf(m.conversation);
  const content = decodeContent(m.kind, m.payload, m.replyTo);
  const optional = present({ replyTo: m.replyTo, mentions: m.mentions, removedBy: m.removedBy, ...mailboxFieldsOf(m) });
  return {
    type: "message",
    message: { id: m.id, conversation, from: deviceOf(m.from), order: Number(m.order), ...stampOf(m.time), ...optional, ...lifetimeField(m.lifetime), content },
  };
}

export function receiptOf(r: wire.Receipt): ReceiptEvent {
  return {
    type: "receipt",
    conversation: conversationOf(r.conversation),
    by: r.by,
    deliveredUpTo: Number(r.deliveredUpTo),
    readUpTo: Number(r.readUpTo),
    undelivered: r.undelivered.map(({ first, last }) => ({ first: Number(first), last: Number(last) })),
  };
}

export function devicesOf(e: wire.DeviceEvent): StoredEvent {
  return { type: "devices", linked: e.linked.map((d) => ({ device: d.device, name: d.name, linkedAt: millisOf(d.linkedAt) })), unlinked: e.unlinked };
}

export function groupEventOf(e: wire.GroupEvent): GroupEvent {
  const event = { type: "group", group: e.group, channel: e.channel, order: Number(e.order), ...stampOf(e.time), by: e.by } as const;
  return e.closed ? { ...event, closed: true, change: { type: "deleted", closed: true } } : { ...event, change: changeOf(e.change) };
}

function changeOf(change: wire.GroupEvent["change"]): GroupChange {
  switch (change.case) {
    case "created":
      return { type: "created", settings: settingsOf(change.value), members: change.value.members.map(memberOf) };
    case "added":
      return { type: "added", members: change.value.users.map((user) => memberOf({ user, role: change.value.roles[user] })) };
    case "removed":
      return { type: "removed", users: change.value.users };
    case "roleChanged":
      return { type: "roleChanged", members: change.value.members.map(memberOf) };
    case "updated":
      return { type: "updated", settings: settingsOf(change.value) };
    case "deleted":
      return { type: "deleted" };
    default:
      return { type: "unknown" };
  }
}

function memberOf(m: { user: string; role: wire.Role | undefined }): Member {
  const role: Role = m.role === wire.Role.OWNER ? "OWNER" : m.role === wire.Role.ADMIN ? "ADMIN" : "MEMBER";
  return { user: m.user, role };
}

function settingsOf(s: wire.GroupEvent_Created | wire.GroupEvent_Updated): GroupSettings {
  const who = (w: wire.Who): GroupSettings["whoMayAdd"] => (w === wire.Who.ADMINS ? "ADMINS" : "EVERYONE");
  const optional = { ...(s.pastVisible && { pastVisible: true }), ...(s.dataJson && { data: JSON.parse(s.dataJson) as Data }) };
  return { name: s.name, description: s.description, icon: s.icon, whoMaySend: who(s.whoMaySend), whoMayAdd: who(s.whoMayAdd), ...optional };
}
