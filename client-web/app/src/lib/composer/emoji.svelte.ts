/** Emoji by name, and those that the user likes. */
import { markdownWithEmoji, withEmoji } from "../markup/shortcodes.js";
import { language } from "../settings/language.svelte.js";
import { preferences } from "../settings/preferences.svelte.js";

export interface Emoji {
  emoji: string;
  name: string;
  /** Names without spaces, such as `tada`, for `:tada:`. */
  codes: string[];
  words: string;
  toned: boolean;
}

const RECENT = "emoji.recent";
const TONE = "emoji.tone";
const MOST_RECENT = 16;
const FIRST = ["👍", "❤️", "😂", "🎉", "👀", "🙏", "🚀", "✅"];

/** Groups of emoji, in the order of Unicode: faces, people, nature, food, travel, activities, objects, symbols, flags. */
let loaded: { code: string; groups: Promise<Emoji[][]> } | null = null;

/** Loads the names in the user's language. */
export function emojiGroups(): Promise<Emoji[][]> {
  const { code } = language;
  if (loaded?.code !== code) {
    const module = code === "de" ? import("virtual:emoji/de") : import("virtual:emoji/en");
    const groups = module.then(({ default: all }) =>
      all.map((group) =>
        group.map(([emoji, name, codes, words, toned]) => ({
          emoji,
          name,
          codes: codes.split(" ").filter(Boolean),
          words,
          toned: !!toned,
        })),
      ),
    );
    // After a failure, the next attempt loads it again.
    groups.catch(() => (loaded = null));
    loaded = { code, groups };
  }
  return loaded.groups;
}

/** The emoji that fit best come first: by their shortcode, by their name, by related words. */
export function findEmoji(groups: readonly Emoji[][], text: string, most: number): Emoji[] {
  const wanted = text.toLowerCase().replace(/^:|:$/g, "").trim();
  if (!wanted) return [];
  const spaced = wanted.replaceAll("_", " ");
  const rank = ({ emoji, name, codes, words }: Emoji): number => {
    if (codes.includes(wanted) || emoji === text.trim()) return 0;
    if (codes.some((code) => code.startsWith(wanted))) return 1;
    const [label, others] = [` ${name.toLowerCase()}`, ` ${words.toLowerCase()}`];
    return label.startsWith(` ${spaced}`)
      ? 2
      : label.includes(` ${spaced}`)
        ? 3
        : others.includes(` ${spaced}`)
          ? 4
          : codes.some((code) => code.includes(wanted))
            ? 5
            : 9;
  };
  return groups
    .flat()
    .map((emoji) => ({ emoji, rank: rank(emoji) }))
    .filter((one) => one.rank < 9)
    .sort((a, b) => a.rank - b.rank)
    .slice(0, most)
    .map((one) => one.emoji);
}

/** Shows `:tada:` as an emoji, however it got into a message. The names are loaded with the first such text. */
class Shortcodes {
  #emoji = $state.raw<ReadonlyMap<string, string> | null>(null);
  #isLoading = false;

  readonly #find = (code: string): string | undefined => {
    if (!this.#emoji) void this.#load();
    return this.#emoji?.get(code);
  };

  replace(text: string): string {
    return withEmoji(text, this.#find);
  }

  /** For a message that is about to be sent, so that notifications, e-mails and other clients have the emoji, too. */
  replaceInMarkdown(text: string): string {
    return markdownWithEmoji(text, this.#find);
  }

  async #load(): Promise<void> {
    if (this.#isLoading) return;
    this.#isLoading = true;
    // Without a connection, the words stay.
    const groups = await emojiGroups().catch(() => null);
    this.#isLoading = false;
    if (groups) this.#emoji = new Map(groups.flat().flatMap(({ emoji, codes }) => codes.map((code) => [code, emoji] as const)));
  }
}

export const shortcodes = new Shortcodes();

class Likes {
  readonly recent = $derived([preferences.values[RECENT]].flat().filter((one): one is string => typeof one === "string"));
  /** From 0, yellow, to 5, the darkest. */
  readonly tone = $derived([1, 2, 3, 4, 5].find((one) => one === preferences.values[TONE]) ?? 0);

  /** The most recent ones, filled up with common ones. */
  get quick(): string[] {
    return [...new Set([...this.recent, ...FIRST])].slice(0, FIRST.length);
  }

  /** Set while an encrypted room is open: the server keeps the recent ones. */
  isPaused = false;

  used(emoji: string): void {
    if (!this.isPaused && this.recent[0] !== emoji)
      preferences.change({ [RECENT]: [emoji, ...this.recent.filter((one) => one !== emoji)].slice(0, MOST_RECENT) });
  }

  choose(tone: number): void {
    preferences.change({ [TONE]: tone });
  }

  /** An emoji in the chosen skin tone, if it has some. */
  toned({ emoji, toned }: Emoji): string {
    if (!toned || !this.tone) return emoji;
    const [person = "", ...rest] = [...emoji];
    return `${person}${String.fromCodePoint(0x1f3fa + this.tone)}${rest.join("").replace(/^\ufe0f/, "")}`;
  }
}

export const likes = new Likes();
