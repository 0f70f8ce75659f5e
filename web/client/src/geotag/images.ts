// Copies only the pixels, colours, timing and orientation of an image, without decoding it.
import { bytesOf, check, Fields, textAt, Unreadable, type Bytes } from "./bytes.js";
import { sizeOfOnlyScan, type Segment } from "./scan.js";

export interface Stripped {
  parts: Bytes[];
  animated?: boolean;
}

const exifPrefix = "Exif\0\0";
/** Bounds the memory that a damaged file can take. */
const mostParts = 1 << 18;

function keep(parts: Bytes[], ...more: Bytes[]): void {
  check(parts.push(...more) <= mostParts);
}

function bigEndian(number: number): Bytes {
  return Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number);
}

/** Returns an EXIF block with nothing but the orientation of another, unless the image is upright. */
function onlyOrientation(exif: Bytes): string | undefined {
  const orientationTag = 0x112;
  const tiff = textAt(exif, 0, 6) === exifPrefix ? exif.subarray(6) : exif;
  const fields = new Fields(tiff, 4, textAt(tiff, 0, 2) === "II" ? "little" : "big");
  try {
    fields.at = fields.number(4);
    for (let entries = fields.number(2); entries > 0; entries--) {
      const tag = fields.number(2);
      const value = fields.skip(6).number(2);
      if (tag === orientationTag && value >= 2 && value <= 8) {
        return `MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(value)}\0\0\0\0\0\0`;
      }
      fields.skip(2);
    }
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error; // viewers ignore a damaged block too
  }
  return undefined;
}

const jpeg = { firstRestart: 0xd0, start: 0xd8, end: 0xd9, scan: 0xda, app0: 0xe0, app1: 0xe1 };
/** How the segments that describe colours begin, by marker. */
const jpegColours: Record<number, string> = { 0xe0: "JFIF\0", 0xe2: "ICC_PROFILE\0", 0xee: "Adobe" };

/** Returns the offset of the next marker that is not part of a scan, or else the file's size. */
function nextMarker(bytes: Bytes, from: number): number {
  for (let at = bytes.indexOf(0xff, from); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
    const marker = bytes[at + 1] ?? 0;
    const isRestart = marker >= jpeg.firstRestart && marker < jpeg.start;
    if (marker !== 0 && marker !== 0xff && !isRestart) return at;
  }
  return bytes.length;
}

/** It stops at the first image's end. More images and a motion photo's video may follow, each with a location. */
export function stripJpeg(bytes: Bytes): Stripped {
  const parts = [bytes.subarray(0, 2)];
  const segments: Segment[] = [];
  let scanned = false;
  // Without an end marker, a trailer could pass for the pixels of the last scan. So reading past the file's end throws.
  for (let at = nextMarker(bytes, 2); bytes[at + 1] !== jpeg.end; ) {
    const fields = new Fields(bytes, at + 1);
    const marker = fields.number(1);
    const length = fields.number(2);
    check(marker >= 0xc0 && marker !== jpeg.start && length >= 2);
    const end = fields.skip(length - 2).at;
    const body = bytes.subarray(at + 4, end);
    const next = nextMarker(bytes, end);
    const begins = (prefix?: string) => prefix !== undefined && textAt(bytes, at + 4, prefix.length) === prefix;

    if (marker === jpeg.scan) {
      const mayLackEnd = !scanned && bytes[next + 1] !== jpeg.end;
      const size = mayLackEnd ? sizeOfOnlyScan(segments, body, bytes.subarray(end, next)) : undefined;
      scanned = true;
      if (size !== undefined) {
        check(end + size <= next || next === bytes.length); // else the marker is damage, and more pixels follow it
        keep(parts, bytes.subarray(at, end + size));
        break;
      }
      keep(parts, bytes.subarray(at, next));
    } else if (marker < jpeg.app0 || begins(jpegColours[marker])) {
      keep(parts, bytes.subarray(at, end));
      segments.push({ marker, body });
    } else if (marker === jpeg.app1 && begins(exifPrefix)) {
      const exif = onlyOrientation(body);
      if (exif) keep(parts, Uint8Array.of(0xff, marker, 0, 2 + exifPrefix.length + exif.length), bytesOf(exifPrefix + exif));
    }
    at = next;
  }
  check(scanned);
  return { parts: [...parts, Uint8Array.of(0xff, jpeg.end)] };
}

const pngChunks = "IHDR PLTE tRNS IDAT IEND acTL fcTL fdAT gAMA cHRM sRGB iCCP cICP mDCV cLLI sBIT bKGD pHYs".split(" ");

function crc32(bytes: Bytes): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc;
}

