import { RookeryError } from "./errors.js";

const mostBytes = 64 << 20;
const thumbnailSide = 128;
/** Within a server's default limit. */
const mostSentBytes = 15 << 20;
/** Safari on a phone may refuse a larger canvas. */
const safePixels = 16_000_000;

/** Gives the factor that reduces an image with these sides. */
type Scale = (long: number, short: number) => number;

/** 2,048 pixels a side, but a panorama or a long screenshot keeps 1,080 on its short side. The Go SDK has the same rule. */
export const photoScale: Scale = (long, short) => Math.min(Math.max(2048 / long, 1080 / short), 30_000 / long);

export interface Picture {
  file: Blob;
  width?: number;
  height?: number;
  thumbnail?: Uint8Array;
}

/** Returns the content type of a JPEG, PNG, GIF or WebP file. Only its bytes count, so a photo with a wrong name loses its location too. */
export async function imageType(file: Blob): Promise<string | undefined> {
  const head = String.fromCharCode(...new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  if (head.startsWith("\xff\xd8\xff")) return "image/jpeg";
  if (head.startsWith("\x89PNG")) return "image/png";
  if (/^GIF8[79]a/.test(head)) return "image/gif";
  return /^RIFF.{4}WEBP/s.test(head) ? "image/webp" : undefined;
}

/**
 * Turns an image upright, reduces it and encodes it again, which drops its
 * metadata. A GIF stays as it is if `animated` is set. So does any image in Node, which has no canvas.
 */
export async function prepareImage(file: Blob, scale: Scale, animated: boolean): Promise<Picture> {
  const type = await imageType(file);
  if (typeof OffscreenCanvas === "undefined") {
    if (!type) throw new RookeryError("bad_image", "the file is not a JPEG, PNG, GIF or WebP image");
    return { file: file.slice(0, file.size, type) };
  }
  if (file.size > mostBytes) throw new RookeryError("bad_image", `the image has ${file.size} bytes, and the limit is ${mostBytes}`);
  const image = await createImageBitmap(file).catch((cause: unknown) => {
    throw new RookeryError("bad_image", "the image is damaged, or of a format that this browser cannot read", { cause });
  });
  try {
    const small = await draw(image, (long) => thumbnailSide / long, "white").canvas.convertToBlob({ type: "image/jpeg", quality: 0.6 });
    const thumbnail = small.size <= 16_384 ? new Uint8Array(await small.arrayBuffer()) : undefined;
    if (type === "image/gif" && animated) return { file: file.slice(0, file.size, type), width: image.width, height: image.height, thumbnail };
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
