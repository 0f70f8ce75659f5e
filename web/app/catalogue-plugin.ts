import type { Plugin } from "vite";
import { extract } from "./catalogues.ts";
import { shortKey, type Catalogue } from "./src/text/catalogue.ts";

/** Replaces the keys with hashes. The service worker shares no code with the app, so its keys stay. */
export function shorten(catalogue: Catalogue): Catalogue {
  const kept = extract(["../worker/src"]);
  const short: Catalogue = {};
  for (const [key, entry] of Object.entries(catalogue)) {
    const name = key in kept ? key : shortKey(key);
    if (name in short) throw new Error(`"${key}" has the hash of another text. Give it a context, as in "verb|Post".`);
    short[name] = entry;
  }
  return short;
}

/** Leaves the English texts out of the built catalogues, which saves 6 kB of the first load. */
export function smallCatalogues(): Plugin {
  return {
    name: "small-catalogues",
    generateBundle(_, bundle) {
      for (const file of Object.values(bundle)) {
        if (file.type !== "asset" || !file.fileName.endsWith(".json")) continue;
        file.source = JSON.stringify(shorten(JSON.parse(Buffer.from(file.source).toString()) as Catalogue));
      }
    },
  };
}
