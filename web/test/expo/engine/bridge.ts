// The engine's side of the pipe to phone.ts. Hermes's shell has no input or output but lines of text.

declare const print: (line: string) => void;

type Listener = (...args: never[]) => unknown;

const listeners = new Map<string, Listener>();
let lastId = 0;

/** Calls a function of the host, and does not wait. */
export function post(name: string, ...args: unknown[]): void {
  print(`@host ${JSON.stringify([name, args])}`);
}

export function listen(name: string, listener: Listener): void {
  listeners.set(name, listener);
}

/** Returns a new name under which the host can call the listener. */
export function callback(listener: Listener): string {
  listen(String(++lastId), listener);
  return String(lastId);
}

export function forget(name: string): void {
  listeners.delete(name);
}

/** Calls a function of the host, and resolves to its result. */
export function call<T>(name: string, ...args: unknown[]): Promise<T> {
  return new Promise((resolve, reject) => {
    const id = callback((error: string | null, result: T) => (error ? reject(new Error(error)) : resolve(result)));
    post("call", id, name, args);
  });
}

Object.assign(globalThis, { fromHost: (name: string, args: never[]) => void listeners.get(name)?.(...args) });
