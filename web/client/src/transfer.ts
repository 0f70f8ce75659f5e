// Moves a file's stored bytes to and from the server, and resumes after a failure.

import { base64Encode } from "@bufbuild/protobuf/wire";
import { checkMediaId, damaged, octetStream, utf8 } from "./content.js";
import { hasCode, RookeryError } from "./errors.js";
import { sha256, type Bytes } from "./filecrypt.js";
import { readParts, type Request } from "./http.js";
import type { Login } from "./login.js";
import { backoff, sleep } from "./timer.js";
import type { MediaType, TransferOptions } from "./types.js";

const timeoutMs = 45_000;
/** How many failures in a row, without progress, end a transfer. They take about a minute. */
const mostFailures = 8;
/** A smaller file goes in one request. fetch reports no progress of a body, so a larger one goes in parts that take about a second. */
const smallestPart = 128 << 10;
const largestPart = 8 << 20;
/** An unfinished upload is on one node only. After this many failures in a row the client starts another. */
const lostAfter = 4;

/**
 * Calls `attempt` until it succeeds, fails permanently, or fails `mostFailures` times without an increase in
 * `progress`.
 */
export async function persist<T>(attempt: () => Promise<T>, signal?: AbortSignal, progress = (): number => 0): Promise<T> {
  for (let failures = 0, furthest = 0; ; ) {
    try {
      return await attempt();
    } catch (e) {
      if (progress() > furthest) [failures, furthest] = [0, progress()];
      if (!(e instanceof RookeryError) || !e.retryable || e.retryAfterMs > 30_000 || ["media_quota", "disk_full"].includes(e.reason) || ++failures >= mostFailures) throw e;
      await sleep(Math.max(e.retryAfterMs, backoff(failures - 1)), signal);
    }
  }
}

function hashIn(headers: Headers): string | undefined {
  return /[\da-f]{64}/.exec(headers.get("ETag") ?? "")?.[0];
}

/** Uploads bytes, checks that the server has stored them, and returns their id and hash. */
export async function upload(login: Login, bytes: Bytes, type: MediaType, contentType: string, options: TransferOptions): Promise<{ id: string; sha256: string }> {
  const hash = await sha256(bytes);
  const { signal, onProgress } = options;
  onProgress?.(0, bytes.length);
  const post: Request<{ id: string; sha256?: string }> = {
    method: "POST",
    path: `/v1/media?type=${type}`,
    headers: { "Content-Type": contentType },
    body: bytes,
    signal,
    timeoutMs,
    repeatable: true,
    read: (response) => response.json(),
  };
  const stored = await (bytes.length > smallestPart ? uploadInParts(login, bytes, type, contentType, options) : persist(() => login.send(post), signal));
  if (stored.sha256 !== hash) throw damaged("the server stored other bytes than were sent");
  onProgress?.(bytes.length, bytes.length);
  return { id: checkMediaId(stored.id), sha256: hash };
}

