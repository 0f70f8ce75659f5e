// Helpers for work in the background.
import { hasCode } from "../errors.js";

/** Returns a function that runs `work`, never twice at once. Calls during a run cause one more run. */
export function coalesce(work: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    const start = () => {
      next = undefined;
      return work();
    };
    next ??= running = running.then(start, start);
    return next;
  };
}

/** Repeats a request for as long as the device's rate limit refuses it. */
export async function patiently<T>(request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!hasCode(error, "rate_limited")) throw error;
      await new Promise((resolve) => setTimeout(resolve, Math.max(error.retryAfterMs, 500)));
    }
  }
}

/** Returns a time between a half and one and a half of this one, so that devices which began together drift apart. */
export function roughly(ms: number): number {
  return ms * (0.5 + Math.random());
}

/** Reports whether a chat no longer exists for this user. */
export function isGone(error: unknown): boolean {
  return hasCode(error, "not_found", "permission_denied");
}

/** Reports whether repeating a request would not help. */
export function isFinal(error: unknown): boolean {
  return isGone(error) || hasCode(error, "failed_precondition", "invalid_argument");
}

export function ignoreFinal(error: unknown): undefined {
  if (!isFinal(error)) throw error;
}

/** Returns a lookup that makes one value for each model, at its first use. */
export function perModel<M extends object, T>(create: (model: M) => T): (model: M) => T {
  const values = new WeakMap<M, T>();
  return (model) => {
    const value = values.get(model) ?? create(model);
    values.set(model, value);
    return value;
  };
}

export class Listeners<T> {
  readonly #listeners = new Set<(value: T) => void>();

  /** The result removes the listener. */
  readonly add = (listener: (value: T) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  emit(value: T): void {
    for (const listener of [...this.#listeners]) listener(value);
  }
}
