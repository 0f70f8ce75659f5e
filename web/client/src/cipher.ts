import { onAbort } from "./abort.js";
import { errorOf, hasCode, isQuarantined, problem, problemOf, RookeryError, type Problem } from "./errors.js";
import type { Login } from "./login.js";
import { loadMachine, type Machine, type Op, type Plaintext, type Request, type Response, type RestCall, type Result, type VaultCall } from "./machine.js";
import { newOwnRecord } from "./outbox-record.js";
import { runVaultCall } from "./recovery.js";
import { keys, type Changes } from "./store.js";
import { backoff, sleep, Timer } from "./timer.js";

/** How long a check waits for another, which may hang on a dead connection. */
const turnWait = 5000;

/** What the cipher needs of the engine. */
export interface CipherHost {
  write(changes: Changes, durable: boolean): Promise<boolean>;
  /** Adds a stored record to the outbox. */
  queue(key: string, value: string): void;
  /** `ready` or `checking` may have changed. */
  changed(by: Op): void;
  serverAhead(): number | undefined;
  warn(error: Problem): void;
  fail(error: Problem): void;
}

/** The prefixes of a device's records. They name the device, so that no other ever uses its keys. */
export function cipherKeys({ user, device }: Login): { machine: string; outbox: string } {
  const prefix = `${keys.cipher}${user}/${device}/`;
  return { machine: `${prefix}m/`, outbox: `${prefix}out/` };
}

/** Runs the device's machine, and carries out its effects as client/internal/e2ee/doc.go demands. */
export class Cipher {
  /** False if `peek` would return nothing. */
  ready = true;
  /** True while a message waits only for the key directory's answer. */
  checking = false;
  readonly #host: CipherHost;
  readonly #login: Login;
  readonly #keys: ReturnType<typeof cipherKeys>;
  readonly #stopping = new AbortController();
  readonly #wakeTimer = new Timer();
  #machine: Machine | undefined;
  /** A step starts once the one before it is durable. */
  #steps: Promise<unknown>;
  #lastPosition = 0;
  /** The requests that wait for the next answer of the server. */
  readonly #waiting = new Set<() => void>();
  /** Ends the pauses between attempts. */
  #pauses = new AbortController();
  /** Aborts when the latest check has ended. */
  #lastCheck: AbortSignal | undefined;

