// Looks for a location's tag in a recording whose format is not rewritten.
/* eslint-disable no-control-regex -- the patterns match binary data */
import { Blob } from "../blob.js";
import { read, textAt } from "./bytes.js";

const searchedBytes = 1 << 20;
const placeWord = /LOCATION|LATITUDE|GPSCOORD|GPSPOSITION/gi;
/** The CodecID of a Matroska track of subtitles or metadata, where dashboard cameras write their route. */
const textTrack = /^\x1a\x45\xdf\xa3.*?\x86.(S_TEXT|D_WEBVTT)\//s;
const contextChars = 80;

/** What stands before and after such a word in the name of a tag. In a title, it counts only before a coordinate. */
const contexts: { before?: RegExp; after?: RegExp }[] = [
  { before: /\0[\w .:/-]*$/, after: /^[\w .:/-]*=/ }, // a Vorbis comment
  { before: /\x45\xa3.[\w .:/-]*$/s }, // Matroska's TagName
  { before: /TXXX?.{3,6}[\0-\x03](\xff\xfe|\xfe\xff)?\0{0,2}[\w .:/-]*$/s }, // the description of an ID3 text
  { before: /<[\w:]*$/ }, // an element of XMP or iXML
  { before: /:\w*$/, after: /^\w*=["']/ }, // an attribute of XMP
  { after: /^\w*[\0 :=]+[-+NS]?\d{1,3}\.\d{3}/ },
];

/** Searches the first and the last MiB. */
export async function hasLocationTag(file: Blob): Promise<boolean> {
  const tail = file.slice(Math.max(searchedBytes, file.size - searchedBytes));
  const ends = await read(new Blob([file.slice(0, searchedBytes), tail]));
  const text = textAt(ends, 0, ends.length).replace(/(?:[ -~]\0){3,256}/g, (utf16) => utf16.replaceAll("\0", ""));
  if (textTrack.test(text)) return true;
  for (const { 0: word, index } of text.matchAll(placeWord)) {
    const left = text.slice(Math.max(0, index - contextChars), index);
    const right = text.slice(index + word.length, index + contextChars);
    if (contexts.some(({ before, after }) => (before?.test(left) ?? true) && (after?.test(right) ?? true))) return true;
  }
  return false;
}
