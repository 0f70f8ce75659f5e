import { onAbort } from "../abort.js";
import { invalid, type Problem as Details, RookeryError } from "../errors.js";
import { baseOf } from "../http.js";
import { checkCount } from "../ids.js";
import { proxyFor } from "../network.js";
import { sleep } from "../timer.js";
import { fromJson } from "./json.js";
import type { Problem } from "./models.gen.js";
import { type Call, prepare, type Prepared } from "./request.js";

const longestPauseMs = 10_000;
const longestTimeoutMs = 2 ** 31 - 1;

export interface CallOptions {
  /** Ends the call and its retries. The server may have applied it already. */
  signal?: AbortSignal;
  /** The time for one attempt: by default 15 s, or 10 minutes for a file. */
  timeoutMs?: number;
}

export interface ServerOptions extends Pick<CallOptions, "timeoutMs"> {
  /** The address of a node or a load balancer, such as `https://chat.example.org`. */
  url: string;
  /** From `rookery ctl api-key create`. */
  key: string;
  /** How often a failed call is repeated, where that is safe. The default is 4. */
  retries?: number;
}

/** A failed request. With the reason `outcome_unknown`, the server may have applied it. */
export class ServerError extends RookeryError {
  /** The server's whole answer, if it gave one. */
  readonly problem?: Problem;
  /** Pass it to the same call to repeat that without a second message or group. */
  readonly idempotencyKey?: string;

  constructor(code: string, message: string, more: Partial<Details> & ErrorOptions & { problem?: Problem; idempotencyKey?: string } = {}) {
    super(code, message, more);
    this.problem = more.problem;
    this.idempotencyKey = more.idempotencyKey;
  }
}

/** Sends and repeats the requests of the generated methods. */
export class Transport {
  readonly #base: string;
  readonly #key: string;
  readonly #retries: number;
  readonly #timeoutMs?: number;

  constructor({ url, key, retries = 4, timeoutMs }: ServerOptions) {
    const base = baseOf(url);
    if (!base) throw invalid("url: must be an address such as https://chat.example.org");
    // fetch would quote a malformed key in its error.
    if (typeof key !== "string" || !/^[!-~]+$/.test(key.trim())) throw invalid("key: must be the output of rookery ctl api-key create");
    this.#base = base;
    this.#key = key.trim();
    this.#retries = checkCount("retries", retries);
    this.#timeoutMs = timeoutMs;
  }

  protected async call<T>(call: Call, { signal, timeoutMs = this.#timeoutMs }: CallOptions = {}): Promise<T> {
    timeoutMs = checkCount("timeoutMs", timeoutMs ?? (call.file || call.output === "file" ? 600_000 : 15_000), longestTimeoutMs);
    const request = prepare(call);
    const { idempotencyKey } = request;
    const repeatable = call.method === "GET" || call.method === "PUT" || idempotencyKey !== undefined;
    const proxy = await proxyFor(this.#base);
    let unknown = false; // whether any attempt may have been applied
    for (let attempt = 0; ; attempt++) {
      try {
        return (await this.#attempt(proxy?.fetch ?? fetch, call, request, timeoutMs, signal)) as T;
      } catch (thrown) {
        signal?.throwIfAborted();
        const e = thrown instanceof ServerError ? thrown : networkError(this.#base, thrown as Error);
        unknown ||= e.reason === "outcome_unknown";
        const transient = ["network", "unavailable", "rate_limited"].includes(e.code);
        if (!transient || (unknown && !repeatable) || attempt >= this.#retries || e.retryAfterMs > longestPauseMs) {
          throw Object.assign(e, { idempotencyKey }, transient && unknown && { reason: "outcome_unknown", retryable: repeatable });
        }
        await sleep(Math.max(e.retryAfterMs, Math.min(250 * 2 ** attempt * (1 + Math.random()), longestPauseMs)), signal);
      }
    }
  }

  async #attempt(fetch: typeof globalThis.fetch, { method, output }: Call, { target, headers, body }: Prepared, timeoutMs: number, signal?: AbortSignal): Promise<unknown> {
    signal?.throwIfAborted();
    const controller = new AbortController();
    const abort = (): void => controller.abort(new Error(`no answer within ${timeoutMs / 1000} s`));
    const timer = setTimeout(abort, timeoutMs);
    const stopListening = onAbort(signal, abort);
    try {
      headers = { ...headers, Authorization: `Bearer ${this.#key}` };
      const response = await fetch(`${this.#base}/v1/server${target}`, { method, headers, body, redirect: "manual", signal: controller.signal });
      if (!response.ok) throw await refusalOf(response);
      if (output === "file") return await response.blob();
      return response.status === 204 ? undefined : fromJson(await response.json(), output);
    } finally {
      clearTimeout(timer);
      stopListening();
    }
  }
}

function networkError(base: string, cause: Error): ServerError {
  if (cause instanceof SyntaxError) return new ServerError("protocol", `the answer of ${base} is not JSON; is it a Rookery server?`);
  const detail = (cause.cause as { code?: string } | undefined)?.code ?? cause.message;
  const unsent = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN"].includes(detail);
  return new ServerError("network", `cannot reach ${base}: ${detail}`, { cause, retryable: true, reason: unsent ? "" : "outcome_unknown" });
}

async function refusalOf(response: Response): Promise<ServerError> {
  const problem = (await response.json().catch(() => null)) as Problem | null;
  if (typeof problem?.code === "string" && typeof problem.retryable === "boolean") {
    return new ServerError(problem.code, problem.detail ?? problem.title, { ...problem, problem });
  }
  // The answer is a proxy's.
  const { status } = response;
  const message = `the server answered with HTTP status ${status}`;
  const retry = { retryable: true, retryAfterMs: Number(response.headers.get("Retry-After")) * 1000 || 0 };
  if (status >= 500) return new ServerError("unavailable", message, { ...retry, reason: "outcome_unknown" });
  if (status === 429) return new ServerError("rate_limited", message, retry);
  return new ServerError("protocol", status < 400 ? `${message}; the key follows no redirect, so give the final address` : message);
}
