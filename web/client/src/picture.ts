// Prepares a file for its upload. It is loaded on demand.
import { Blob } from "./blob.js";
import { bareType, typeFor } from "./content.js";
import { RookeryError } from "./errors.js";
import { read } from "./geotag/bytes.js";
import { imageType, removeLocation } from "./geotag/index.js";
import type { MediaType } from "./types.js";

const mostBytes = 64 << 20;
const thumbnailSide = 128;
/** Within a server's default limit. */
const mostSentBytes = 15 << 20;
/** Safari on a phone may refuse a larger canvas. */
const safePixels = 16_000_000;

/** Gives the factor that reduces an image with these sides. */
type Scale = (long: number, short: number) => number;

/** 2,048 pixels a side, but a panorama or a long screenshot keeps 1,080 on its short side. The Go SDK has the same rule. */
const photoScale: Scale = (long, short) => Math.min(Math.max(2048 / long, 1080 / short), 30_000 / long);

export interface Picture {
  file: Blob;
  width?: number;
  height?: number;
  thumbnail?: Uint8Array;
}

export interface PreparedFile extends Picture {
  type: MediaType;
}

/** No camera writes these formats. */
const drawing = /svg|bmp|icon/;

/** Chooses a file's type unless one is given, and removes its location. */
export async function prepareFile(file: Blob, given?: MediaType): Promise<PreparedFile> {
  const claimed = typeFor(bareType(file.type));
  const type = given ?? ((await imageType(file)) ? "image" : claimed === "image" ? "document" : claimed);
  if (type === "image") return { type, ...(await prepareImage(file, photoScale, true)) };

  const { file: cleaned, state, damaged } = await removeLocation(file);
  if (damaged) throw new RookeryError("may_hold_location", "the file is damaged or in a rare form of its format, so its location cannot be removed; send it as a document");
  const isFromCamera = type === "video" || (claimed === "image" && !drawing.test(bareType(file.type)));
  if (state === "uncleanable" || (state === "unknown" && isFromCamera)) {
    throw new RookeryError("may_hold_location", "the file may record where it was made, and its format cannot be cleaned; send it as a document");
  }
  return { type, file: cleaned };
}

/** Reports whether a photo or recording has no metadata to remove. */
export async function isClean(file: Blob): Promise<boolean> {
  const { file: cleaned, state } = await removeLocation(file);
  if (state !== "clean" || cleaned.size !== file.size) return false;
  const [before, after] = await Promise.all([read(file), read(cleaned)]);
  return before.every((byte, i) => byte === after[i]);
}

/** Returns a program's own thumbnail without metadata, or nothing if it is damaged. */
export async function cleanThumbnail(thumbnail: Uint8Array): Promise<Uint8Array | undefined> {
  const { file, state } = await removeLocation(new Blob([new Uint8Array(thumbnail)]));
  return state === "clean" ? new Uint8Array(await file.arrayBuffer()) : undefined;
}

/** Reports whether a canvas gives back what was drawn. Against fingerprinting, Firefox may return stripes; others add harmless noise. */
export function canReadCanvas(): boolean {
  const colour = [200, 100, 50, 255];
  const context = typeof OffscreenCanvas === "undefined" ? null : new OffscreenCanvas(8, 8).getContext("2d");
  if (!context) return false;
  context.fillStyle = `rgb(${colour.slice(0, 3).join()})`;
  context.fillRect(0, 0, 8, 8);
  return context.getImageData(0, 0, 8, 8).data.every((value, i) => Math.abs(value - (colour[i % 4] ?? 0)) <= 16);
}

/**
 * Turns an image upright, reduces it and encodes it again, which drops its metadata. Without a
 * canvas, as in Node, it loses only its metadata. So does an animation if `keepAnimation` is set.
 */
export async function prepareImage(file: Blob, scale: Scale, keepAnimation: boolean): Promise<Picture> {
  const type = await imageType(file);
  if (typeof createImageBitmap === "undefined") {
    if (!type) throw new RookeryError("bad_image", "the file is not a JPEG, PNG, GIF or WebP image");
    const cleaned = await removeLocation(file);
    if (cleaned.state !== "clean") throw new RookeryError("bad_image", "the image is damaged, so its location cannot be removed; send it as a document");
    return { file: cleaned.file };
  }

  if (file.size > mostBytes) throw new RookeryError("bad_image", `the image has ${file.size} bytes, and the limit is ${mostBytes}`);
  const cleaned = await removeLocation(file);
  // A browser may stumble over a JPEG's trailer.
  const image = await createImageBitmap(type === "image/jpeg" ? cleaned.file : file).catch((cause: unknown) => {
    throw new RookeryError("bad_image", "the image is damaged, or of a format that this browser cannot read", { cause });
  });
  try {
    const unreduced = type && cleaned.state === "clean" ? { file: cleaned.file, width: image.width, height: image.height } : undefined;
    if (!canReadCanvas()) {
      if (!unreduced) throw new RookeryError("bad_image", "the image must be converted, and this browser does not let pages read a canvas");
      return unreduced;
    }

    const small = await draw(image, (long) => thumbnailSide / long, "white").canvas.convertToBlob({ type: "image/jpeg", quality: 0.6 });
    const thumbnail = small.size <= 16_384 ? new Uint8Array(await small.arrayBuffer()) : undefined;
    const moves = type === "image/gif" || (cleaned.animated && cleaned.file.size <= mostSentBytes);
    if (unreduced && moves && keepAnimation) return { ...unreduced, thumbnail };

    const safeScale: Scale = (long, short) => Math.min(scale(long, short), Math.sqrt(safePixels / long / short));
    return { ...(await encode(image, scale, type).catch(() => encode(image, safeScale, type))), thumbnail };
  } finally {
    image.close();
  }
}

async function encode(image: ImageBitmap, scale: Scale, type: string | undefined): Promise<Picture> {
  const context = draw(image, scale);
  const { width, height } = context.canvas;
  const lossless = type === "image/png" || (type !== "image/jpeg" && context.getImageData(0, 0, width, height).data.some((v, i) => i % 4 === 3 && v < 255));
  let file = await context.canvas.convertToBlob({ type: lossless ? "image/png" : "image/jpeg", quality: 0.85 });
  if (file.size > mostSentBytes) file = await draw(image, scale, "white").canvas.convertToBlob({ type: "image/jpeg", quality: 0.7 });
  return { file, width, height };
}

function draw(image: ImageBitmap, scaleOf: Scale, background = "transparent"): OffscreenCanvasRenderingContext2D {
  const scale = Math.min(1, scaleOf(Math.max(image.width, image.height), Math.min(image.width, image.height)));
  const width = Math.max(1, Math.round(image.width * scale));
  const height = Math.max(1, Math.round(image.height * scale));
  const context = new OffscreenCanvas(width, height).getContext("2d");
  if (!context) throw new RookeryError("bad_image", "the browser has no canvas for the image");
  context.fillStyle = background;
  context.fillRect(0, 0, width, height);
  context.imageSmoothingQuality = "high";
  context.drawImage(image, 0, 0, width, height);
  return context;
}
