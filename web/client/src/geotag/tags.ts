// Looks for a location's tag in a recording whose format is not rewritten.
/* eslint-disable no-control-regex -- the patterns match binary data */
import { Blob } from "../blob.js";
import { read, textAt } from "./bytes.js";

const searchedBytes = 1 << 20;
const placeWord = "(?:LOCATION|LATITUDE|GPSCOORD|GPSPOSITION)";
const nameChars = "[\\w .:/-]*";

// The patterns use a lookahead to check the end of a tag's name only once. Otherwise matching would take quadratic time
// for a name that repeats `placeWord` many times.

/**
 * Patterns that find `placeWord` in the name of a tag. In a tag's value, such as a title, the word matches only if a
 * coordinate follows it.
 */
const placeTags = [
  `\0(?=${nameChars}=)${nameChars}${placeWord}`, // a Vorbis comment, after its length
  `\x45\xa3.${nameChars}${placeWord}`, // Matroska's TagName
  `TXXX?.{3,6}[\0-\x03](?:\xff\xfe|\xfe\xff)?\0{0,2}${nameChars}${placeWord}`, // the description of an ID3 text
  `<[\\w:]*${placeWord}`, // an element of XMP or iXML
  `:(?=\\w*=["'])\\w*${placeWord}`, // an attribute of XMP
  `\\b(?=\\w*${placeWord})\\w+[\0 :=]+[-+NS]?\\d{1,3}\\.\\d{3}`,
].map((pattern) => new RegExp(pattern, "is"));

/** CAF encodes tag names and values alike. This matches a string that consists only of a location tag's name. */
const barePlaceTag = new RegExp(`[\0-\x1f][^A-Z]?(?=[\\w.:/-]*[\0-\x1f])(?:[\\w.:/]*[_.:/])?(?:GPS|GEO){0,2}${placeWord}(?:INATES|[_.:/-][\\w.:/-]+)?[\0-\x1f]`, "i");

/** The CodecID of a Matroska track of subtitles or metadata, where dashboard cameras write their route. */
const textTrack = /^\x1a\x45\xdf\xa3.*?\x86.(S_TEXT|D_WEBVTT)\//is;

/** Removes the zero bytes between ASCII characters that are encoded as UTF-16. */
function narrowUtf16(text: string): string {
  return text.replace(/[ -~]\0(?=[ -~])/g, (pair, at: number) => (text[at - 1] === "\0" || text[at + 3] === "\0" ? pair.charAt(0) : pair));
}

/** Searches the first and the last MiB. */
export async function hasLocationTag(file: Blob): Promise<boolean> {
  const tail = file.slice(Math.max(searchedBytes, file.size - searchedBytes));
  const ends = await read(new Blob([file.slice(0, searchedBytes), tail]));
  const text = textAt(ends, 0, ends.length);
  if (textTrack.test(text)) return true;

  const tags = text.startsWith("caff") ? [...placeTags, barePlaceTag] : placeTags;
  const hasTag = (text: string) => new RegExp(placeWord, "i").test(text) && tags.some((tag) => tag.test(text));
  // Search the original text too, because `narrowUtf16` can mistake a one-character value for UTF-16.
  return hasTag(text) || hasTag(narrowUtf16(text));
}
