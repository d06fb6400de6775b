/** Avatars in a user's own colour, readable whatever it is. */
import type { Attachment } from "svelte/attachments";

const channel = (value: number): number => (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4);

export const isColour = (text: string): boolean => /^#[0-9a-f]{6}$/i.test(text);

/** Red, green and blue of `#rrggbb`, each from 0 to 1. */
export const channelsOf = (colour: string): number[] => [1, 3, 5].map((at) => parseInt(colour.slice(at, at + 2), 16) / 255);

function luminance(colour: string): number {
  const [red, green, blue] = channelsOf(colour).map(channel) as [number, number, number];
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

/** The contrast of two colours by the formula of WCAG, from 1 to 21. */
export function contrast(a: string, b: string): number {
  const ratio = (luminance(a) + 0.05) / (luminance(b) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

/** Black or white, whichever is read better on `colour` (#rrggbb). */
export const inkOn = (colour: string): "#000000" | "#ffffff" =>
  contrast(colour, "#000000") > contrast(colour, "#ffffff") ? "#000000" : "#ffffff";

/** Paints an element. Through the object model: the page's policy allows no style attributes. */
export function painted(colour: string): Attachment<HTMLElement> {
  return (element) => {
    const valid = isColour(colour) ? colour : "#7a7f85";
    element.style.setProperty("background-color", valid);
    element.style.setProperty("color", inkOn(valid));
  };
}

const characters = new Intl.Segmenter(undefined, { granularity: "grapheme" });
const isEmoji = /\p{Extended_Pictographic}|\p{Regional_Indicator}/u;

/** The first character as people see it: a flag or a family is one, though it has several code points. */
function firstOf(word: string): string {
  for (const { segment } of characters.segment(word)) return segment;
  return "";
}

/** Up to two letters for an avatar, or one emoji: two don't fit. */
export function initials(name: string): string {
  const words = name.split(/[\s(]+/).filter(Boolean);
  const letters = (words.length > 1 ? [words[0]!, words.at(-1)!] : words).map((word) => firstOf(word).toUpperCase());
  const emoji = letters.find((letter) => isEmoji.test(letter));
  return emoji ?? (letters.join("") || "?");
}
