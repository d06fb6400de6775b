/** Colours for code. The grammars are loaded with the first code that needs them. */
import type { LanguageFn } from "highlight.js";

/** Code in pieces: `kind` says what a piece is, such as `keyword`. */
export interface Piece {
  kind: string;
  text: string;
}

type Loader = () => Promise<{ default: LanguageFn }>;

const GRAMMARS: Record<string, Loader> = {
  bash: () => import("highlight.js/lib/languages/bash"),
  c: () => import("highlight.js/lib/languages/c"),
  cpp: () => import("highlight.js/lib/languages/cpp"),
  csharp: () => import("highlight.js/lib/languages/csharp"),
  css: () => import("highlight.js/lib/languages/css"),
  diff: () => import("highlight.js/lib/languages/diff"),
  go: () => import("highlight.js/lib/languages/go"),
  ini: () => import("highlight.js/lib/languages/ini"),
  java: () => import("highlight.js/lib/languages/java"),
  javascript: () => import("highlight.js/lib/languages/javascript"),
  json: () => import("highlight.js/lib/languages/json"),
  kotlin: () => import("highlight.js/lib/languages/kotlin"),
  markdown: () => import("highlight.js/lib/languages/markdown"),
  php: () => import("highlight.js/lib/languages/php"),
  python: () => import("highlight.js/lib/languages/python"),
  ruby: () => import("highlight.js/lib/languages/ruby"),
  rust: () => import("highlight.js/lib/languages/rust"),
  sql: () => import("highlight.js/lib/languages/sql"),
  swift: () => import("highlight.js/lib/languages/swift"),
  typescript: () => import("highlight.js/lib/languages/typescript"),
  xml: () => import("highlight.js/lib/languages/xml"),
  yaml: () => import("highlight.js/lib/languages/yaml"),
};
const OTHER_NAMES: Record<string, string> = {
  sh: "bash",
  shell: "bash",
  zsh: "bash",
  console: "bash",
  h: "c",
  "c++": "cpp",
  cc: "cpp",
  hpp: "cpp",
  cs: "csharp",
  "c#": "csharp",
  patch: "diff",
  golang: "go",
  toml: "ini",
  js: "javascript",
  jsx: "javascript",
  mjs: "javascript",
  kt: "kotlin",
  md: "markdown",
  py: "python",
  rb: "ruby",
  rs: "rust",
  ts: "typescript",
  tsx: "typescript",
  html: "xml",
  svg: "xml",
  svelte: "xml",
  vue: "xml",
  yml: "yaml",
};
/** Longer code has no colours: it would hold up the page. */
const MOST = 10_000;

interface Node {
  type: string;
  value?: string;
  properties?: { className?: string[] };
  children?: Node[];
}

/** The pieces of some code; null if the language is unknown. */
export async function highlight(code: string, language: string): Promise<Piece[] | null> {
  const name = OTHER_NAMES[language] ?? language;
  const load = Object.hasOwn(GRAMMARS, name) ? GRAMMARS[name] : undefined;
  if (!load || code.length > MOST) return null;
  // Taken apart here, so that the bundler leaves out the other grammars.
  const { createLowlight } = await import("lowlight");
  const { default: grammar } = await load();
  const tree = createLowlight({ [name]: grammar }).highlight(name, code) as Node;
  const pieces: Piece[] = [];
  const walk = (node: Node, kind: string) => {
    if (node.type === "text") pieces.push({ kind, text: node.value ?? "" });
    const own = node.properties?.className?.[0]?.replace("hljs-", "") ?? kind;
    for (const child of node.children ?? []) walk(child, own);
  };
  walk(tree, "");
  return pieces;
}
