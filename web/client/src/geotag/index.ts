// Removes the metadata, and with it the location, from photos and recordings without decoding them.
// The Go SDK's package geotag has the same rules. Both run the cases of sdk/conformance/locations.txt.
import { Blob } from "../blob.js";
import { read, textAt, Unreadable } from "./bytes.js";
import { stripGif, stripJpeg, stripPng, stripWebp } from "./images.js";
import { overwriteMetadata } from "./overwrite.js";
import { hasLocationTag } from "./tags.js";

export interface Cleaned {
  file: Blob;
  /** Only a `clean` file is known to have no location. An `unknown` one is of no format of photos or recordings that is listed here. */
  state: "clean" | "uncleanable" | "unknown";
  /** Set for an `uncleanable` file of a format that can be cleaned. */
  damaged?: boolean;
  /** Set for a PNG or WebP animation. */
  animated?: boolean;
}

/* eslint-disable no-control-regex -- the patterns match binary data */
const images = [
  { type: "image/jpeg", begins: /^\xff\xd8\xff/, strip: stripJpeg },
  { type: "image/png", begins: /^\x89PNG\r\n\x1a\n/, strip: stripPng },
  { type: "image/gif", begins: /^GIF8[79]a/, strip: stripGif },
  { type: "image/webp", begins: /^RIFF.{4}WEBPVP/s, strip: stripWebp },
];

const uncleanable = [
  /^(II[*+\x1a]\0|MM\0[*+]|IIR[OS]|MMOR|IIU\0|FUJIFILMCCD|FOVb|\0MRM|.{4}ftypcrx )/s, // TIFF and raw photos
  /^(\0\0\0\x0c(JXL |jP {2})|8BPS)/, // JPEG XL, JPEG 2000 and Photoshop
  /^(RIFF.{4}AVI |\0\0\x01\xba|\x06\x0e\x2b\x34|\x30\x26\xb2\x75|FLV\x01)/s, // AVI, MPEG-PS, MXF, Windows Media and FLV
  /^(?=.*\0)((G.{187}){3}G|.{4}(G.{191}){3}G)/s, // MPEG-TS and AVCHD; requiring a zero byte excludes text files
  /^(\x89PNG|RIFF.{4}WEBP)/s, // images with a damaged signature
];
const taggedRecording = /^(\x1a\x45\xdf\xa3|ID3|OggS|fLaC|RIFF|RF64|BW64|FORM|caff)/;
const boxes = /^(.{4}mdat|\0.{3}(ftyp|moov|wide|free|skip))/s;
/* eslint-enable no-control-regex */

async function headOf(file: Blob): Promise<string> {
  return textAt(await read(file, 0, 1024), 0, 1024);
}

/** Returns the content type of a JPEG, PNG, GIF or WebP file. */
export async function imageType(file: Blob): Promise<string | undefined> {
  const head = await headOf(file);
  return images.find(({ begins }) => begins.test(head))?.type;
}

/** Only a file's bytes count, so a photo with a wrong name loses its location too. */
export async function removeLocation(file: Blob): Promise<Cleaned> {
  const head = await headOf(file);
  const image = images.find(({ begins }) => begins.test(head));
  try {
    if (image) {
      const { parts, animated } = image.strip(await read(file));
      return { file: new Blob(parts, { type: image.type }), state: "clean", animated };
    }
    if (uncleanable.some((begins) => begins.test(head))) return { file, state: "uncleanable" };
    if (taggedRecording.test(head)) return { file, state: (await hasLocationTag(file)) ? "uncleanable" : "clean" };
    return boxes.test(head) ? { file: await overwriteMetadata(file), state: "clean" } : { file, state: "unknown" };
  } catch (error) {
    if (error instanceof Unreadable) return { file, state: "uncleanable", damaged: true };
    throw error;
  }
}
