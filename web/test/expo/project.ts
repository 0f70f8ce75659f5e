// Installs a copy of examples/expo with the packed SDK, and builds it.

import { execFile } from "node:child_process";
import { cp, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const repository = fileURLToPath(new URL("../../..", import.meta.url));

/** The only Hermes on npm that runs programs, a renderer without a screen, and a SQLite that needs no C compiler. */
const tools = ["hermes-engine-cli@0.12.0", "react-test-renderer@19.2.3", "@types/react-test-renderer@19.3.1", "node-sqlite3-wasm@0.8.62"];

/** Runs a program without Expo's calls home. Metro's cache stays in the project. */
export async function run(project: string, command: string, args: string[], variables: Record<string, string> = {}): Promise<void> {
  const home = join(project, "node_modules/.cache");
  await mkdir(home, { recursive: true });
  const env = { ...process.env, CI: "1", EXPO_OFFLINE: "1", EXPO_NO_TELEMETRY: "1", TMPDIR: home, ...variables };
  await promisify(execFile)(command, args, { cwd: project, env }).catch(({ stdout, stderr }) => {
    throw new Error(`${command} ${args.join(" ")} failed:\n${stdout}\n${stderr}`);
  });
}

export async function install(folder: string): Promise<string> {
  await promisify(execFile)("deploy/release/npm", [folder, "0.0.0"], { cwd: repository });
  const [tarball] = await readdir(folder);

  const project = join(folder, "example");
  await cp(join(repository, "examples/expo"), project, { recursive: true, filter: (path) => basename(path) !== "node_modules" });
  await run(project, "npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", "--no-package-lock", join(folder, tarball), ...tools]);
  return project;
}

/** Builds the app for both systems, and returns the paths of the files. */
export async function exportApp(project: string): Promise<string[]> {
  await run(project, "npx", ["expo", "export", "--platform", "android", "--platform", "ios"]);
  return readdir(join(project, "dist"), { recursive: true });
}

/** Returns the bundle of engine/main.ts. It changes the project's configuration, so export the app first. */
export async function bundleForShell(project: string, url: string): Promise<string> {
  await cp(new URL("engine", import.meta.url), join(project, "engine"), { recursive: true });
  await cp(join(project, "engine/metro.config.cjs"), join(project, "metro.config.js"));
  // Expo's own profile for an older Hermes, which has no classes.
  const preset = 'require.resolve("babel-preset-expo", { paths: [require.resolve("expo")] })';
  await writeFile(join(project, "babel.config.js"), `module.exports = { presets: [[${preset}, { unstable_transformProfile: "hermes-v0" }]] };`);

  const flags = ["--platform", "android", "--dev", "false", "--minify", "false", "--reset-cache", "--entry-file", "engine/main.ts", "--bundle-output", "shell.js"];
  await run(project, "npx", ["expo", "export:embed", ...flags], { EXPO_PUBLIC_ROOKERY_URL: url });
  return readFile(join(project, "shell.js"), "utf8");
}
