/** The oldest browsers that the application and the SDK work in, and a check for the bundler that no code needs a newer one. */
import { createRequire } from "node:module";
import type { CompatData, Identifier } from "@mdn/browser-compat-data";
import type { Plugin } from "vite";

/** The README names the same. */
export const OLDEST = { chrome: 111, firefox: 125, safari: 16.4 } as const;

/** A node of a syntax tree, with the fields of a member expression. */
interface Syntax {
  type: string;
  name?: string;
  object?: Syntax;
  property?: Syntax;
  callee?: Syntax;
  key?: Syntax;
  id?: Syntax;
  optional?: boolean;
  regex?: { flags: string };
}

function isInOldest({ __compat }: Identifier): boolean {
  return Object.entries(OLDEST).every(([browser, oldest]) =>
    [__compat?.support[browser as keyof typeof OLDEST] ?? []]
      .flat()
      .some(({ version_added, prefix, flags }) => !prefix && !flags && parseFloat(String(version_added).replace("≤", "")) <= oldest),
  );
}

/** Names that one of the oldest browsers lacks: `Owner`, `Owner.member`, and `.member` if no owner has it in all of them. */
function missingNames(): Set<string> {
  const { api, javascript } = createRequire(import.meta.url)("@mdn/browser-compat-data") as CompatData;
  const [missing, present] = [new Set<string>(), new Set<string>()];
  for (const [owner, members] of [...Object.entries(api), ...Object.entries(javascript["builtins"]!)] as [string, Identifier][]) {
    const isOwnerPresent = isInOldest(members);
    (isOwnerPresent ? present : missing).add(owner);
    for (const [key, member] of isOwnerPresent ? Object.entries(members) : []) {
      const name = key.replace(/_static$/, "");
      for (const use of [`${owner}.${name}`, `.${name}`]) (isInOldest(member as Identifier) ? present : missing).add(use);
    }
  }
  // Svelte calls a method of this name, whose unused class the bundler removes. In browsers, it is an attribute of checkboxes.
  present.add(".switch");
  return new Set([...missing].filter((name) => !present.has(name)));
}

function* nodesOf(value: unknown): Generator<Syntax> {
  if (typeof value !== "object" || value === null) return;
  if ("type" in value) yield value as Syntax;
  for (const child of Object.values(value)) yield* nodesOf(child);
}

/** The calls in a syntax tree that fail in one of the oldest browsers. An optional call, such as `element.showPopover?.()`, is fine. */
export function tooNew(tree: unknown): string[] {
  const [nodes, missing] = [[...nodesOf(tree)], missingNames()];
  // Without types, the code's own names can't be told from a browser's. Minified names have up to two letters.
  const own = new Set(nodes.map(({ key, id }) => (key ?? id)?.name));
  const isForeign = (name = "") => name.length > 2 && !own.has(name);
  const used = nodes.flatMap(({ callee, optional, regex }) => {
    if (regex?.flags.includes("v")) return ["RegExp.unicodeSets"];
    if (!callee || optional) return [];
    const { name, object, property } = callee;
    return [isForeign(name) ? name! : "", `${object?.name}.${property?.name}`, isForeign(property?.name) ? `.${property!.name}` : ""];
  });
  return [...new Set(used)].filter((name) => missing.has(name));
}

/** Fails a build that calls what one of the oldest browsers lacks. */
export function oldestBrowsers(): Plugin {
  const trees: unknown[] = [];
  return {
    name: "oldest-browsers",
    apply: "build",
    config: () => ({ build: { target: Object.entries(OLDEST).map(([browser, version]) => `${browser}${version}`) } }),
    renderChunk(code) {
      trees.push(this.parse(code));
    },
    generateBundle() {
      const names = tooNew(trees.splice(0));
      if (names.length) this.error(`too new for the browsers in browsers.ts: ${names.join(", ")}`);
    },
  };
}
