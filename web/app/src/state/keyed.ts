import { signal, type Signal } from "@preact/signals";

/** Returns a lookup that makes one signal for each key, so that a change renders only its readers. */
export function keyedSignals<T>(initial: (key: string) => T): (key: string) => Signal<T> {
  const signals = new Map<string, Signal<T>>();
  return (key) => {
    const found = signals.get(key) ?? signal(initial(key));
    signals.set(key, found);
    return found;
  };
}

export { coalesce } from "../../../client/src/internal";
