import { defineConfig } from "vite";

export default defineConfig({
  // Relative URLs let a proxy serve the page below a path.
  base: "./",
  build: { outDir: "../../transport/admin/dist", emptyOutDir: true, assetsInlineLimit: 0, modulePreload: false },
  server: { host: "127.0.0.1", proxy: { "/v1": process.env["ROOKERY_ADMIN_URL"] ?? "http://127.0.0.1:9090" } },
});
