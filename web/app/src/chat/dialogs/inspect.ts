// Every file for a chat enters here. It loses its location, and gets its size in pixels, its length and a video's first picture.
import { canReadCanvas, removeLocation } from "../../../../client/src/internal";
import type { Attachment } from "../../state/sending";
import { mediaTypeOf, safeBlob } from "../../text/files";
import { isPhotoOrVideo } from "../../text/place";
import { checkVideo } from "../../video/fit";

const thumbnailPixels = 320;
const maxThumbnailBytes = 16 << 10;
const patienceMs = 5000;

export interface Inspected {
  attachment: Attachment;
  /** Sent only if the user asks for it. */
  original: File;
  /** The attachment may tell where it was taken. */
  revealing?: boolean;
  /** It will be compressed. */
  tooLarge?: boolean;
  /** Why a video has become a document. */
  obstacle?: string;
}

export function unchanged(original: File): Inspected {
  return { original, attachment: { type: "document", file: original, name: original.name }, revealing: isPhotoOrVideo(original) };
}

/** A file that cannot be cleaned, shown or compressed becomes a document. It rejects if the file cannot be read, such as a folder. */
export async function inspect(original: File, asDocument: boolean): Promise<Inspected> {
  await original.slice(0, 1).arrayBuffer();
  if (asDocument) return unchanged(original);

  const { file, state } = await removeLocation(original);
  const revealing = state === "uncleanable" || (state === "unknown" && isPhotoOrVideo(original));
  const document: Attachment = { type: "document", file, name: original.name };
  const type = mediaTypeOf(file.type);
  const details = type === "document" ? undefined : await measure(file);
  const attachment = { ...document, type, ...details };

  if (type === "image" && details) return { original, attachment }; // the upload converts or refuses one that is not clean
  if (revealing) return { original, attachment: document, revealing };
  if (type !== "video") return { original, attachment: details ? attachment : document };

  // The recipient may be able to play a video that this browser cannot.
  const { tooLarge, obstacle } = await checkVideo(file);
  return obstacle ? { original, attachment: document, obstacle } : { original, attachment, tooLarge };
}

/** Returns nothing if this browser cannot show the file. */
async function measure(file: Blob): Promise<Partial<Attachment> | undefined> {
  const url = URL.createObjectURL(safeBlob(file, file.type));
  try {
    return await (file.type.startsWith("image/") ? inspectImage(url) : inspectRecording(url));
  } catch {
    return undefined;
  } finally {
    URL.revokeObjectURL(url);
  }
}

async function inspectImage(url: string): Promise<Partial<Attachment>> {
  const image = new Image();
  image.src = url;
  await image.decode();
  return { width: image.naturalWidth, height: image.naturalHeight };
}

function next(video: HTMLVideoElement, event: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    video.addEventListener(event, resolve);
    video.onerror = () => reject(new Error("cannot be played"));
    setTimeout(resolve, patienceMs);
  });
}

async function inspectRecording(url: string): Promise<Partial<Attachment>> {
  const video = document.createElement("video");
  video.muted = true;
  video.preload = "auto";
  video.src = url;
  await next(video, "loadeddata");
  const durationMs = Number.isFinite(video.duration) ? Math.round(video.duration * 1000) : undefined;
  const { videoWidth: width, videoHeight: height } = video;
  if (!width) return { durationMs };
  if (!canReadCanvas()) return { width, height, durationMs };

  video.currentTime = 0.1;
  await next(video, "seeked");
  const canvas = document.createElement("canvas");
  const scale = Math.min(1, thumbnailPixels / Math.max(width, height));
  canvas.width = Math.ceil(width * scale);
  canvas.height = Math.ceil(height * scale);
  canvas.getContext("2d")?.drawImage(video, 0, 0, canvas.width, canvas.height);
  const jpeg = await new Promise<Blob | null>((resolve) => canvas.toBlob(resolve, "image/jpeg", 0.5));
  const thumbnail = jpeg && jpeg.size <= maxThumbnailBytes ? new Uint8Array(await jpeg.arrayBuffer()) : undefined;
  return { width, height, durationMs, thumbnail };
}
