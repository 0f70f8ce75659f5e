// Overwrites the metadata in a file of boxes. Nothing moves, so every offset in the file stays valid.
import { Blob } from "../blob.js";
import { allNamed, children, find, handler, named, topBoxes, type Box, type Span } from "./boxes.js";
import { bytesOf, check, Fields, read, textAt } from "./bytes.js";
import { chunks, fragmentRuns } from "./samples.js";

/** Any other box may be a vendor's data, or the video of a motion photo. */
const keptBoxes = ["ftyp", "styp", "mdat", "moof", "mfra", "sidx", "ssix"];
const keptInMovie = ["mvhd", "trak", "mvex", "iods", "pssh"];
/** Any other track may be a route. Drones and dashboard cameras write theirs as subtitles. */
const keptTracks = ["vide", "soun", "pict", "auxv", "tmcd", "clcp"];
/** Editors leave old metadata in free boxes. */
const metadataBoxes = ["udta", "meta", "uuid", "free", "skip"];
/** Begins the box that marks a 360° video. */
const sphericalUuid = "\xff\xcc\x82\x63";

const mostSpans = 1 << 20;
const pieceBytes = 4 << 20;

/** New content: a text, and then the byte `fill` or zeros. */
interface Filling {
  text?: string;
  fill?: number;
}

const emptyItems = new Map<string, Filling>([
  ["Exif", { text: "\0\0\0\0MM\0*\0\0\0\x08" }],
  ["mime", { text: '<x:xmpmeta xmlns:x="adobe:ns:meta/"/>', fill: 0x20 }],
  ["uri ", {}],
  ["iptc", {}],
]);

const byStart = (a: Span, b: Span) => a.from - b.from;

class Edits {
  readonly #blanks: (Span & Filling)[] = [];
  readonly #kept: Span[] = [];

  constructor(readonly file: Blob) {}

  /** Notes bytes that a kept track or item refers to. */
  keep(spans: Iterable<Span>): void {
    for (const span of spans) check(span.from >= 0 && this.#kept.push(span) <= mostSpans);
  }

  blank(blank: Span & Filling): void {
    check(blank.to <= this.file.size && this.#blanks.push(blank) <= mostSpans);
  }

  free({ from, body, to }: Box): void {
    this.blank({ from: from + 4, to: from + 8, text: "free" });
    this.blank({ from: body, to });
  }

  /** Blanks what nothing refers to. iOS leaves a draft of the header there, and dashboard cameras their GPS blocks. */
  blankUnused(mdats: Box[]): void {
    const used = [...this.#kept, ...this.#blanks].sort(byStart);
    let next = 0;
    let at = 0; // all before it is used or blank
    for (const mdat of mdats) {
      at = Math.max(at, mdat.body);
      for (let span = used[next]; span && span.from < mdat.to; span = used[++next]) {
        if (at < span.from) this.blank({ from: at, to: span.from });
        at = Math.max(at, span.to);
      }
      if (at < mdat.to) this.blank({ from: at, to: mdat.to });
    }
  }

  /** Copies the file in pieces, which a browser may move to its disk. */
  async apply(): Promise<Blob> {
    const blanks = this.#blanks.filter(({ from, to }) => from < to).sort(byStart);
    check(blanks.every(({ from }, i) => from >= (blanks[i - 1]?.to ?? 0)));

    const pieces: Blob[] = [];
    for (let start = 0; start < this.file.size; start += pieceBytes) {
      const piece = await read(this.file, start, start + pieceBytes);
      for (const { from, to, text = "", fill = 0 } of blanks) {
        if (to <= start || from >= start + pieceBytes) continue;
        const part = piece.subarray(Math.max(0, from - start), to - start);
        const restOfText = text.slice(Math.max(0, start - from));
        part.fill(fill).set(bytesOf(restOfText.slice(0, part.length)));
      }
      pieces.push(new Blob([piece]));
    }
    return new Blob(pieces, { type: this.file.type });
  }
}

export async function overwriteMetadata(file: Blob): Promise<Blob> {
  const top = await topBoxes(file);
  const isPhoto = (box: Box) => box.name === "meta" && handler(named(children(box, 4), "hdlr")) === "pict";
  check(top.some((box) => box.name === "moov" || isPhoto(box)));

  const edits = new Edits(file);
  for (const box of top) {
    if (box.name === "moov") stripMovie(edits, children(box));
    else if (isPhoto(box)) stripItems(edits, children(box, 4));
    else if (!keptBoxes.includes(box.name)) edits.free(box);
  }
  edits.keep(fragmentRuns(top));
  edits.blankUnused(allNamed(top, "mdat"));
  return edits.apply();
}

function stripMovie(edits: Edits, movie: Box[]): void {
  check(named(movie, "trak").name); // otherwise it is damaged or compressed
  const fragmented = named(movie, "mvex").name !== "";
  for (const box of movie) if (!keptInMovie.includes(box.name)) edits.free(box);

  for (const track of allNamed(movie, "trak")) {
    if (keptTracks.includes(handler(find(track, "mdia", "hdlr")))) {
      freeMetadata(edits, [...children(track), ...children(find(track, "mdia"))]);
      edits.keep(chunks(track));
    } else {
      check(!fragmented); // fragments have tables of their own
      for (const chunk of chunks(track)) edits.blank(chunk);
      edits.free(track);
    }
  }
}

function freeMetadata(edits: Edits, all: Box[]): void {
  for (const box of all) {
    const isSpherical = box.name === "uuid" && textAt(box.content, 0, 4) === sphericalUuid;
    if (metadataBoxes.includes(box.name) && !isSpherical) edits.free(box);
  }
}

/** Returns the new content of a photo's metadata items, by id. */
function metadataItems(iinf: Box): Map<number, Filling> {
  const items = new Map<number, Filling>();
  for (const { content } of children(iinf, new Fields(iinf.content).version() > 0 ? 8 : 6)) {
    const fields = new Fields(content);
    const version = fields.version();
    check(version >= 2);
    const id = fields.number(version > 2 ? 4 : 2);
    const filling = emptyItems.get(fields.skip(2).text(4));
    if (filling) items.set(id, filling);
  }
  return items;
}

/** Empties a photo's metadata. Its orientation and colours are properties of the image, and stay. */
function stripItems(edits: Edits, meta: Box[]): void {
  const [inFile, inIdat] = [0, 1];
  freeMetadata(edits, meta);
  const items = metadataItems(named(meta, "iinf"));
  const idat = named(meta, "idat");

  const fields = new Fields(named(meta, "iloc").content);
  const version = fields.version();
  const packed = fields.number(2);
  const width = { id: version > 1 ? 4 : 2, offset: packed >> 12, length: (packed >> 8) & 15, base: (packed >> 4) & 15, index: packed & 15 };
  check(width.length > 0);

  for (let left = fields.number(width.id); left > 0; left--) {
    let filling = items.get(fields.number(width.id));
    const method = version > 0 ? fields.number(2) & 15 : inFile;
    const inOtherFile = fields.number(2) !== 0;
    const base = fields.number(width.base) + (method === inIdat ? idat.body : 0);
    for (let extents = fields.number(2); extents > 0; extents--) {
      if (version > 0) fields.skip(width.index);
      const from = base + fields.number(width.offset);
      const length = fields.number(width.length);
      if (filling) {
        check(method <= inIdat && !inOtherFile && length > 0);
        edits.blank({ from, to: from + length, ...filling });
        filling = { ...filling, text: filling.text?.slice(length) };
      } else if (method === inFile) {
        edits.keep([{ from, to: from + (length || edits.file.size) }]); // 0 is the whole file
      }
    }
  }
}
