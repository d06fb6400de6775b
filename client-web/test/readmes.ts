/** The code blocks of all READMEs, and the programs that a reader makes of them. */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));
/** The address in the examples: that of `make run`. */
export const ADDRESS = "http://127.0.0.1:8080";
/** The last line of the first example. The others go before it. */
const LAST_LINE = /^rookery\.close\(\);.*$/m;

export interface Block {
  /** From the root of the repository. */
  readme: string;
  language: string;
  code: string;
}

export interface Example {
  /** Its README and its first line. */
  name: string;
  program: string;
  /** The lines that its comments promise. */
  prints: string[];
  isForPage: boolean;
}

function readmes(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return /^readme(\.md)?$/i.test(entry.name) ? [join(folder, entry.name)] : [];
    return /^(\.git|target|node_modules|dist|data)$/.test(entry.name) ? [] : readmes(join(folder, entry.name));
  });
}

/** The fenced blocks of a text, also those in lists. */
export function blocksOf(readme: string, text: string): Block[] {
  return [...text.matchAll(/^( *)(`{3,}|~{3,})(\w*).*\n([^]*?)^ *\2$/gm)].map(([, indent, , language, code]) => ({
    readme,
    language: language!,
    code: code!.replace(new RegExp(`^${indent}`, "gm"), ""),
  }));
}

export const blocks = (): Block[] => readmes(root).flatMap((path) => blocksOf(relative(root, path), readFileSync(path, "utf8")));

export const isScript = ({ language }: Block): boolean => ["ts", "typescript", "js", "javascript"].includes(language);

/** The examples in TypeScript and JavaScript. Each continues the first one of its README. Only the server's address is replaced. */
export function examples(server: string): Example[] {
  const all = blocks().filter(isScript);
  return all.map((block) => {
    const first = all.find(({ readme }) => readme === block.readme)!;
    const isForPage = block.code.startsWith("// In a page\n");
    if (block !== first && !LAST_LINE.test(first.code)) throw new Error(`the first example of ${block.readme} can't be continued`);
    const whole = block === first ? first.code : first.code.replace(LAST_LINE, (last) => block.code + (isForPage ? "" : last));
    return {
      name: `${block.readme}: ${/^(?!\/\/).{1,60}/m.exec(block.code)![0]}`,
      program: whole.replaceAll(ADDRESS, server),
      isForPage,
      prints: [...whole.matchAll(/\/\/ prints: (.*)/g)].map(([, line]) => line!),
    };
  });
}
