import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
// The longer names first: the last one is their prefix.
const alias = {
  "@rookery/sdk/backend": here("sdk/src/backend/node.ts"), "@rookery/sdk/react": here("sdk/src/react/index.ts"), "@rookery/sdk/signin": here("sdk/src/signin/index.ts"),
  "@rookery/sdk/bot": here("sdk/src/bot.ts"), "@rookery/sdk/encryption": here("sdk/src/encryption/node.ts"), "@rookery/sdk": here("sdk/src/node.ts"),
};

/** Four kinds of tests: `unit` needs only Python, `integration` a server, `services` also code generators, `browser` a server and Chromium or Firefox. */
export default defineConfig(({ mode }) => {
  if (["integration", "services", "browser"].includes(mode)) {
    // Firefox takes about four times as long as Chromium to start.
    const patience = process.env["BROWSER"] === "firefox" ? 300_000 : 120_000;
    return {
      resolve: { alias },
      test: {
        include: [`test/${mode}/**/*.test.ts`],
        testTimeout: patience,
        hookTimeout: patience,
        fileParallelism: false,
        pool: "forks" as const,
        setupFiles: ["test/node.ts"],
      },
    };
  }
  return {
    resolve: { alias },
    // For `npm run echo-bot`.
    server: { fs: { allow: [".", "../examples"] } },
    test: {
      include: ["sdk/test/**/*.test.ts", "app/test/**/*.test.ts"],
      // For failures only: a busy machine is slow.
      testTimeout: 30_000,
      setupFiles: ["test/node.ts"],
    },
  };
});
