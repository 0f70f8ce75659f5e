// Finds the end of a sequential JPEG image's pixels by counting its blocks (ITU-T T.81, annexes B and F).
// Samsung's panoramas need that: a trailer with a video follows their pixels, without an end marker between.
import { check, Fields, type Bytes } from "./bytes.js";

const markers = { baseline: 0xc0, extended: 0xc1, huffmanTables: 0xc4, restartInterval: 0xdd };
const [blockSide, longestCode] = [8, 16];

export interface Segment {
  marker: number;
  body: Bytes;
}

/** How many codes have each length, and their symbols in order. */
interface HuffmanTable {
  counts: Uint8Array;
  symbols: Uint8Array;
}

/** Reads the bits of a scan, in which a zero follows each byte of 0xff. After the end they are all 0. */
class Bits {
  #byte = 0;
  #left = 0;

  constructor(
    readonly bytes: Bytes,
    public at = 0,
  ) {}

  next(): number {
    if (this.#left === 0) {
      this.#byte = this.bytes[this.at] ?? 0;
      this.at += this.#byte === 0xff ? 2 : 1;
      this.#left = 8;
    }
    return (this.#byte >> --this.#left) & 1;
  }

  skip(count: number): void {
    for (let i = 0; i < count; i++) this.next();
  }

  symbol({ counts, symbols }: HuffmanTable): number {
    let symbol: number | undefined;
    // `rank` is the code's place among the codes of its length, and `shorter` the number of shorter codes.
    for (let length = 0, rank = 0, shorter = 0; symbol === undefined; length++) {
      const count = counts[length];
      check(count !== undefined);
      rank = 2 * rank + this.next();
      if (rank < count) symbol = symbols[shorter + rank];
      rank -= count;
      shorter += count;
    }
    return symbol;
  }

  /** Skips the padding and the marker between two intervals. */
  restart(): void {
    while (this.bytes[this.at] === 0xff) this.at++;
    this.at++;
    this.#left = 0;
  }
}

function skipBlock(bits: Bits, dc: HuffmanTable, ac: HuffmanTable): void {
  const sixteenZeros = 0xf0;
  bits.skip(bits.symbol(dc));
  for (let coefficient = 1; coefficient < blockSide ** 2; coefficient++) {
    const symbol = bits.symbol(ac);
    const [zeros, size] = [symbol >> 4, symbol & 15];
    if (size === 0 && symbol !== sixteenZeros) return;
    coefficient += zeros;
    bits.skip(size);
  }
}

/** A table's key is its class in the upper four bits, and its number in the lower. */
function huffmanTables(segments: Segment[]): Map<number, HuffmanTable> {
  const tables = new Map<number, HuffmanTable>();
  for (const { body } of segments.filter(({ marker }) => marker === markers.huffmanTables)) {
    for (const fields = new Fields(body); fields.at < body.length; ) {
      const key = fields.number(1);
      const counts = fields.take(longestCode);
      tables.set(key, { counts, symbols: fields.take(counts.reduce((sum, count) => sum + count)) });
    }
  }
  return tables;
}

/** A unit is the smallest rectangle that has whole blocks of every component. */
function readFrame(frame: Bytes): { units: number; blocksInUnit: number[] } {
  const fields = new Fields(frame, 1);
  const [height, width, components] = [fields.number(2), fields.number(2), fields.number(1)];
  const sampling = Array.from({ length: components }, () => {
    const factors = fields.take(3)[1] ?? 0;
    return components === 1 ? { across: 1, down: 1 } : { across: factors >> 4, down: factors & 15 };
  });
  check(sampling.length > 0 && sampling.every(({ across, down }) => across * down > 0));

  const columns = Math.ceil(width / blockSide / Math.max(...sampling.map(({ across }) => across)));
  const rows = Math.ceil(height / blockSide / Math.max(...sampling.map(({ down }) => down)));
  return { units: columns * rows, blocksInUnit: sampling.map(({ across, down }) => across * down) };
}

/**
 * Returns how many bytes of `data` are pixels, or nothing if the image has more than one scan. The size exceeds `data` if pixels
 * are missing. `segments` are those before the scan, and `header` is the scan's own.
 */
export function sizeOfOnlyScan(segments: Segment[], header: Bytes, data: Bytes): number | undefined {
  const frame = segments.find(({ marker }) => marker === markers.baseline || marker === markers.extended);
  if (!frame) return undefined;
  const { units, blocksInUnit } = readFrame(frame.body);
  const fields = new Fields(header);
  if (fields.number(1) !== blocksInUnit.length) return undefined;

  const tables = huffmanTables(segments);
  const unit = blocksInUnit.flatMap((blocks) => {
    const numbers = fields.skip(1).number(1);
    const [dc, ac] = [tables.get(numbers >> 4), tables.get(0x10 | (numbers & 15))];
    check(dc && ac);
    return Array.from({ length: blocks }, () => ({ dc, ac }));
  });
  const restarts = segments.filter(({ marker }) => marker === markers.restartInterval).at(-1);
  const interval = restarts ? new Fields(restarts.body).number(2) : 0;

  const bits = new Bits(data);
  for (let done = 0; done < units && bits.at <= data.length; done++) {
    if (interval > 0 && done > 0 && done % interval === 0) bits.restart();
    for (const { dc, ac } of unit) skipBlock(bits, dc, ac);
  }
  return bits.at;
}
