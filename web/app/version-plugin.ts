import { readFileSync } from "node:fs";
import type { Plugin } from "vite";

/** Gives the bundled SDK the project's version, as deploy/release/npm does for the package. */
export function projectVersion(): Plugin {
  const version = readFileSync(new URL("../../internal/version/VERSION", import.meta.url), "utf8").trim();
  return {
    name: "project-version",
    transform: (code, id) => (id.endsWith("/client/src/version.ts") ? code.replace("0.0.0", version) : undefined),
  };
}
