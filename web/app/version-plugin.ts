import { readFileSync } from "node:fs";
import type { Plugin } from "vite";

/**
 * A build plugin that writes the project's version into the bundled SDK. deploy/release/npm does the same for the npm
 * package.
 */
export function projectVersion(): Plugin {
  const version = readFileSync(new URL("../../internal/version/VERSION", import.meta.url), "utf8").trim();
  return {
    name: "project-version",
    transform: (code, id) => (id.endsWith("/client/src/version.ts") ? code.replace("0.0.0", version) : undefined),
  };
}
