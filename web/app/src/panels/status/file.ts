// The photo or video of a new post. A post cannot be a document, so a video that cannot be cleaned or compressed is refused.
import type { MediaContent } from "@rookery/client";
import { removeLocation } from "../../../../client/src/internal";
import { client } from "../../state/session";
import { t } from "../../text/language";
import { checkVideo, fitVideo } from "../../video/fit";

export const isVideo = (file: Blob) => file.type.startsWith("video/");

export async function acceptFile(chosen: File): Promise<Blob> {
  const { file, state } = await removeLocation(chosen);
  if (!isVideo(file)) return file; // the upload converts or refuses a photo
  if (state !== "clean") throw new Error(t("This video cannot be posted, because it may reveal where it was taken."));

  const { obstacle } = await checkVideo(file);
  if (obstacle) throw new Error(obstacle);
  return file;
}

export async function uploadFile(file: Blob, caption: string, signal: AbortSignal, onProgress: (done: number) => void): Promise<MediaContent> {
  const type = isVideo(file) ? "video" : "image";
  const sent = type === "video" ? await fitVideo(file, signal, onProgress) : file;
  return client().media.upload(sent, { type, name: "", caption, signal, onProgress: (done, total) => onProgress(done / total) });
}
