import { invalid } from "../errors.js";
import { checkName, newId, segment, userSegment } from "../ids.js";
import { bytesOf, type Shape, toJson } from "./json.js";

/** What a generated method asks for. `query`, `header` and `body` name the `params` that go there. */
export interface Call {
  method: string;
  /** A `{name}` stands for one of `ids`, and a `{name:id}` for one that names a user or a conversation. */
  path: string;
  ids?: Record<string, string | number>;
  params?: object;
  query?: string[];
  header?: string[];
  body?: string[];
  file?: Blob | Uint8Array;
  input?: Shape;
  output?: Shape | "file";
}

/** What every attempt at a call sends. */
export interface Prepared {
  target: string;
  headers: Record<string, string>;
  body?: string | Blob;
  idempotencyKey?: string;
}

export function prepare({ path, ids = {}, params, query = [], header = [], body = [], file, input }: Call): Prepared {
  const given = Object.entries(toJson(params ?? {}, input) as Record<string, unknown>).filter(([, value]) => value !== undefined && value !== null);
  const unknown = given.find(([name]) => ![...query, ...header, ...body].includes(name));
  if (unknown) throw invalid(`${unknown[0]}: is not a parameter of this call`);
  const pick = (names: string[]) => Object.fromEntries(given.filter(([name]) => names.includes(name))) as Record<string, string>;

  const search = new URLSearchParams(pick(query));
  if (search.has("user")) checkName("user", search.get("user")); // the server would read a space as a plus
  const filled = path.replace(/{(\w+)(:id)?}/g, (_, name: string, isId?: string) =>
    isId ? userSegment(checkName(name, ids[name])) : segment(name, String(ids[name] ?? "")));
  const request: Prepared = { target: search.size > 0 ? `${filled}?${search.toString()}` : filled, headers: {} };

  const { idempotencyKey, contentType } = pick(header);
  if (header.includes("idempotencyKey")) {
    request.idempotencyKey = idempotencyKey ?? newId();
    request.headers["Idempotency-Key"] = headerValue("idempotencyKey", request.idempotencyKey);
  }
  if (file !== undefined) {
    if (!(file instanceof Blob || file instanceof Uint8Array)) throw invalid("file: must be a Blob or a Uint8Array");
    request.body = file instanceof Blob ? file : new Blob([file as Uint8Array<ArrayBuffer>]);
    request.headers["Content-Type"] = headerValue("contentType", contentType ?? (request.body.type || "application/octet-stream"));
  } else if (body.length > 0) {
    request.body = JSON.stringify(pick(body));
    request.headers["Content-Type"] = "application/json";
  }
  return request;
}

/** Spells UTF-8 as fetch wants it. HTTP drops spaces at the ends, which would make two keys one. */
function headerValue(field: string, text: string): string {
  const bytes = bytesOf(field, text);
  if (bytes.length > 256 || /^$|^ | $|\p{Cc}/u.test(text)) throw invalid(`${field}: must be 1 to 256 bytes, without control characters or spaces at the ends`);
  return String.fromCharCode(...bytes);
}
