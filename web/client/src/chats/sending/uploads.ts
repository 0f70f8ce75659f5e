// Gets the files of held messages onto the server.
import { hasCode, RookeryError } from "../../errors.js";
import type { MediaContent, MediaType } from "../../types.js";
import type { Model } from "../model.js";
import type { Message } from "../rules/rows.js";

/** Restarts a file's time to live, and reports whether the server has it. The id is empty before the upload. */
export async function renew(model: Model, id: string): Promise<boolean> {
  if (!id) return false;
  try {
    await model.client.media.renew(id);
    return true;
  } catch (error) {
    if (hasCode(error, "not_found")) return false;
    throw error;
  }
}

export async function requireFile(model: Model, { chat, id }: Message): Promise<Blob> {
  const file = await model.storage.read((tables) => tables.file(chat, id));
  if (!file) throw new RookeryError("not_found", "the file is no longer available", { reason: "file_gone" });
  return file;
}

/** Uploads a message's file. It stops when any tab deletes the message. */
export async function upload(
  model: Model,
  message: Message,
  { type, media }: MediaContent,
  onProgress: (done: number, total: number) => void,
): Promise<MediaContent> {
  const abort = new AbortController();
  const abortIfDeleted = async () => (await model.message(message.chat, message.id)) ?? abort.abort();
  const stopWatching = model.written.add((ids) => ids.includes(message.chat) && model.attempt(abortIfDeleted()));
  try {
    const file = await requireFile(model, message);
    const { name, caption, width, height, durationMs, thumbnail } = media;
    // The upload measures an image itself, after reducing it.
    const details = type === "image" ? {} : { width, height, durationMs, thumbnail };
    const options = { name, caption, ...details, onProgress, signal: abort.signal };
    return await model.client.media.upload(file, { ...options, type }).catch((error: unknown) => {
      if (!hasCode(error, "payload_too_large") || !mayGoAsDocument(type, file)) throw error;
      return model.client.media.upload(file, { ...options, type: "document" });
    });
  } finally {
    stopWatching();
  }
}

/** The limit for documents is higher. But a photo would keep its location as one, and the user has had no warning. */
function mayGoAsDocument(type: MediaType, file: Blob): boolean {
  return type === "image" ? file.type === "image/gif" : type !== "document";
}
