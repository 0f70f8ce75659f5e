// Decides whether stored chats are those of the client's account. A deleted account's name can be registered again, and
// the server gives a client no id of the account. So another device's chats are kept only with a proof.
import type { Client } from "../../client.js";
import { isGroup } from "../../ids.js";
import type { DeviceFacts } from "../../login.js";
import type { Chat } from "../rules/rows.js";

/** The device that has last opened the chats. Release 0.5 did not note its server. */
export interface Owner {
  device: number;
  serverId?: string;
}

export function isSameServer(owner: Owner, { serverId }: DeviceFacts): boolean {
  return !owner.serverId || !serverId || owner.serverId === serverId;
}

/** Looks for a device or a conversation that the client's account has had since the owner's time. It may need the server. */
export async function isSameAccount(
  client: Client,
  device: DeviceFacts,
  owner: Owner,
  chats: Chat[],
): Promise<boolean> {
  if (!isSameServer(owner, device)) return false;
  // The numbers of devices and the orders of messages go on rising for a name's next owner.
  if (device.replaced === owner.device) return true;
  if ((await client.account.devices()).some(({ device }) => device <= owner.device)) return true;

  // Groups prove nothing, because the next owner may have joined them too.
  const direct = (await client.conversations.list({ last: false })).filter(
    ({ conversation }) => !isGroup(conversation),
  );
  const received = new Map(chats.map((chat) => [chat.id, chat.received]));
  const newest = chats.reduce((time, { last }) => (last?.order ? Math.max(time, last.time) : time), 0);
  return direct.some(({ conversation, order, accepted, time }) => {
    const hasOldMessage = order > 0 && order <= (received.get(conversation) ?? 0);
    const isUsed = order > 0 || accepted === true; // a mute alone also lists a conversation
    return hasOldMessage || (isUsed && time <= newest);
  });
}
