// Reads all that this device stores, and puts its files back on the server.
import type { Media } from "@rookery/client";
import type { Writer } from "../../../client/src/chats/storage/writer";
import { markSharer } from "../../../client/src/chats/sync/marks";
import { model, request, write } from "../history/database";
import { isFile, type Message } from "../history/model";
import { findMessages, getFile } from "../history/queries";
import { chatOf, everyChat } from "../state/chats";
import { patiently } from "../state/past";
import { renew } from "../state/sending";
import { client, me, online } from "../state/session";
import { Tally, type IsKept, type Leftover } from "./leftovers";
import { receiptMark, type Sending } from "./parts";

const pageSize = 1000;

let shareMarks: (() => void) | undefined;

export async function eachMessage(visit: (message: Message, hasFile: boolean) => void): Promise<void> {
  const files = new Set((await request<string[][]>("files", (store) => store.getAllKeys())).map(String));
  for (let rest: IDBKeyRange | undefined; ; ) {
    const page = await findMessages((store) => store.getAll(rest, pageSize));
    for (const message of page) visit(message, files.has(String([message.chat, message.id])));
    const last = page[pageSize - 1];
    if (!last) return;
    rest = IDBKeyRange.lowerBound([last.chat, last.id], true);
  }
}

export async function findLeftovers(isKept: IsKept): Promise<Leftover[]> {
  const tally = new Tally(isKept);
  await eachMessage((message, hasFile) => tally.addMessage(message, chatOf(message.chat), hasFile));
  for (const chat of everyChat()) tally.addChat(chat);
  return tally.leftovers;
}

export function confirmedParts({ id }: Sending): number {
  return chatOf(me())?.marks?.[receiptMark(id)] ?? 0;
}

/** Tells the user's other devices, once this one is online. */
export async function shareMark(name: string, value: number): Promise<void> {
  await model().update(me(), (own) => {
    own.marks = { ...own.marks, [name]: value };
    own.unshared = [...new Set(own.unshared).add(name)];
  });
  shareMarks ??= markSharer(model(), () => online.peek());
  shareMarks();
}

/** Makes sure that the server has a message's stored file, and returns the message unless that is deleted meanwhile. */
export async function keepOnServer(message: Message): Promise<Message | undefined> {
  const { chat, id, body } = message;
  if (!isFile(body) || (await patiently(() => renew(body.media.id)))) return message;
  const file = await getFile(chat, id);
  if (!file) return undefined;
  const { withoutLocation } = await import("../chat/files");
  const { media } = await client().media.upload(await withoutLocation(message, file), { type: "document" });
  return write((writer) => pointTo(writer, message, media));
}

/** Gives a stored message another upload of its file. */
export async function pointTo(writer: Writer, message: Message, { id, key, sha256, size }: Media): Promise<Message | undefined> {
  const stored = await writer.get(message.chat, message.id);
  if (!stored || !isFile(stored.body)) return undefined;
  const changed = { ...stored, body: { ...stored.body, media: { ...stored.body.media, id, key, sha256, size } } };
  await writer.put(changed);
  return changed;
}