export function stripPng(bytes: Bytes): Stripped {
  const fields = new Fields(bytes).skip(8);
  const parts = [bytes.subarray(0, 8)];
  let animated = false;
  for (let name = ""; name !== "IEND" && fields.at < bytes.length; ) {
    const from = fields.at;
    const length = fields.number(4);
    name = fields.text(4);
    const chunk = bytes.subarray(from, fields.skip(length + 4).at);

    animated ||= name === "acTL";
    if (pngChunks.includes(name)) keep(parts, chunk);
    const exif = name === "eXIf" && onlyOrientation(chunk.subarray(8));
    if (exif) keep(parts, bigEndian(exif.length), bytesOf(name + exif), bigEndian(crc32(bytesOf(name + exif))));
  }
  return { parts, animated };
}

const webpPixels = ["VP8 ", "VP8L", "ALPH"];
const webpChunks = [...webpPixels, "VP8X", "ANIM", "ICCP"];
/** Where the VP8X chunk's flags are in the file, and their meanings (RFC 9649, section 2.7). */
const webpFlags = { at: 20, animated: 0x02, xmp: 0x04, exif: 0x08 };

function* riffChunks(bytes: Bytes, from: number, end = bytes.length): Generator<{ name: string; chunk: Bytes }> {
  for (const fields = new Fields(bytes, 0, "little").skip(from); fields.at < end; ) {
    const start = fields.at;
    const name = fields.text(4);
    const length = fields.number(4);
    fields.skip(length);
    fields.at += length % 2; // the last chunk may lack its padding
    yield { name, chunk: bytes.subarray(start, fields.at) };
  }
}

function riffChunk(name: string, parts: Bytes[]): Bytes[] {
  const size = parts.reduce((sum, part) => sum + part.length, 0);
  return [bytesOf(name), bigEndian(size).reverse(), ...parts];
}

/** An animation frame contains nested chunks, after its position and timing. */
function stripFrame(frame: Bytes): Bytes[] {
  const firstChunk = 24;
  const parts = [frame.subarray(8, firstChunk)];
  for (const { name, chunk } of riffChunks(frame, firstChunk)) if (webpPixels.includes(name)) parts.push(chunk);
  check(parts.length <= 3); // at most the frame's header, a colour chunk and an alpha chunk
  return riffChunk("ANMF", parts);
}

export function stripWebp(bytes: Bytes): Stripped {
  const end = Math.min(bytes.length, 8 + new Fields(bytes, 4, "little").number(4));
  const parts: Bytes[] = [];
  let exif: string | undefined;
  for (const { name, chunk } of riffChunks(bytes, 12, end)) {
    if (webpChunks.includes(name)) keep(parts, chunk);
    if (name === "ANMF") keep(parts, ...stripFrame(chunk));
    if (name === "EXIF") exif = onlyOrientation(chunk.subarray(8));
  }
  check(parts.length > 0);

  let flags = 0;
  if (textAt(bytes, 12, 4) === "VP8X") {
    flags = (bytes[webpFlags.at] ?? 0) & ~(webpFlags.xmp | webpFlags.exif);
    bytes[webpFlags.at] = exif ? flags | webpFlags.exif : flags;
    if (exif) keep(parts, ...riffChunk("EXIF", [bytesOf(exif)]));
  }
  return { parts: riffChunk("RIFF", [bytesOf("WEBP"), ...parts]), animated: Boolean(flags & webpFlags.animated) };
}

const gif = { extension: 0x21, frame: 0x2c, trailer: 0x3b, timing: 0xf9, loop: "\x0bNETSCAPE2.0" };

export function stripGif(bytes: Bytes): Stripped {
  const paletteSize = (flags: number) => (flags & 0x80 ? 6 << (flags & 7) : 0);
  const fields = new Fields(bytes, 10);
  fields.skip(paletteSize(fields.number(1)) + 2);
  const parts = [bytes.subarray(0, fields.at)];
  while (fields.at < bytes.length && bytes[fields.at] !== gif.trailer) {
    const from = fields.at;
    const kind = fields.number(1);
    check(kind === gif.frame || kind === gif.extension);
    let wanted = true;
    if (kind === gif.frame) fields.skip(paletteSize(fields.skip(8).number(1)) + 1);
    else wanted = fields.number(1) === gif.timing || textAt(bytes, fields.at, gif.loop.length) === gif.loop;

    for (let length = fields.number(1); length > 0; length = fields.number(1)) fields.skip(length);
    if (wanted) keep(parts, bytes.subarray(from, fields.at));
  }
  return { parts: [...parts, Uint8Array.of(gif.trailer)] };
}
