// Reads the fields of a binary file.

export type Bytes = Uint8Array<ArrayBuffer>;

/** The file is damaged, or uses a part of its format that is not understood. */
export class Unreadable extends Error {}

export function check(ok: unknown): asserts ok {
  if (!ok) throw new Unreadable();
}

export async function read(file: Blob, from = 0, to = file.size): Promise<Bytes> {
  return new Uint8Array(await file.slice(from, to).arrayBuffer());
}

/** Returns one character for each byte. */
export function textAt(bytes: Uint8Array, from: number, length: number): string {
  return bytes.subarray(from, from + length).reduce((text, byte) => text + String.fromCharCode(byte), "");
}

export function bytesOf(text: string): Bytes {
  return Uint8Array.from(text, (char) => char.charCodeAt(0));
}

/** Reads fields in turn, and throws `Unreadable` at the end of the bytes. */
export class Fields {
  constructor(
    readonly bytes: Uint8Array,
    public at = 0,
    readonly order: "big" | "little" = "big",
  ) {}

  skip(length: number): this {
    this.at += length;
    check(this.at <= this.bytes.length);
    return this;
  }

  take(length: number): Uint8Array {
    return this.bytes.subarray(this.at, this.skip(length).at);
  }

  text(length: number): string {
    return textAt(this.bytes, this.skip(length).at - length, length);
  }

  number(length: number): number {
    const digits = this.take(length);
    const append = (number: number, digit: number) => number * 256 + digit;
    return this.order === "big" ? digits.reduce(append, 0) : digits.reduceRight(append, 0);
  }

  /** Reads a number if its flag is set. */
  optional(flag: number, length: number): number | undefined {
    return flag ? this.number(length) : undefined;
  }

  /** Reads a box's version and flags. */
  version(): number {
    return this.number(4) >>> 24;
  }
}
