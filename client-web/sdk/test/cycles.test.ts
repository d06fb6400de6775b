import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";

const sources = new URL("../src/", import.meta.url);

/** The files that each source file imports or re-exports, including type-only and dynamic imports. */
function importGraph(): Map<string, string[]> {
  const files = readdirSync(sources, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  return new Map(
    files
      .map((name) => name.replaceAll("\\", "/"))
      .map((file) => {
        const imported = ts.preProcessFile(readFileSync(new URL(file, sources), "utf8")).importedFiles.map(({ fileName }) => fileName);
        return [
          file,
          imported.filter((path) => path.startsWith(".")).map((path) => posix.join(posix.dirname(file), path.replace(/\.js$/, ".ts"))),
        ];
      }),
  );
}

function cyclesIn(graph: Map<string, string[]>): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: string[]) => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(" → "));
    if (visited.has(file)) return;
    visited.add(file);
    for (const next of graph.get(file) ?? []) visit(next, [...path, file]);
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

test("the SDK's files have no import cycles", () => {
  expect(cyclesIn(importGraph())).toEqual([]);
});

test("a cycle through a type-only import is found", () => {
  const graph = importGraph().set("protocol/wire.ts", ["protocol/threads.ts"]);
  expect(cyclesIn(graph).join()).toContain("protocol/threads.ts → protocol/wire.ts");
});
