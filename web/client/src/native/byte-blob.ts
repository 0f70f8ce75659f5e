import { invalid } from "../errors.js";

type Bytes = Uint8Array<ArrayBuffer>;

/** A Blob in memory, with all methods but `stream`. */
export class ByteBlob {
  readonly type: string;
  readonly #bytes: Bytes;

  constructor(parts: unknown[] = [], { type = "" }: BlobPropertyBag = {}) {
    const pieces = parts.map((part) => ByteBlob.#bytesOf(part));
    this.type = type.toLowerCase();
    this.#bytes = new Uint8Array(pieces.reduce((size, piece) => size + piece.length, 0));

    let at = 0;
    for (const piece of pieces) {
      this.#bytes.set(piece, at);
      at += piece.length;
    }
  }

  static #bytesOf(part: unknown): Uint8Array {
    if (part instanceof ByteBlob) return part.#bytes;
    if (part instanceof ArrayBuffer) return new Uint8Array(part);
    if (ArrayBuffer.isView(part)) return new Uint8Array(part.buffer, part.byteOffset, part.byteLength);
    if (typeof part === "string") return new TextEncoder().encode(part);
    throw invalid("file: must be a Uint8Array in React Native");
  }

  get size(): number {
    return this.#bytes.length;
  }

  slice(start?: number, end?: number, type?: string): ByteBlob {
    return new ByteBlob([this.#bytes.subarray(start, end)], { type });
  }

  bytes(): Promise<Bytes> {
    return Promise.resolve(this.#bytes.slice());
  }

  arrayBuffer(): Promise<ArrayBuffer> {
    return Promise.resolve(this.#bytes.slice().buffer);
  }

  text(): Promise<string> {
    return Promise.resolve(new TextDecoder().decode(this.#bytes));
  }
}
