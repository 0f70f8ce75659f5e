import { fileURLToPath } from "node:url";
import type { Plugin } from "vite";

const fileName = "rookery-chat.js";

/** Builds the element's loader as a classic script. That loads without CORS, and so can report a missing origin. */
export function elementLoader(): Plugin {
  return {
    name: "element-loader",
    apply: "build",
    buildStart() {
      this.emitFile({ type: "chunk", id: fileURLToPath(new URL("src/element/loader.ts", import.meta.url)), fileName });
    },
    generateBundle(_, bundle) {
      const loader = bundle[fileName];
      if (loader?.type !== "chunk" || loader.imports.length + loader.exports.length > 0) this.error(`${fileName} must import and export nothing`);
      loader.code = `(()=>{"use strict";${loader.code}})();`;
    },
  };
}
