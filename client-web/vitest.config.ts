import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig, type ViteUserConfig } from "vitest/config";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
// The longer names first: the last one is their prefix.
const alias = {
  "@rookery/sdk/backend": here("sdk/src/backend/index.ts"),
  "@rookery/sdk/react": here("sdk/src/react/index.ts"),
  "@rookery/sdk/signin": here("sdk/src/signin/index.ts"),
  "@rookery/sdk/bot": here("sdk/src/bot.ts"),
  "@rookery/sdk/encryption": here("sdk/src/encryption/node.ts"),
  "@rookery/sdk/blocks": here("sdk/src/blocks/index.ts"),
  "@rookery/sdk/push": here("sdk/src/push/index.ts"),
  "@rookery/sdk/native": here("sdk/src/native/index.ts"),
  "@rookery/sdk/receipts": here("sdk/src/receipts/index.ts"),
  "@rookery/sdk/streamed": here("sdk/src/streamed/index.ts"),
  "@rookery/sdk": here("sdk/src/index.ts"),
};

/** Files that run alone, after the others. */
const ALONE: Record<string, string[]> = {
  // They depend on the timing of requests, scrolling or notifications.
  browser: ["attention", "idle", "list", "load-profile", "push"],
  // It compiles the SDK into `sdk/dist/`, as `install` does.
  integration: ["readmes"],
};

/** Chromium's engine without the browser's user interface, which saves CPU time. */
const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

function withServer(mode: string): ViteUserConfig {
  const isFirefox = process.env["BROWSER"] === "firefox";
  // Firefox takes about four times as long as Chromium to start.
  const patience = isFirefox ? 300_000 : 180_000;
  const env = {
    CHROMIUM_SHELL: process.env["CHROMIUM_SHELL"] ?? (!process.env["CHROMIUM"] && existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : ""),
  };
  const path = (name: string) => `test/${mode}/**/${name}.test.ts`;
  const project = (name: string, groupOrder: number, files: string, except: string[] = []) => ({
    resolve: { alias },
    test: {
      name,
      env,
      include: [path(files)],
      exclude: except.map(path),
      sequence: { groupOrder },
      testTimeout: patience,
      hookTimeout: patience,
    },
  });
  const alone = ALONE[mode] ?? [];
  return {
    test: {
      // Each file has its own server and browsers.
      maxWorkers: isFirefox ? 1 : Math.min(2, availableParallelism()),
      projects: [project(mode, 0, "*", alone), ...alone.map((name, at) => project(name, at + 1, name))],
    },
  };
}

/** `unit` tests need only Python, and all others a server: `services` also code generators, `browser` Chromium or Firefox, and `webkit` WebKitGTK. */
export default defineConfig(({ mode }) => {
  if (["integration", "services", "browser", "webkit"].includes(mode)) return withServer(mode);
  return {
    // For tests that render components to text.
    plugins: [svelte({ configFile: here("svelte.config.js") })],
    resolve: { alias },
    // For `npm run echo-bot`.
    server: { fs: { allow: [".", "../examples"] } },
    test: {
      include: ["sdk/test/**/*.test.ts", "app/test/**/*.test.ts"],
      // For failures only: a busy machine is slow.
      testTimeout: 30_000,
    },
  };
});
