import { fileURLToPath } from "node:url";
import lightDark from "@csstools/postcss-light-dark-function";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig } from "vite";
import { oldestBrowsers } from "./browsers.js";
import { emoji } from "./emoji.js";
import { worker } from "./worker.js";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

export default defineConfig({
  root: here("app"),
  // The server may be under a path.
  base: "./",
  plugins: [emoji(), worker(["rook.svg", "app.webmanifest"]), svelte({ configFile: here("svelte.config.js") }), oldestBrowsers()],
  // Safari has `light-dark()` only from 17.5 on.
  css: { postcss: { plugins: [lightDark({ preserve: false })] } },
  resolve: { alias: { "@rookery/sdk/encryption": here("sdk/src/encryption/index.ts"), "@rookery/sdk": here("sdk/src/index.ts") } },
  build: {
    outDir: here("dist"),
    emptyOutDir: true,
    // The server's policy allows files of its own and nothing inline.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
  server: {
    fs: { allow: [here("."), here("../examples")] },
    proxy: { "/v1": { target: "http://127.0.0.1:8080", ws: true }, "/.well-known": "http://127.0.0.1:8080" },
  },
});
