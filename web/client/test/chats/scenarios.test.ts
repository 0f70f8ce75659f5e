// All models of a chat must follow the same rules, wherever they keep their rows. ../browser.test.ts has IndexedDB.
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileStore } from "../../src/node.js";
import { memoryStore } from "../../src/store.js";
import { FakeClient } from "./fake-client.js";
import { runScenarios, type Setup } from "./scenario.js";
import { ownStore, tabsInMemory } from "./stores.js";

const folder = new URL("../../../../sdk/conformance/chats/", import.meta.url);
const root = mkdtempSync(join(tmpdir(), "rookery-scenarios-"));
after(() => rmSync(root, { recursive: true, force: true }));

const setups: Record<string, () => Setup> = {
  "a memory store": () => ({ newClient: () => new FakeClient(memoryStore()) }),
  "a store with tabs"() {
    const store = ownStore(memoryStore(), tabsInMemory());
    return { newClient: () => new FakeClient(store), lasts: true, shared: true };
  },
  "a file store"() {
    const directory = mkdtempSync(join(root, "store-"));
    async function newClient() {
      const store = fileStore(directory);
      const release = await store.claim?.();
      const client = new FakeClient(ownStore(store));
      client.on("state", () => client.state.status === "closed" && void release?.(Promise.resolve()));
      return client;
    }
    return { newClient, lasts: true };
  },
};

const files = readdirSync(folder).filter((name) => name.endsWith(".txt"));
assert.ok(files.length > 0);
for (const [name, newSetup] of Object.entries(setups)) {
  for (const file of files) {
    test(`${file}, with ${name}`, () => runScenarios(file, readFileSync(new URL(file, folder), "utf8"), newSetup));
  }
}
