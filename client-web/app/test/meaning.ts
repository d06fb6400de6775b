/** What a text means, in the notation of `protocol/fixtures/markup.json`. */
import { parseMarkup, plain, type Block, type Inline } from "../src/lib/markup/markup.js";
import { namesIn } from "../src/lib/markup/mentions.js";

export interface Meaning {
  blocks: string;
  plain: string;
  links: string[];
  mentions: string[];
}

export function meaningOf(text: string): Meaning {
  const links: string[] = [];
  const run = (nodes: Inline[]): string =>
    nodes
      .map((node) => {
        if (node.type === "text") return node.text;
        if (node.type === "link") links.push(node.href);
        return `<${node.type} ${"children" in node ? run(node.children) : node.text}>`;
      })
      .join("");
  const all = (blocks: Block[]): string =>
    blocks
      .map((one) => {
        switch (one.type) {
          case "text":
            return run(one.children);
          case "code":
            return `{code${one.language && `:${one.language}`} ${one.text}}`;
          case "heading":
            return `{heading:${one.level} ${run(one.children)}}`;
          case "quote":
            return `{quote ${all(one.blocks)}}`;
          case "list":
            return `{${one.numbered ? "numbers" : "list"} ${one.items.map((item) => `[${item.marker || "•"} ${all(item.blocks)}]`).join("")}}`;
          case "table":
            return `{table:${one.align.join()} ${[one.head, ...one.rows].map((row) => `[${row.map(run).join("¦")}]`).join("")}}`;
          case "rule":
            return "{rule}";
        }
      })
      .join("¶");
  return { blocks: all(parseMarkup(text)), plain: plain(text), links, mentions: namesIn(text) };
}