  /** Starts to load the module. `records` may have the store's other records too. */
  constructor(host: CipherHost, login: Login, records: [string, string][]) {
    this.#host = host;
    this.#login = login;
    const { machine } = (this.#keys = cipherKeys(login));
    this.#steps = this.#load();
    const own = records.filter(([key]) => key.startsWith(machine)).map(([key, value]): [string, string] => [key.slice(machine.length), value]);
    this.tell({ op: "open", self: { user: login.user, device: login.device }, records: own });
  }

  get loaded(): boolean {
    return this.#machine !== undefined;
  }

  get stopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /**
   * Runs a request, and again after each answer or timer while the machine says to wait. What it
   * changed is durable when it resolves, and `changes` are part of that write.
   */
  async run<O extends Op>(request: Request<O>, { changes, signal }: { changes?: (result: Result<O>) => Changes; signal?: AbortSignal } = {}): Promise<Result<O>> {
    for (;;) {
      let answered: Promise<void> | undefined;
      const { refusal, result } = await this.#inTurn(async () => {
        signal?.throwIfAborted();
        const response = await this.#step(request, changes);
        if (response.wait) answered = this.#nextAnswer(signal);
        return response;
      });
      if (refusal && isQuarantined(refusal)) throw new RookeryError("unavailable", refusal.message, { reason: refusal.reason, retryable: true });
      if (refusal?.code) throw new RookeryError(refusal.code, refusal.message, { reason: refusal.reason === "encryption_failed" ? "" : refusal.reason });
      if (refusal) throw new RookeryError("failed_precondition", refusal.message, refusal);
      if (!answered) return result as Result<O>;
      await answered;
    }
  }

  /** Runs a request that has no result. Only a failure of the whole client can prevent it. */
  tell<O extends Op>(request: Request<O>): void {
    this.run(request).catch(() => undefined);
  }

  /** Repeats the failed requests now. */
  online(): void {
    this.#pauses.abort();
    this.#pauses = new AbortController();
  }

  /** Rejects all requests. A write that has not begun will not happen, and nothing that depends on it has left the device. */
  stop(): void {
    if (this.stopped) return;
    this.#stopping.abort(errorOf(problem("closed", "the client is closed")));
    this.#pauses.abort();
    this.#wakeTimer.clear();
    this.#waiting.forEach((resume) => resume());
    this.#machine?.close();
  }

  async #load(): Promise<void> {
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted && !this.#machine; failures++) {
      try {
        this.#machine = await loadMachine();
      } catch (e) {
        this.#host.warn(problem("encryption", `cannot load the encryption module: ${problemOf(e).message}`, { retryable: true }));
        await sleep(backoff(failures), this.#pauses.signal);
      }
    }
    if (signal.aborted) this.#machine?.close();
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#steps.then(step);
    this.#steps = result.catch(() => undefined);
    return result;
  }

  #nextAnswer(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const resume = (): void => {
        this.#waiting.delete(resume);
        stopListening();
        resolve();
      };
      this.#waiting.add(resume);
      const stopListening = onAbort(signal, resume);
    });
  }

  async #step<O extends Op>(request: Request<O>, more?: (result: Result<O>) => Changes): Promise<Response> {
    const { signal } = this.#stopping;
    signal.throwIfAborted();
    const response = (await this.#machine?.run({ ...request, serverAhead: this.#host.serverAhead() }).catch((e: unknown): Response => ({ error: problemOf(e).message }))) ?? {};
    if (response.error !== undefined && !signal.aborted) {
      this.#host.fail(problem("encryption", `encryption has failed: ${response.error}`));
      this.stop();
    }
    signal.throwIfAborted();

    const sends = (response.sends ?? []).map((send) => this.#outboxRecord(send));
    const changes: Changes = { ...more?.(response.result as Result<O>), ...Object.fromEntries(sends) };
    for (const [key, value] of Object.entries(response.writes ?? {})) changes[this.#keys.machine + key] = value ?? undefined;
    if (Object.keys(changes).length > 0 && !(await this.#host.write(changes, true))) this.stop();
    signal.throwIfAborted();

    for (const [key, value] of sends) this.#host.queue(key, value);
    for (const call of response.calls ?? []) void this.#call(call);
    for (const call of response.vaultCalls ?? []) void this.#vaultCall(call);
    if (response.wake) this.#wakeTimer.set(response.wake - Date.now(), () => this.tell({ op: "flush" }));
    if (request.op === "answer" || response.resume) this.#waiting.forEach((resume) => resume());
    this.ready = response.ready ?? false;
    this.checking = response.checking ?? false;
    this.#host.changed(request.op);
    return response;
  }

  /** The position sorts among those of the application's messages. */
  #outboxRecord({ id, to }: Plaintext): [string, string] {
    this.#lastPosition = Math.max(this.#lastPosition + 1, Date.now() * 1000);
    return [`${this.#keys.outbox}${String(this.#lastPosition).padStart(16, "0")}.${id}`, JSON.stringify(newOwnRecord(id, to.group ?? to.user ?? ""))];
  }

  /**
   * Each connection is followed by checks of the user's own devices, the prekeys and the vault. They take turns, so that
   * they share one HTTP connection: a server spends more on a TLS handshake than on all of them.
   */
  async #schedule<T>(call: RestCall | VaultCall, request: () => Promise<T>): Promise<T> {
    if (!("path" in call && this.#isCheck(call))) return request();
    const [previous, own] = [this.#lastCheck, new AbortController()];
    this.#lastCheck = own.signal;
    if (previous && !previous.aborted) await sleep(turnWait, previous);
    return request().finally(() => own.abort());
  }

  #isCheck({ method, path, body = "" }: RestCall): boolean {
    if (path === "/v1/identities") return body.includes(JSON.stringify(this.#login.user));
    return method === "GET" && (path === "/v1/prekeys" || path === "/v1/vault");
  }

  async #vaultCall(call: VaultCall): Promise<void> {
    const answer = await this.#schedule(call, () => runVaultCall(this.#login, call, this.#stopping.signal));
    this.tell({ op: "vaultAnswer", call: call.id, answer });
  }

  /** Repeats a request until its answer is final, and passes that to the machine. */
  async #call(call: RestCall): Promise<void> {
    const { id, method, path, body } = call;
    const { signal } = this.#stopping;
    const headers = body ? { "Content-Type": "application/json" } : undefined;
    for (let failures = 0; !signal.aborted; failures++) {
      const pause = this.#pauses.signal;
      try {
        const answer = await this.#schedule(call, () => this.#login.send({ method, path, headers, body, signal, repeatable: true, read: (response) => response.text() }));
        if (answer) JSON.parse(answer); // a captive portal's page is no answer
        return this.tell({ op: "answer", call: id, status: 200, body: answer });
      } catch (e) {
        const { code, reason, retryable, retryAfterMs, message } = problemOf(e);
        // Waiting for the next day's lookups would hold back the messages to all users in the call.
        const overLimit = path === "/v1/identities" && e instanceof RookeryError && e.reason === "too_many_lookups";
        const final = e instanceof RookeryError && (!retryable || overLimit) && !hasCode(e, "unavailable", "unauthenticated", "internal", "protocol", "store");
        if (final || isQuarantined({ reason })) {
          return this.tell({ op: "answer", call: id, status: 400, body: JSON.stringify({ code, reason, detail: message }) });
        }
        await sleep(Math.max(retryAfterMs, backoff(failures)), pause);
      }
    }
  }
}
