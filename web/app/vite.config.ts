import { fileURLToPath } from "node:url";
import { defineConfig } from "vite";
import { firstTexts, smallCatalogues } from "./catalogue-plugin.ts";
import { elementLoader } from "./element-plugin.ts";
import { smallEmoji } from "./emoji-plugin.ts";
import { preloadMain } from "./preload-plugin.ts";
import { projectVersion } from "./version-plugin.ts";
import { serviceWorker } from "./worker-plugin.ts";

// `vite` and `vite preview` pass the API on to a running node.
const proxy = { "/v1": { target: process.env["ROOKERY_URL"] ?? "http://127.0.0.1:8080", ws: true } };
const source = (file: string) => fileURLToPath(new URL(`../client/src/${file}`, import.meta.url));

export default defineConfig({
  // A proxy may serve the app under any path.
  base: "./",
  plugins: [firstTexts(), smallCatalogues(), smallEmoji(), elementLoader(), preloadMain(), projectVersion(), serviceWorker()],
  resolve: { alias: { "@rookery/client/chats": source("chats/index.ts"), "@rookery/client": source("index.ts") } },
  build: {
    outDir: "../../transport/webapp/dist",
    emptyOutDir: true,
    // The licences of the bundled packages. deploy/licences adds them to a release.
    license: { fileName: "licences.txt" },
    // The content security policy allows no data: URLs.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
  server: { host: "127.0.0.1", proxy },
  preview: { host: "127.0.0.1", proxy },
});
