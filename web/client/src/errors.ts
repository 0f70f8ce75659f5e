/** An error as plain data, which events carry. */
export interface Problem {
  /**
   * One of the server's codes (docs/reference/errors.md), or one of the client's: `network`,
   * `offline`, `closed`, `displaced`, `protocol`, `queue_full`, `store`, `handler`,
   * `encryption`, `bad_image`, `may_hold_location` and `media_damaged`.
   */
  code: string;
  /** Narrows the code. It may be empty. */
  reason: string;
  message: string;
  retryable: boolean;
  retryAfterMs: number;
  /** With `no_readable_device`: the safety number at that time, if there was one, for the send option of this name. */
  safetyNumber?: string;
}

/** What every call of the client rejects with, unless its `AbortSignal` ended it. */
export class RookeryError extends Error implements Problem {
  override readonly name = "RookeryError";
  readonly code: string;
  readonly reason: string;
  readonly retryable: boolean;
  readonly retryAfterMs: number;
  declare readonly safetyNumber?: string;

  constructor(code: string, message: string, more: Partial<Problem> & ErrorOptions = {}) {
    super(message, more);
    this.code = code;
    this.reason = more.reason ?? "";
    this.retryable = more.retryable ?? false;
    this.retryAfterMs = more.retryAfterMs ?? 0;
    if (more.safetyNumber) this.safetyNumber = more.safetyNumber;
  }
}

export const encryptedProblem = {
  code: "failed_precondition",
  reason: "encrypted",
  message: "this chat is end-to-end encrypted, and this device cannot encrypt",
} as const;

export function errorOf(problem: Problem): RookeryError {
  return new RookeryError(problem.code, problem.message, problem);
}

/** Converts anything that was thrown. The code applies to errors that have none. */
export function problemOf(thrown: unknown, code = "internal"): Problem {
  const e = thrown instanceof RookeryError ? thrown : new RookeryError(code, thrown instanceof Error ? thrown.message : String(thrown), { reason: storageReason(thrown) });
  const { reason, message, retryable, retryAfterMs, safetyNumber } = e;
  return { code: e.code, reason, message, retryable, retryAfterMs, ...(safetyNumber && { safetyNumber }) };
}

export function problem(code: string, message: string, more?: Partial<Problem>): Problem {
  return problemOf(new RookeryError(code, message, more));
}

export function invalid(message: string): RookeryError {
  return new RookeryError("invalid_argument", message);
}

/** The SDK keeps what it knows of a client in its modules, which a second copy of the package does not share. */
export function unknownClient(): RookeryError {
  return invalid("client: must be the result of await Client.open, from this copy of @rookery/client; if the app has two copies, keep one (npm dedupe)");
}

export function hasCode(thrown: unknown, ...codes: string[]): thrown is RookeryError {
  return thrown instanceof RookeryError && codes.includes(thrown.code);
}

/** Reports whether one user or group is out of service. That can last for hours, and must hold up no other. */
export function isQuarantined({ reason }: { reason: string }): boolean {
  return reason === "quarantined";
}

export function storageReason(thrown: unknown): string {
  return thrown instanceof Error && thrown.name === "QuotaExceededError" ? "storage_full" : "";
}