/** Uploads by tus 1.0. */
async function uploadInParts(login: Login, bytes: Bytes, type: MediaType, contentType: string, { signal, onProgress }: TransferOptions): Promise<{ id: string; sha256?: string }> {
  let path = "";
  let offset = 0;
  let id: string | null = null;
  const call = (method: string, to: string, headers: Record<string, string> = {}, body?: Bytes): Promise<Headers> =>
    login.send({
      method,
      path: to,
      headers: { "Tus-Resumable": "1.0.0", ...headers },
      body,
      signal: method === "DELETE" ? undefined : signal,
      timeoutMs,
      repeatable: true,
      read: (response) => Promise.resolve(response.headers),
    });
  const advance = (headers: Headers): void => {
    offset = Number(headers.get("Upload-Offset") ?? NaN);
    id = headers.get("Rookery-Media-Id");
    if (!(offset >= 0 && offset <= bytes.length)) throw new RookeryError("protocol", "the server's answer has no valid Upload-Offset");
    onProgress?.(offset, bytes.length);
  };

  async function create(): Promise<void> {
    const metadata = `type ${base64Encode(utf8(type))}${contentType === octetStream ? "" : `,filetype ${base64Encode(utf8(contentType))}`}`;
    const headers = await call("POST", "/v1/uploads", { "Upload-Length": String(bytes.length), "Upload-Metadata": metadata });
    path = `/v1/uploads/${headers.get("Location")?.split("/").pop() ?? ""}`; // without its host, so that any node can continue it
    offset = 0;
  }

  async function sendRest(): Promise<string> {
    for (let part = smallestPart; id === null; ) {
      const [before, started] = [offset, performance.now()];
      advance(await call("PATCH", path, { "Content-Type": "application/offset+octet-stream", "Upload-Offset": String(offset) }, bytes.subarray(offset, offset + part)));
      if (offset <= before) throw new RookeryError("unavailable", "the server took no bytes of the file", { retryable: true });
      part = performance.now() - started < 1000 ? Math.min(largestPart, part * 2) : Math.max(smallestPart, part / 2);
    }
    return checkMediaId(id);
  }

  let unavailable = 0;
  async function attempt(): Promise<{ id: string; sha256?: string }> {
    const resuming = path !== "";
    if (!resuming) await create();
    try {
      if (resuming) advance(await call("HEAD", path));
      unavailable = 0;
      const done = await sendRest();
      return { id: done, sha256: hashIn(await call("HEAD", `/v1/media/${done}`)) };
    } catch (e) {
      if (hasCode(e, "not_found") || (hasCode(e, "unavailable") && ++unavailable >= lostAfter)) [path, id, unavailable] = ["", null, 0];
      // These mean that the upload is gone, that a body stalled, or that an earlier request has moved the offset.
      throw hasCode(e, "not_found", "invalid_argument", "failed_precondition") ? new RookeryError(e.code, e.message, { retryable: true }) : e;
    }
  }

  return persist(attempt, signal, () => offset).catch((e: unknown) => {
    if (path) call("DELETE", path).catch(() => undefined); // it would hold part of the user's quota for a day
    throw e;
  });
}

/** Downloads a file of at most `most` bytes, and checks its hash. The default hash is the server's. */
export async function download(login: Login, id: string, most: number, hash: string | undefined, { signal, onProgress }: TransferOptions): Promise<{ bytes: Bytes; contentType: string }> {
  const path = `/v1/media/${checkMediaId(id)}`;
  let parts: Uint8Array[] = [];
  let offset = 0;

  async function read(response: Response, progressed: () => void): Promise<Headers> {
    const total = offset + Number(response.headers.get("Content-Length") ?? most - offset);
    await readParts(response, (part) => {
      parts.push(part);
      offset += part.length;
      if (Math.max(offset, total) > most) throw damaged(`it has more than ${most} bytes`);
      progressed();
      onProgress?.(offset, total);
    });
    return response.headers;
  }

  const attempt = (): Promise<Headers> => {
    const start = offset;
    const headers = start > 0 ? { Range: `bytes=${start}-` } : undefined;
    const count = parts.length;
    return login.send({
      method: "GET",
      path,
      headers,
      signal,
      timeoutMs,
      repeatable: true,
      noStore: true,
      read(response, progressed) {
        // Another node may answer the same request after the first sent a part. A proxy may ignore the range.
        [parts, offset] = response.status === 206 ? [parts.slice(0, count), start] : [[], 0];
        return read(response, progressed);
      },
    });
  };
  const answer = await persist(attempt, signal, () => offset);
  const bytes = new Uint8Array(offset);
  let at = 0;
  for (const part of parts.splice(0)) {
    bytes.set(part, at);
    at += part.length;
  }
  if ((await sha256(bytes)) !== (hash ?? hashIn(answer))) throw damaged("its hash is wrong");
  return { bytes, contentType: answer.get("Content-Type") ?? octetStream };
}
