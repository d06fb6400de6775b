/** Texts that are written from right to left, such as Arabic and Hebrew. Functions without side effects. */
import type { Block, Inline } from "./markup.js";

const RIGHT_TO_LEFT = /[\p{Script=Arabic}\p{Script=Hebrew}\p{Script=Syriac}\p{Script=Thaana}\p{Script=Nko}\p{Script=Adlam}]/u;

/** These have Latin letters in any language: mentions, rooms, emoji, URLs and code. */
const NEUTRAL = /[@#][\w.-]+|:[\w+-]{1,40}:|(?:https?:\/\/|www\.)\S+|`[^`\n]*`/g;

/** Whether a text begins at the right. The first letter of its own words decides. */
export const isRightToLeft = (text: string): boolean =>
  RIGHT_TO_LEFT.test(text) && RIGHT_TO_LEFT.test(/\p{L}/u.exec(text.replace(NEUTRAL, ""))?.[0] ?? "");

/** The `dir` of a part of a message. With `auto` alone, browsers go by a mention, and ignore the paragraphs in a list or quotation. */
export const directionOf = (blocks: readonly Block[]): "rtl" | "auto" => (isRightToLeft(blocks.map(wordsOf).join(" ")) ? "rtl" : "auto");

const wordsIn = (nodes: Inline[]): string =>
  nodes.map((node) => ("children" in node ? wordsIn(node.children) : node.type === "text" ? node.text : " ")).join("");

function wordsOf(block: Block): string {
  switch (block.type) {
    case "text":
    case "heading":
      return wordsIn(block.children);
    case "quote":
      return block.blocks.map(wordsOf).join(" ");
    case "list":
      return block.items
        .flatMap((item) => item.blocks)
        .map(wordsOf)
        .join(" ");
    case "table":
      return block.head.map(wordsIn).join(" ");
    case "code":
    case "rule":
      return "";
  }
}

/** A name as part of a sentence: it does not change places with the words, numbers and signs beside it. */
export const isolated = (name: string): string => (RIGHT_TO_LEFT.test(name) ? `\u2068${name}\u2069` : name);
