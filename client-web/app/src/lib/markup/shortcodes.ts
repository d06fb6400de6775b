/** Replaces names such as `:tada:` with emoji. */
import { parseMarkup, type Block, type Inline } from "./markup.js";

type Lookup = (code: string) => string | undefined;

/** Not within a time, a path or an identifier: `10:100:1`, `a::b::c`. */
export const SHORTCODES = /(?<![\p{L}\p{N}:/])(?::[\p{L}\p{N}_+-]{1,64}:)+(?![\p{L}\p{N}:])/gu;

/** For text without markup. Unknown names stay. */
export const withEmoji = (text: string, find: Lookup): string =>
  text.replace(SHORTCODES, (run) =>
    run.replace(/:([^:]+):(?::skin-tone-([2-6]):)?/g, (whole, code: string, tone?: string) => {
      const emoji = find(code);
      // As in text that was copied from Slack.
      return (
        (tone ? emoji?.replace(/^(\p{Emoji_Modifier_Base})\ufe0f?/u, `$1${String.fromCodePoint(0x1f3f9 + Number(tone))}`) : emoji) ?? whole
      );
    }),
  );

/** For Markdown. Its code and URLs stay as they are. */
export function markdownWithEmoji(text: string, find: Lookup): string {
  // The parser reports no positions, so each name is replaced by a mark, which is then looked for in the tree.
  const mark = (at: number) => `:\ue000${at}\ue000:`;
  const marked = text.replace(SHORTCODES, (_, at: number) => mark(at));
  if (marked === text) return text;
  const kept = verbatim(parseMarkup(marked));
  return text.replace(SHORTCODES, (run, at: number) => (kept.includes(mark(at).slice(1, -1)) ? run : withEmoji(run, find)));
}

/** All code and URLs. */
const verbatim = (nodes: (Block | Inline)[]): string =>
  nodes
    .map((node) => {
      switch (node.type) {
        case "code":
          return node.text;
        case "link":
          return `${node.href} ${verbatim(node.children)}`;
        case "quote":
          return verbatim(node.blocks);
        case "list":
          return verbatim(node.items.flatMap(({ blocks }) => blocks));
        case "table":
          return verbatim([node.head, ...node.rows].flat(2));
        default:
          return "children" in node ? verbatim(node.children) : "";
      }
    })
    .join(" ");
