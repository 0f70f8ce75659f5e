import type { Media } from "@rookery/client";
import { useEffect, useMemo } from "preact/hooks";
import { write } from "../history/database";
import { getFile } from "../history/queries";
import { isFile, isImageOrVideo, type Message } from "../history/model";
import { keyedSignals } from "../state/keyed";
import { client } from "../state/session";
import { safeBlob } from "../text/files";
import { t } from "../text/language";

/** The fraction of a download that is done, by media id. */
export const downloadProgress = keyedSignals<number | undefined>(() => undefined);

const downloads = new Map<string, Promise<Blob>>();

export async function storedFile({ chat, id }: Message, media: Media): Promise<Blob | undefined> {
  const file = await getFile(chat, id);
  return file && safeBlob(file, media.contentType);
}

/** A message's file, from this device or else from the server. */
export async function loadFile(message: Message, media: Media): Promise<Blob> {
  const stored = await storedFile(message, media);
  if (stored) return stored;
  const key = `${message.chat} ${message.id}`;
  const running = downloads.get(key) ?? download(message, media).finally(() => downloads.delete(key));
  downloads.set(key, running);
  return running;
}

async function download(message: Message, media: Media): Promise<Blob> {
  const progress = downloadProgress(media.id);
  progress.value = 0;
  try {
    const file = await client().media.download(media, { onProgress: (done, total) => (progress.value = done / total) });
    const keep = write(async (writer) => {
      const current = await writer.get(message.chat, message.id);
      // The message may have been deleted meanwhile, or have given way to another with its id.
      if (current && isFile(current.body) && current.body.media.id === media.id) writer.tables.putFile(message.chat, message.id, file);
    });
    // A full disk must not keep the user from seeing the file.
    await keep.catch(() => undefined);
    return file;
  } catch (error) {
    if ((error as { code?: unknown }).code === "not_found") throw new Error(t("this file is no longer on the server"), { cause: error });
    throw error;
  } finally {
    progress.value = undefined;
  }
}

/** A stored photo or video may be the camera's original. One that cannot be cleaned stays as it is. */
export async function withoutLocation({ body }: Message, file: Blob): Promise<Blob> {
  if (!isImageOrVideo(body)) return file;
  const { removeLocation } = await import("../../../client/src/geotag/index");
  return (await removeLocation(file)).file;
}

export async function saveFile(message: Message, media: Media): Promise<void> {
  saveBlob(await loadFile(message, media), media.name || "file");
}

export function saveBlob(file: Blob, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(safeBlob(file, ""));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** A blob: URL that lasts as long as the component shows this blob. */
export function useObjectUrl(blob: Blob | undefined): string | undefined {
  const url = useMemo(() => blob && URL.createObjectURL(blob), [blob]);
  useEffect(() => () => URL.revokeObjectURL(url ?? ""), [url]);
  return url;
}

export function useThumbnail(media: Media | undefined): string | undefined {
  const thumbnail = media?.thumbnail;
  return useObjectUrl(useMemo(() => thumbnail && new Blob([thumbnail.slice()], { type: "image/jpeg" }), [thumbnail && media.id]));
}
