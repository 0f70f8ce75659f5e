// Node warns of a leak when a signal has more than ten listeners, and any number of calls may wait on one signal.
// So those calls share a listener.

const waiting = new WeakMap<AbortSignal, { callbacks: Set<() => void>; listener: () => void }>();

/** Runs the callback when the signal aborts, unless the returned function has been called. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (!signal) return () => undefined;
  const callbacks = waiting.get(signal)?.callbacks ?? new Set();
  const listener = waiting.get(signal)?.listener ?? (() => callbacks.forEach((run) => run()));
  waiting.set(signal, { callbacks, listener });

  if (callbacks.size === 0) signal.addEventListener("abort", listener);
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) signal.removeEventListener("abort", listener); // Node keeps some signals alive while they have a listener
  };
}
