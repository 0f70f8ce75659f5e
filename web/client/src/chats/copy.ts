/**
 * Copies plain data. React Native has no `structuredClone`, and a browser's refuses a Proxy, such as Vue's.
 * Bytes are shared, because no rule changes them.
 */
export function copyOf<T>(value: T): T {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field)])) as T;
}
