// Rows and files as the strings that a client's store holds.
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { Blob } from "../../blob.js";

/** In JSON, bytes are a dollar sign and base64. A text that begins with a dollar sign gets a second one. */
export function encodeRow(row: object): string {
  return JSON.stringify(row, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key]; // a Buffer has already been converted in `value`
    if (original instanceof Uint8Array) return `$${base64Encode(original)}`;
    return typeof value === "string" && value.startsWith("$") ? `$${value}` : value;
  });
}

export function decodeRow(text: string): unknown {
  if (!text.includes('"$')) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown) => {
    if (typeof value !== "string" || !value.startsWith("$")) return value;
    return value.startsWith("$$") ? value.slice(1) : base64Decode(value.slice(1));
  });
}

/** A multiple of 3, so that only the last part is padded. `base64Encode` would need many times a file's size in memory. */
const partBytes = 3 * 4096;

/** A file is its bytes in base64, a space, and its content type. */
export async function encodeFile(file: Blob): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const parts: string[] = [];
  for (let start = 0; start < bytes.length; start += partBytes) {
    parts.push(btoa(String.fromCharCode(...bytes.subarray(start, start + partBytes))));
  }
  return `${parts.join("")} ${file.type}`;
}

export function decodeFile(text: string): Blob {
  const end = text.indexOf(" ");
  return new Blob([base64Decode(text.slice(0, end))], { type: text.slice(end + 1) });
}
