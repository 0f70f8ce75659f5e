import { onAbort } from "./abort.js";

/** Runs at most one pending callback. */
export class Timer {
  #handle: ReturnType<typeof setTimeout> | undefined;

  get pending(): boolean {
    return this.#handle !== undefined;
  }

  /** Replaces the pending callback. */
  set(ms: number, run: () => void): void {
    this.clear();
    this.#handle = setTimeout(() => {
      this.#handle = undefined;
      run();
    }, Math.min(ms, 2 ** 31 - 1)); // a longer timeout would fire at once
  }

  clear(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
  }
}

/** The wait after this many earlier failures: 0.5 s, doubling to 30 s, times 0.5 to 1. */
export function backoff(failures: number): number {
  return Math.min(30_000, 500 * 2 ** failures) * (0.5 + Math.random() / 2);
}

/** A short random wait, for an attempt whose cause may have reached many clients at once. */
export function jitter(): number {
  return Math.random() * 500;
}

/** Resolves after the time, or as soon as the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(handle);
      stopListening();
      resolve();
    };
    const handle = setTimeout(end, signal?.aborted ? 0 : ms);
    const stopListening = onAbort(signal, end);
  });
}

/** Lets Node end before the timer fires. */
export function unref(timer: unknown): void {
  (timer as { unref?: () => void }).unref?.();
}
