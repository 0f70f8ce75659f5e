import type { Media } from "@rookery/client";
import { useEffect, useMemo } from "preact/hooks";
import { downloadFile, type Message } from "../../../client/src/internal";
import { model } from "../history/database";
import { getFile } from "../history/queries";
import { keyedSignals } from "../state/keyed";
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
    return await downloadFile(model(), message, media, { onProgress: (done, total) => (progress.value = done / total) });
  } catch (error) {
    if ((error as { code?: unknown }).code === "not_found") throw new Error(t("this file is no longer on the server"), { cause: error });
    throw error;
  } finally {
    progress.value = undefined;
  }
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
