// Notices that a direct chat's name has another owner. The numbers of a name's devices go on rising from one
// account to the next, and a profile names the lowest of the present account.
import type { Model } from "../model.js";
import { beginOwnersRequest, endRequest, hasMark } from "../rules/marks.js";
import { chatStart, clockOf, localPosition, shiftClock, timeOf } from "../rules/positions.js";
import type { Chat, Message } from "../rules/rows.js";
import type { Writer } from "../storage/writer.js";
import { ignoreFinal } from "../tasks.js";

/** Asks whose device has written in a chat, if that is open. */
export async function checkOwner(model: Model, { id, newDevice }: Chat): Promise<void> {
  if (!newDevice) return;
  const profile = await model.client.account.profile(id).catch(ignoreFinal);
  await model.update(id, async (chat, writer) => {
    if (chat.newDevice?.device !== newDevice.device) return; // the answer may be older than the latest device
    await compareOwners(writer, chat, profile?.firstDevice);
    chat.peerDevice = Math.max(chat.peerDevice ?? 0, newDevice.device);
    chat.newDevice = undefined;
  });
  await model.refresh();
}

/** Takes a profile's word, so that the user does not write to a next owner who has been silent. */
export async function noteFirstDevice(model: Model, user: string, firstDevice = 1): Promise<void> {
  const chat = model.chats.get(user);
  // The notice must come before the next owner's messages, which a backlog may hold.
  if (!chat || user === model.me || !model.client.state.synced || firstDevice <= (chat.peerDevice ?? 0)) return;
  await model.update(user, (chat, writer) => compareOwners(writer, chat, firstDevice));
}

async function compareOwners(writer: Writer, chat: Chat, firstDevice = 1): Promise<void> {
  const since = chat.newDevice?.clock;
  const isEarlier = ({ from, device, position }: Message) =>
    from === chat.id && Boolean(device) && (!since || position < since);
  const known = chat.peerDevice ?? (await writer.tables.findLast(chat.id, isEarlier))?.device ?? firstDevice;
  chat.peerDevice = Math.max(known, firstDevice);
  if (known >= firstDevice) return;

  const messages = await writer.since(chat.id, since ?? chatStart);
  const first = messages.find(({ from, device = 0 }) => from === chat.id && device >= firstDevice);
  const position = first ? shiftClock(clockOf(first.position), -1) : localPosition(writer.serverTime());
  const place = { chat: chat.id, order: 0, time: timeOf(position), position, revision: 0 };
  const body = { type: "trust", change: "nextOwner" } as const;
  await writer.put({ ...place, id: `owner:${firstDevice}`, from: chat.id, body });

  if (!chat.ownerSince || !hasMark(chat, "owner")) chat.ownerSince = position;
  beginOwnersRequest(chat, firstDevice);
  const answered = messages.some(
    (message) => message.from === writer.me && !message.state && message.position > position,
  );
  if (answered) endRequest(chat);
}
