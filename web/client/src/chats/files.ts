// A message's file, on its way into the model and out of it. sending/uploads.ts gets it onto the server.
import { bareType, mediaKinds, safeFileName } from "../content.js";
import { invalid } from "../errors.js";
import { checkMessageId, checkOptionNames } from "../ids.js";
import { blobOf, safeType } from "../media.js";
import type { Media, MediaType, TransferOptions } from "../types.js";
import type { FileOptions } from "./api.js";
import type { Model } from "./model.js";
import { isFile } from "./rules/kinds.js";
import type { Message } from "./rules/rows.js";
import { storedFile } from "./sending/uploads.js";

export interface Attachment extends Pick<Media, "name" | "caption" | "width" | "height" | "durationMs" | "thumbnail"> {
  type: MediaType;
  file: Blob;
}

const optionNames: (keyof FileOptions)[] = [
  "type",
  "replyTo",
  "contentType",
  "name",
  "caption",
  "width",
  "height",
  "durationMs",
  "thumbnail",
];

/** The type is not guessed, because a photo that is taken for a document would keep its location. */
export function attachmentOf(given: Blob | Uint8Array, options: Partial<FileOptions> = {}): Attachment {
  checkOptionNames(options, optionNames);
  const blob = blobOf(given);
  const { type, name = (given as Partial<File>).name ?? "", caption, width, height, durationMs, thumbnail } = options;
  if (!type || !Object.hasOwn(mediaKinds, type)) throw invalid("type: must be image, video, audio or document");
  if (typeof name !== "string" || typeof (caption ?? "") !== "string") throw invalid("name, caption: must be strings");
  if (options.replyTo) checkMessageId("replyTo", options.replyTo);

  const file = blob.slice(0, blob.size, bareType(options.contentType ?? blob.type));
  return { type, file, name: safeFileName(name), caption, width, height, durationMs, thumbnail };
}

/** A message's file, from this device or else from the server. */
export async function loadFile(model: Model, message: Message, media: Media, options?: TransferOptions): Promise<Blob> {
  const stored = await storedFile(model, message);
  return stored?.slice(0, stored.size, safeType(media.contentType)) ?? downloadFile(model, message, media, options);
}

/** Fetches a message's file, and keeps it, because the server deletes it after a while. */
export async function downloadFile(model: Model, { chat, id }: Message, media: Media, options?: TransferOptions) {
  const file = await model.client.media.download(media, options);
  const keep = model.write(async (writer) => {
    const current = await writer.get(chat, id);
    // The message may have been deleted meanwhile, or have given way to another with its id.
    if (current && isFile(current.body) && current.body.media.id === media.id) writer.tables.putFile(chat, id, file);
  });
  // A full disk must not keep the user from seeing the file.
  await keep.catch(() => undefined);
  return file;
}
