// Gives a new vault this device's chats, and gets them back. The client itself saves what comes later. It is loaded on demand.
import { RookeryError } from "../errors.js";
import { decodeHistory, encodeHistory } from "../history.js";
import type { Media } from "../types.js";
import type { RecoveredChats } from "./api.js";
import { completeImport, exported, importMessages, otherTimers } from "./histories.js";
import type { Model } from "./model.js";
import { isFile, isImageOrVideo } from "./rules/kinds.js";
import { lastingEntries } from "./rules/marks.js";
import { chatStart } from "./rules/positions.js";
import type { Message, Records } from "./rules/rows.js";
import { renew, storedFile } from "./sending/uploads.js";
import { inTurn } from "./start.js";
import { patiently } from "./tasks.js";

export async function recover(model: Model, key: string): Promise<RecoveredChats> {
  const { history, lost, approved } = await model.client.recovery.recover(key);
  const decoded = decodeHistory(history);
  await inTurn(model, () => importMessages(model, decoded).then(() => completeImport(model)));
  return { lost: lost + decoded.skipped, approved };
}

/** The history for `createKey`. A vault that this device keeps has its files already. */
export async function historyForVault(model: Model, signal?: AbortSignal): Promise<string> {
  const { active, offline } = await model.client.recovery.status({ signal });
  if (!active && !offline) {
    const failures = await uploadExpiredFiles(model, () => signal?.throwIfAborted());
    for (const failure of failures) model.onError(failure);
  }
  return (await storedHistory(model)).history;
}

/** This device's history, and the number of its oldest messages for which a vault has no room. */
export async function storedHistory(model: Model): Promise<{ history: string; cut: number }> {
  const stored = await allMessages(model);
  const messages = [...otherTimers(model, stored), ...exported(model, stored)].sort((a, b) => a.time - b.time);
  const history = await encodeHistory(messages, undefined, [...model.chats.values()].flatMap(lastingEntries)).text();
  const [, ...lines] = history.trimEnd().split("\n");
  return { history, cut: messages.length - lines.length };
}

async function allMessages(model: Model): Promise<Message[]> {
  await model.refresh();
  const ids = [...model.chats.keys()];
  return (await model.storage.read((tables) => Promise.all(ids.map((id) => tables.since(id, chatStart))))).flat();
}

/** The vault keeps only files that the server has. It returns an error for each file that could not be put back. */
export async function uploadExpiredFiles(model: Model, onProgress: (fraction: number) => void): Promise<unknown[]> {
  const files = (await allMessages(model)).filter(({ body }) => isFile(body));
  const messages = files.filter((message) => exported(model, [message]).length > 0);

  const failures: unknown[] = [];
  for (const [i, message] of messages.entries()) {
    onProgress(i / messages.length);
    if (!(await storedFile(model, message))) continue;
    await keepOnServer(model, message).catch((error: unknown) => failures.push(error));
    if (!model.online) throw new RookeryError("offline", "the client is not connected");
  }
  return failures;
}

/** Makes sure that the server has a message's stored file, and returns the message unless that is deleted meanwhile. */
export async function keepOnServer(model: Model, message: Message): Promise<Message | undefined> {
  const { body } = message;
  if (!isFile(body) || (await patiently(() => renew(model, body.media.id)))) return message;
  const file = await storedFile(model, message);
  if (!file) return undefined;
  const { media } = await model.client.media.upload(await withoutLocation(message, file), { type: "document" });
  return model.write((writer) => pointTo(writer, message, media));
}

/** A stored photo or video may be the camera's original. One that cannot be cleaned stays as it is. */
export async function withoutLocation({ body }: Message, file: Blob): Promise<Blob> {
  if (!isImageOrVideo(body)) return file;
  const { removeLocation } = await import("../geotag/index.js");
  return (await removeLocation(file)).file;
}

/** Gives a stored message another upload of its file. */
export async function pointTo(records: Records, message: Message, upload: Media): Promise<Message | undefined> {
  const stored = await records.get(message.chat, message.id);
  if (!stored || !isFile(stored.body)) return undefined;
  const { id, key, sha256, size } = upload;
  const changed = { ...stored, body: { ...stored.body, media: { ...stored.body.media, id, key, sha256, size } } };
  await records.put(changed);
  return changed;
}
