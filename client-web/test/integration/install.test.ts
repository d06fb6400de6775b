/** The SDK in a new project, as npm installs it from an archive, from a folder and from a git URL. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { gzipSync } from "node:zlib";
import { transform } from "esbuild";
import { build, type Rolldown } from "vite";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createRepository } from "../shop/installs.js";

/** Most bytes that the SDK adds to a page, minified and compressed. */
const BUDGET_BYTES = 48_000;

const root = fileURLToPath(new URL("../../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "rookery-install-"));
const [repository, project] = [join(folder, "repository"), join(folder, "project")];
const ways = ["packed", "linked", "cloned"];

async function run(where: string, command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, npm_config_prefer_offline: "true", npm_config_audit: "false", npm_config_fund: "false" };
  return (await promisify(execFile)(command, args, { cwd: where, env })).stdout;
}

beforeAll(async () => {
  await createRepository(repository);

  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }');
  const sdk = join(root, "client-web/sdk");
  const [{ filename }] = JSON.parse(await run(sdk, "npm", "pack", "--json", "--silent", "--pack-destination", folder)) as [
    { filename: string },
  ];
  await run(project, "npm", "install", `packed@file:${join(folder, filename)}`, `linked@file:${sdk}`, `cloned@git+file://${repository}`);
}, 300_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("Node runs it", async () => {
  const script = ways.map(
    (way) => `import * as ${way} from "${way}"; console.log(new ${way}.Rookery({ server: "http://localhost" }).connection.state);`,
  );
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("offline\n".repeat(ways.length));
});

test("Node finds the entry for bots", async () => {
  const script = ways.map((way) => `import * as ${way} from "${way}/bot"; console.log(typeof ${way}.answerMessages);`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("function\n".repeat(ways.length));
});

test("Node finds the entry for other ways to sign in", async () => {
  const script = ways.map((way) => `import * as ${way} from "${way}/signin"; console.log(typeof ${way}.SignInFlows);`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("function\n".repeat(ways.length));
});

test("Node finds the entry for streamed messages", async () => {
  const script = ways.map((way) => `import * as ${way} from "${way}/streamed"; console.log(typeof ${way}.streamsOf);`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("function\n".repeat(ways.length));
});

test("the entry for backends signs tokens, in Node and where there is nothing of Node", async () => {
  const sign = `console.log((await new Backend("localhost", "rkk_shop_${"k".repeat(48)}").token(42)).split(".").length);`;
  const script = ways.map((way) => `{ const { Backend } = await import("${way}/backend"); ${sign} }`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("3\n".repeat(ways.length));

  writeFileSync(join(project, "edge.js"), 'export * from "packed/backend";');
  const [library] = (await build({
    root: project,
    configFile: false,
    logLevel: "error",
    build: { write: false, lib: { entry: "edge.js", formats: ["iife"], name: "sdk" } },
  })) as Rolldown.RolldownOutput[];
  const printed: unknown[] = [];
  const edge = { crypto, TextEncoder, URL, btoa, console: { log: (line: unknown) => printed.push(line) } };
  await runInNewContext(`${library!.output[0].code}; const { Backend } = sdk; (async () => { ${sign} })()`, edge);
  expect(printed).toEqual([3]);
});

test("React is not installed with the SDK, and a project's own React and types work with the hooks and the backend", async () => {
  expect(existsSync(join(project, "node_modules/react"))).toBe(false);
  for (const name of ["react", "@types/react"]) {
    mkdirSync(dirname(join(project, "node_modules", name)), { recursive: true });
    symlinkSync(join(root, "client-web/node_modules", name), join(project, "node_modules", name));
  }
  const script = ways.map((way) => `import * as ${way} from "${way}/react"; console.log(typeof ${way}.useMessages);`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("function\n".repeat(ways.length));
  cpSync(new URL("owntypes.tsx.txt", import.meta.url), join(project, "owntypes.tsx"));
  const options = ["--noEmit", "--strict", "--module", "nodenext", "--target", "es2022", "--jsx", "react-jsx", "--skipDefaultLibCheck"];
  const errors = await run(project, join(root, "client-web/node_modules/.bin/tsc"), ...options, "owntypes.tsx").catch(
    ({ stdout }: { stdout: string }) => stdout,
  );
  expect(errors).toBe("");
});

test("Node finds the entry for encrypted rooms, and the archive has its library", async () => {
  const script = ways.map((way) => `import * as ${way} from "${way}/encryption"; console.log(typeof ${way}.attach);`);
  expect(await run(project, "node", "--input-type=module", "--eval", script.join("\n"))).toBe("function\n".repeat(ways.length));
  expect(WebAssembly.validate(new Uint8Array(readFileSync(join(project, "node_modules/packed/encryption.wasm"))))).toBe(true);
});

test.each(ways)("Vite bundles it within its size budget (%s)", async (way) => {
  writeFileSync(join(project, `${way}.js`), `export * from "${way}";`);
  const target = "es2022";
  const [library] = (await build({
    root: project,
    configFile: false,
    logLevel: "error",
    build: { target, write: false, lib: { entry: `${way}.js`, formats: ["es"] } },
  })) as Rolldown.RolldownOutput[];
  // With the code that is loaded on demand. Vite leaves libraries readable; in a page they are minified.
  const minified = library!.output.map((file) => transform((file as Rolldown.OutputChunk).code, { target, minify: true, charset: "utf8" }));
  const code = (await Promise.all(minified)).map((chunk) => chunk.code).join("");
  expect(code).toContain("/v1/socket");
  expect(gzipSync(code).length).toBeLessThan(BUDGET_BYTES);
});

test("the packages have types, source maps with their sources, a licence and a manual", () => {
  const inner = { packed: "", cloned: "client-web/sdk/" };
  for (const [way, path] of Object.entries(inner)) {
    const read = (name: string) => readFileSync(join(project, "node_modules", way, name), "utf8");
    const map = JSON.parse(read(`${path}dist/rookery.js.map`)) as { sources: string[] };
    expect(read(`${path}dist/${map.sources[0]}`)).toContain("export class Rookery");
    expect(read(`${path}dist/index.d.ts`)).toContain("Rookery");
    expect(read("LICENSE")).toBe(readFileSync(join(root, "LICENSE"), "utf8"));
    expect(read(`${path}README.md`)).toContain("npm install");
  }
});
