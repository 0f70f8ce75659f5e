import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { invalid } from "../errors.js";

/** Where a value differs from its JSON. An array has the shape of its items, and `*` is any key. */
export type Shape = "bytes" | "uint64" | { [field: string]: Shape };

type Converters = Record<"bytes" | "uint64", (value: unknown, field: string) => unknown>;

function convert(value: unknown, shape: Shape | undefined, converters: Converters, field = ""): unknown {
  if (!shape || value === undefined || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => convert(item, shape, converters, field));
  if (typeof shape === "string") return converters[shape](value, field);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, convert(item, shape[Object.hasOwn(shape, key) ? key : "*"], converters, key)]));
}

export function fromJson(value: unknown, shape?: Shape): unknown {
  return convert(value, shape, { bytes: (text) => base64Decode(text as string), uint64: (text) => BigInt(text as string) });
}

export function toJson(value: unknown, shape?: Shape): unknown {
  return convert(value, shape, { bytes: (bytes, field) => base64Encode(bytesOf(field, bytes)), uint64: String });
}

/** Returns bytes as they are, and a string as UTF-8. */
export function bytesOf(field: string, value: unknown): Uint8Array {
  if (typeof value === "string") return new TextEncoder().encode(value);
  if (value instanceof Uint8Array) return value;
  throw invalid(`${field}: must be a string or a Uint8Array`);
}
