// Stores for the tests of the model.
import { memoryStore, type Changes, type Store, type Tabs } from "../../src/store.js";
import { track } from "./fake-client.js";

/** A store such as a program may write. It lasts, as far as the model can know, and notes what it is asked. */
export function ownStore(records: Store = memoryStore(), tabs?: Tabs) {
  const listed: string[] = [];
  const written: Changes[] = [];
  const store: Store = {
    tabs,
    async list(prefix) {
      const found = await track(records.list(prefix));
      listed.push(...found.map(([key]) => key));
      return found;
    },
    write(changes, durable) {
      written.push(changes);
      return track(records.write(changes, durable));
    },
  };
  return Object.assign(store, { listed, written });
}

export function tabsInMemory(): Tabs {
  const released = new Map<string, Promise<void>>();
  const listeners = new Set<(message: unknown) => void>();
  return {
    lock: (name) =>
      new Promise((granted) => {
        const hold = () => new Promise<void>((release) => granted(release));
        released.set(name, (released.get(name) ?? Promise.resolve()).then(hold));
      }),
    join(listener) {
      listeners.add(listener);
      return {
        post: (message) => listeners.forEach((other) => other !== listener && other(message)),
        leave: () => listeners.delete(listener),
      };
    },
  };
}
