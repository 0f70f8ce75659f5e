// The scenarios on IndexedDB, for the page of ../browser.test.ts.
import { IndexedDBStorage } from "../../src/chats/storage/indexeddb.js";
import { newId } from "../../src/ids.js";
import { indexedDBStore, memoryStore } from "../../src/index.js";
import { FakeClient, track } from "./fake-client.js";
import { runScenarios, type Setup } from "./scenario.js";

const setups: Record<string, () => Setup> = {
  indexedDBStore() {
    const database = newId();
    return {
      newClient: () => new FakeClient(indexedDBStore(database)),
      options: { database },
      lasts: true,
      shared: true,
    };
  },
  // Each run is a new device.
  memoryStore() {
    let device = 0;
    const newClient = () => Object.assign(new FakeClient(memoryStore()), { device: ++device });
    return { newClient, options: { database: newId() }, lasts: true };
  },
};

export async function runInIndexedDB(files: [name: string, source: string][]): Promise<void> {
  const methods = IndexedDBStorage.prototype as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
  for (const name of ["read", "write", "lock"]) {
    const method = methods[name];
    methods[name] = function (...args) {
      return track(method.apply(this, args));
    };
  }
  for (const [store, newSetup] of Object.entries(setups)) {
    for (const [name, source] of files) await runScenarios(`${store}: ${name}`, source, newSetup);
  }
}
