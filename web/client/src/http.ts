import { onAbort } from "./abort.js";
import { hasCode, invalid, RookeryError } from "./errors.js";
import { noStoreHeaders, proxyFor } from "./network.js";
import { Timer } from "./timer.js";

const nodesKept = 16;
const nodesTried = 4; // for one request
const nodeListMaxAge = 5 * 60_000;
const defaultTimeout = 10_000; // a node answers within 5 s

/** For answers without a problem document: those of a proxy, and those to HEAD. */
const codeByStatus: Record<number, string | undefined> = {
  400: "invalid_argument",
  401: "unauthenticated",
  403: "permission_denied",
  404: "not_found",
  409: "failed_precondition",
  410: "not_found",
  413: "payload_too_large",
  423: "unavailable",
  429: "rate_limited",
};

export interface RequestOptions {
  signal?: AbortSignal;
  headers?: Record<string, string>;
}

export interface Request<T> extends RequestOptions {
  method: string;
  path: string;
  body?: string | Uint8Array<ArrayBuffer>;
  /** Whether the request may go to a second node although the first may have applied it. */
  repeatable: boolean;
  /** Is called when the request moves on from a node that may have applied it. */
  onRepeat?: () => void;
  timeoutMs?: number;
  /** Keeps the response out of the HTTP cache, which no logout can erase. */
  noStore?: boolean;
  /** Reads a successful response. `progressed` restarts the timeout. */
  read: (response: Response, progressed: () => void) => Promise<T>;
}

export function jsonRequest<T>(method: string, path: string, body?: unknown, options: RequestOptions = {}): Request<T> {
  return {
    method,
    path,
    signal: options.signal,
    headers: { ...(body !== undefined && { "Content-Type": "application/json" }), ...options.headers },
    body: body === undefined ? undefined : JSON.stringify(body),
    repeatable: method === "GET" || (method === "PUT" && !path.endsWith("/password")) || path.startsWith("/v1/tokens") || "Idempotency-Key" in (options.headers ?? {}),
    read: async (response) => (response.status === 204 ? undefined : await response.json()) as T,
  };
}

/** Passes a response's body to `take`, in the parts in which it arrives. */
export async function readParts(response: Response, take: (part: Uint8Array<ArrayBuffer>) => void): Promise<void> {
  if (response.body === undefined) throw new RookeryError("failed_precondition", "this fetch cannot stream a response; in React Native, use that of Expo");
  const reader = response.body?.getReader();
  for (let part = await reader?.read(); part?.value; part = await reader?.read()) take(part.value);
}

/** Returns the http or https address of a node, given that or the URL of its WebSocket. */
export function baseOf(url: string): string | undefined {
  try {
    const u = new URL(url.trim().replace(/^ws/i, "http"));
    return /^https?:$/.test(u.protocol) ? u.origin + u.pathname.replace(/(\/v1(\/ws)?)?\/?$/, "") : undefined;
  } catch {
    return undefined;
  }
}

/** Makes requests to the configured address, and to the cluster's other nodes when that fails. */
export class Http {
  readonly configured: string;
  /** The node that answered last. */
  current: string;
  readonly #failover: boolean;
  #others: string[] = [];
  #listedAt = -Infinity;

  constructor(url: string, failover: boolean) {
    const base = baseOf(url);
    if (!base) throw invalid("url: must be an address such as https://chat.example.org");
    this.configured = this.current = base;
    this.#failover = failover;
  }

  /** Returns the usable addresses among the URLs of other nodes. The client never moves from https to http. */
  usable(urls: string[]): string[] {
    const scheme = this.configured.startsWith("https:") ? "https:" : "http";
    const bases = this.#failover ? urls.flatMap((url) => baseOf(url) ?? []) : [];
    return bases.filter((base) => base.startsWith(scheme) && base !== this.configured).slice(0, nodesKept);
  }

