import { readFileSync } from "node:fs";
import { basename } from "node:path";
import type { Plugin } from "vite";
import { extract, filesIn, firstFiles } from "./catalogues.ts";
import { shortKey, type Catalogue } from "./src/text/catalogue.ts";

/** Replaces the keys with hashes. The service worker shares no code with the app, so its keys stay. */
export function shorten(catalogue: Catalogue): Catalogue {
  const kept = extract(filesIn("../worker/src"));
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

const lazyImport = /(?<!typeof )\bimport\("\.[^"]+"\)/g;

/**
 * Reduces "LANGUAGE.json?first" to the texts of the first screens, which saves 12 kB of the first load.
 * A module may translate its constants, so each module that loads on demand waits for the whole catalogue.
 */
export function firstTexts(): Plugin {
  let first: Catalogue | undefined;
  return {
    name: "first-texts",
    apply: "build",
    enforce: "pre",
    load(id) {
      const [file = "", query] = id.split("?");
      if (!new URLSearchParams(query).has("first")) return undefined;
      const whole = JSON.parse(readFileSync(file, "utf8")) as Catalogue;
      const keys = Object.keys((first ??= extract(firstFiles())));
      const source = JSON.stringify(Object.fromEntries(keys.map((key) => [key, whole[key]])));
      return `export default import.meta.ROLLUP_FILE_URL_${this.emitFile({ type: "asset", name: `first-${basename(file)}`, source })}`;
    },
    transform(code, id) {
      if (!/\/app\/src\/(?!boot\.ts).*\.tsx?$/.test(id)) return undefined;
      const waiting = code.replace(lazyImport, "loadAllTexts().then(() => $&)");
      return waiting === code ? undefined : `import { loadAllTexts } from "/src/text/loaded";${waiting}`;
    },
  };
}
