/** The tests in `client-python/`, which start their own server. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { python } from "../python.js";
import { root } from "../readmes.js";
import { binary } from "../server.js";

test("the Python package passes its tests", async () => {
  const pytest = spawn(python(), ["-m", "pytest", "--quiet", "--exitfirst"], {
    cwd: join(root, "client-python"),
    env: { ...process.env, ROOKERY_BIN: binary },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [output, [code]] = await Promise.all([text(pytest.stdout), once(pytest, "close")]);
  expect(code, output).toBe(0);
}, 300_000);
