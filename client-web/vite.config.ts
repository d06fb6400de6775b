import { fileURLToPath } from "node:url";
import lightDark from "@csstools/postcss-light-dark-function";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig, type UserConfig } from "vite";
import { oldestBrowsers } from "./browsers.js";
import { APPLICATION_ONLY, element, inShadowRoot } from "./embed.js";
import { emoji } from "./emoji.js";
import { worker } from "./worker.js";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

const alias = {
  "@rookery/sdk/encryption": here("sdk/src/encryption/index.ts"),
  "@rookery/sdk/signin": here("sdk/src/signin/index.ts"),
  "@rookery/sdk/blocks": here("sdk/src/blocks/index.ts"),
  "@rookery/sdk/receipts": here("sdk/src/receipts/index.ts"),
  "@rookery/sdk/streamed": here("sdk/src/streamed/index.ts"),
  "@rookery/sdk": here("sdk/src/index.ts"),
};

const application = (): UserConfig => ({
  root: here("app"),
  // The server may be under a path.
  base: "./",
  plugins: [emoji(), worker(["rook.svg", "app.webmanifest"]), svelte({ configFile: here("svelte.config.js") }), oldestBrowsers()],
  // Safari has `light-dark()` only from 17.5 on.
  css: { postcss: { plugins: [lightDark({ preserve: false })] } },
  resolve: { alias },
  build: {
    outDir: here("dist"),
    emptyOutDir: true,
    // The server's policy allows files of its own and nothing inline.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // One script for the first page needs fewer requests, and compresses better.
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: "index", tags: ["$initial"] }] } } },
  },
  server: {
    fs: { allow: [here("."), here("../examples")] },
    proxy: { "/v1": { target: "http://127.0.0.1:8080", ws: true }, "/.well-known": "http://127.0.0.1:8080" },
  },
});

const embed = (): UserConfig => ({
  root: here("app"),
  publicDir: false,
  // Without `innerHTML`, which a page's policy may forbid.
  plugins: [
    emoji(),
    svelte({ configFile: here("svelte.config.js"), compilerOptions: { fragments: "tree", discloseVersion: false } }),
    element(),
    oldestBrowsers(),
  ],
  css: { postcss: { plugins: [lightDark({ preserve: false }), inShadowRoot] } },
  resolve: { alias },
  build: {
    outDir: here("dist/embed"),
    emptyOutDir: true,
    reportCompressedSize: false,
    // The element never loads the shell, which would only take time to compile.
    rolldownOptions: { external: [/Shell\.svelte$/, APPLICATION_ONLY] },
    lib: { entry: { chat: here("app/src/embed/element.ts"), client: here("app/src/embed/client.ts") }, formats: ["es"] },
  },
});

export default defineConfig(({ mode }) => (mode === "embed" ? embed() : application()));