  /** Fetches the list of nodes, unless it is recent. After a failure the old list stays. */
  async learnNodes(signal: AbortSignal): Promise<void> {
    if (!this.#failover || Date.now() - this.#listedAt < nodeListMaxAge) return;
    try {
      const { nodes } = await this.send(jsonRequest<{ nodes: { url: string }[] }>("GET", "/v1/nodes", undefined, { signal }));
      const others = this.usable(nodes.map((n) => n.url));
      // The server's order is by load, which is out of date when a node fails, and would send all of its clients to the same one.
      const first = Math.floor(Math.random() * others.length);
      this.#others = [...others.slice(first), ...others.slice(0, first)];
      this.#listedAt = Date.now();
    } catch {
      // The next connection asks again.
    }
  }

  /** Fetches the list if there has never been one. A node that is full refuses WebSockets, but still names the others. */
  async learnNodesIfUnknown(signal: AbortSignal): Promise<void> {
    if (this.#listedAt === -Infinity) await this.learnNodes(signal);
  }

  /** Returns where to connect after a failure. Every second attempt goes to the configured address, because the others may be private. */
  after(failed: string): string {
    const next = failed === this.configured ? this.#others.shift() : undefined;
    if (next) this.#others.push(next);
    return next ?? this.configured;
  }

  async send<T>(request: Request<T>): Promise<T> {
    if (!request.path.startsWith("/")) throw invalid("path: must start with a slash");
    const bases = [...new Set([this.current, this.configured, ...this.#others])].slice(0, nodesTried);
    const proxy = await proxyFor(this.configured);
    let failure: unknown;
    for (const base of bases) {
      try {
        const result = await fetchFrom(proxy?.fetch ?? fetch, base, request);
        this.current = base;
        return result;
      } catch (e) {
        // A node that is cut off answers unavailable without a delay. A delay must be obeyed.
        if (!hasCode(e, "network", "unavailable") || e.retryAfterMs > 0 || !(request.repeatable || e.reason === "refused")) throw e;
        if (e.reason !== "refused") request.onRepeat?.();
        failure = e;
      }
    }
    throw failure;
  }
}

async function fetchFrom<T>(fetch: typeof globalThis.fetch, base: string, request: Request<T>): Promise<T> {
  const { method, path, body, signal, noStore, timeoutMs = defaultTimeout, read } = request;
  const headers = { ...request.headers, ...(noStore && noStoreHeaders) };
  signal?.throwIfAborted();
  const controller = new AbortController();
  const timer = new Timer();
  const progressed = (): void => timer.set(timeoutMs, () => controller.abort(new Error(`no answer for ${timeoutMs / 1000} s`)));
  const abort = (): void => controller.abort();
  const stopListening = onAbort(signal, abort);
  progressed();
  try {
    const response = await fetch(base + path, { method, headers, body, signal: controller.signal, cache: noStore || method === "HEAD" ? "no-store" : "default" });
    if (!response.ok) throw await refusalOf(response, request);
    return await read(response, progressed);
  } catch (cause) {
    abort(); // ends a body that was read in part
    signal?.throwIfAborted();
    if (cause instanceof RookeryError) throw cause;
    if (cause instanceof SyntaxError) throw new RookeryError("protocol", `the answer of ${base} is not JSON; is it a Rookery server?`);
    // Only Node says why a request failed.
    const detail = (cause as { cause?: { code?: string } }).cause?.code ?? (cause as Error).message;
    throw new RookeryError("network", `cannot reach ${base}: ${detail}`, { cause, retryable: true, reason: detail === "ECONNREFUSED" ? "refused" : "" });
  } finally {
    timer.clear();
    stopListening();
  }
}

async function refusalOf(response: Response, { method, path }: Request<unknown>): Promise<RookeryError> {
  const { status } = response;
  const said = (await response.json().catch(() => null)) as (Partial<RookeryError> & { detail?: string; title?: string }) | null;
  if (typeof said?.code === "string") return new RookeryError(said.code, said.detail ?? said.title ?? said.code, said);
  const call = `${method} ${path.split(/[/?]/, 3).join("/")}`; // the rest of a path may be a secret
  const source = method === "HEAD" ? "the server or a proxy" : "a proxy or another program in front of Rookery";
  return new RookeryError(codeByStatus[status] ?? (status >= 500 ? "unavailable" : "protocol"), `${source} answered ${call} with HTTP status ${status}`, {
    retryable: status === 423 || status === 429 || status >= 500,
    retryAfterMs: Number(response.headers.get("Retry-After")) * 1000 || 0,
  });
}
