// Gives the vault this device's chats, and gets them back. The client itself saves what comes later. It is loaded on demand.
import { RookeryError } from "../errors.js";
import { decodeHistory, encodeHistory } from "../history.js";
import { vaultPorts } from "../receivers.js";
import type { Media, Message as Accepted } from "../types.js";
import type { RecoveredChats } from "./api.js";
import { completeImport, exported, importMessages, otherTimers } from "./histories.js";
import type { Model } from "./model.js";
import { isAmendment, isFile, isImageOrVideo } from "./rules/kinds.js";
import { lastingEntries } from "./rules/marks.js";
import { chatStart } from "./rules/positions.js";
import type { Message, Records } from "./rules/rows.js";
import { renew, storedFile } from "./sending/uploads.js";
import { inTurn } from "./start.js";
import { patiently } from "./tasks.js";

/** New messages are decrypted between two additions of this many. */
const linesAtOnce = 256;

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
  const messages = historyOf(model, await allMessages(model));
  const history = await encodeHistory(messages, undefined, [...model.chats.values()].flatMap(lastingEntries)).text();
  const [, ...lines] = history.trimEnd().split("\n");
  return { history, cut: messages.length - lines.length };
}

function historyOf(model: Model, stored: Message[]): Accepted[] {
  return [...otherTimers(model, stored), ...exported(model, stored)].sort((a, b) => a.time - b.time);
}

/** The lines of this device's history that the vault lacks, and those that it refuses: they were deleted from it, or have no room. */
export async function compareWithVault(model: Model): Promise<Record<"lacking" | "refused", Accepted[]>> {
  const lines = historyOf(model, await allMessages(model));
  const letters = (await vaultPorts.get(model.client.recovery)?.compare(lines.map(summaryOf))) ?? "";
  if (letters.length !== lines.length) throw new RookeryError("failed_precondition", "this device keeps no vault");
  return { lacking: lines.filter((_, i) => letters[i] === "l"), refused: lines.filter((_, i) => letters[i] === "x") };
}

/** Passing only these keeps a comparison quick, because the encryption needs a second for each MiB. */
function summaryOf({ conversation, from, id, replyTo, clock, order, content }: Accepted): string {
  const role = isAmendment(content) || content.type === "timer" ? content.type : "";
  return [conversation, from.user, isAmendment(content) ? replyTo : id, clock, order, role].join(" ");
}

/** Adds what the vault lacks, with the files that have expired on the server. */
export function fillVault(model: Model): Promise<void> {
  const { recovery } = model.client;
  return model.storage.lock("vault", async () => {
    const edition = await vaultPorts.get(recovery)?.edition();
    model.notes.set("vaultFilled", "");
    const { lacking } = await compareWithVault(model);
    const lines: Accepted[] = [];
    for (const line of lacking) if (!mayHaveEnded(model, line)) lines.push(await withFileOnServer(model, line));

    for (let i = 0; i < lines.length; i += linesAtOnce)
      await recovery.add(encodeHistory(lines.slice(i, i + linesAtOnce)));
    // An import has removed the note, and may have brought more.
    if (model.notes.get("vaultFilled") === "") model.notes.set("vaultFilled", edition);
    if (lines.length > 0) await vaultPorts.get(recovery)?.compare([]);
  });
}

/** A timer whose end this device has missed would delete the other devices' messages from the vault. */
function mayHaveEnded(model: Model, { conversation, content }: Accepted): boolean {
  return content.type === "timer" && content.seconds > 0 && model.chats.get(conversation)?.timerState === "unsure";
}

/** A message is worth saving even if the server refuses its file. */
async function withFileOnServer(model: Model, line: Accepted): Promise<Accepted> {
  const stored = "media" in line.content ? await model.message(line.conversation, line.id) : undefined;
  const kept =
    stored &&
    (await keepOnServer(model, stored).catch((error: unknown) => {
      if (!model.online || (error instanceof RookeryError && error.code === "network")) throw error;
    }));
  return kept && isFile(kept.body) ? { ...line, content: kept.body } : line;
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
