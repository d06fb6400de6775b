/** Makes `virtual:emoji/en` and `virtual:emoji/de` for the bundler: the emoji with their names, much smaller than the data set. */
import { createRequire } from "node:module";
import type { Plugin } from "vite";

const PREFIX = "virtual:emoji/";
/** Skin tones, hair and regional letters, which are no emoji of their own. */
const COMPONENTS = 2;
const GROUPS = 10;

interface Datum {
  hexcode: string;
  unicode: string;
  label: string;
  group?: number;
  order?: number;
  tags?: string[];
  skins?: { unicode: string }[];
}

const read = createRequire(import.meta.url);

/** `👍` and not `👍` followed by the sign that asks for its picture, which it has anyway. */
const short = (emoji: string): string => emoji.replace(/(\p{Emoji_Presentation})\ufe0f/gu, "$1");

function groups(language: string): (string | number)[][][] {
  const data = read(`emojibase-data/${language}/compact.json`) as Datum[];
  const codes = read("emojibase-data/en/shortcodes/iamcal.json") as Record<string, string | string[]>;
  return Array.from({ length: GROUPS }, (_, group) => group)
    .filter((group) => group !== COMPONENTS)
    .map((group) =>
      data
        .filter((one) => one.group === group)
        .sort((a, b) => a.order! - b.order!)
        .map((one) => {
          const emoji = short(one.unicode);
          // Only where one sign after the person gives the tone: couples have two.
          const toned = one.skins?.some((skin) => short(skin.unicode) === tone(emoji)) ?? false;
          const names = [codes[one.hexcode] ?? []].flat();
          const tags = (one.tags ?? []).filter((tag) => !one.label.includes(tag));
          return [emoji, one.label, names.join(" "), tags.join(" "), ...(toned ? [1] : [])];
        }),
    );
}

function tone(emoji: string): string {
  const [person = "", ...rest] = [...emoji];
  return `${person}\u{1f3fb}${rest.join("").replace(/^\ufe0f/, "")}`;
}

export function emoji(): Plugin {
  return {
    name: "emoji",
    resolveId: (id) => (id.startsWith(PREFIX) ? `\0${id}` : null),
    load: (id) =>
      id.startsWith(`\0${PREFIX}`)
        ? `export default JSON.parse(${JSON.stringify(JSON.stringify(groups(id.slice(PREFIX.length + 1))))})`
        : null,
  };
}
