// Gets the files of held messages onto the server.
import { hasCode, RookeryError } from "../../errors.js";
import type { Media, MediaContent, MediaType } from "../../types.js";
import type { Model } from "../model.js";
import type { Message } from "../rules/rows.js";

/** Returns a video that the server accepts: the file itself, or a smaller MP4 file. */
export type FitVideo = (file: Blob, signal: AbortSignal, onProgress: (done: number) => void) => Promise<Blob>;

/** The part of a message's progress that compressing takes. */
const compressionShare = 0.7;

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

export function storedFile(model: Model, { chat, id }: Message): Promise<Blob | undefined> {
  return model.storage.read((tables) => tables.file(chat, id));
}

async function requireFile(model: Model, message: Message): Promise<Blob> {
  const file = await storedFile(model, message);
  if (!file) throw new RookeryError("not_found", "the file is no longer available", { reason: "file_gone" });
  return file;
}

/** Uploads a message's file. It stops when any tab deletes the message. */
export async function upload(
  model: Model,
  message: Message,
  { type, media }: MediaContent,
  fitVideo: FitVideo,
  onProgress: (done: number) => void,
): Promise<MediaContent> {
  const abort = new AbortController();
  const abortIfDeleted = async () => (await model.message(message.chat, message.id)) ?? abort.abort();
  const stopWatching = model.written.add((ids) => ids.includes(message.chat) && model.attempt(abortIfDeleted()));
  try {
    const { signal } = abort;
    const stored = await requireFile(model, message);
    const onCompressed = (done: number) => onProgress(done * compressionShare);
    const file = type === "video" ? await fitVideo(stored, signal, onCompressed) : stored;
    const compressed = file !== stored;
    const { name, caption, width, height, durationMs, thumbnail } = compressed
      ? await replaceVideo(model, message, media, file)
      : media;

    const start = compressed ? compressionShare : 0;
    const onUploaded = (bytes: number, total: number) => onProgress(start + ((1 - start) * bytes) / total);
    // In a browser, the upload replaces an image's size and thumbnail with those of the reduced image.
    const options = { name, caption, width, height, durationMs, thumbnail, onProgress: onUploaded, signal };
    return await model.client.media.upload(file, { ...options, type }).catch(async (error: unknown) => {
      const document = hasCode(error, "payload_too_large") && (await asDocument(type, file));
      if (!document) throw error;
      return model.client.media.upload(document, { ...options, type: "document" });
    });
  } finally {
    stopWatching();
  }
}

/** Stores a compressed video in place of the large one, so that another attempt need not compress it again. */
async function replaceVideo(model: Model, { chat, id }: Message, large: Media, file: Blob): Promise<Media> {
  const name = `${large.name.replace(/\.\w{1,5}$/, "")}.mp4`;
  const media = { ...large, id: "", name, contentType: file.type, size: file.size };
  await model.write(async (writer) => {
    const current = await writer.get(chat, id);
    if (current?.body.type !== "video") return;
    await writer.put({ ...current, body: { ...current.body, media } });
    writer.tables.putFile(chat, id, file);
  });
  return media;
}

/** Audio and GIFs may use the higher limit for documents. The upload does not clean a document, so this does. */
async function asDocument(type: MediaType, stored: Blob): Promise<Blob | undefined> {
  const isGif = type === "image" && stored.type === "image/gif";
  if (type !== "audio" && !isGif) return undefined;
  const { removeLocation } = await import("../../geotag/index.js");
  const { file, state } = await removeLocation(stored);
  return state === "uncleanable" ? undefined : file;
}
