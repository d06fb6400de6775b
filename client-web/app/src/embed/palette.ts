/** Derives the element's colours from those of the page, so that text stays readable whatever they are. Functions without side effects. */
import { accentOf, hex, mix, READABLE } from "../lib/settings/accent.js";
import { contrast, inkOn } from "../lib/people/colour.js";

/** Red, green, blue and alpha, each from 0 to 1. */
export type Rgba = [number, number, number, number];

export interface Palette {
  theme: "light" | "dark";
  /** By the names of `app.css`. */
  colours: Record<string, string>;
}

/** As in `app.css`. */
const ACCENT = "#0f6b63";
const PAGES = { light: "#ffffff", dark: "#191b1e" };
/** With less contrast than this, the text stands on something that can't be measured, such as a picture. */
const PLAUSIBLE = 2;

/** The colour of layers on an opaque one, the lowest first. */
export const flatten = (base: string, layers: readonly Rgba[]): string =>
  layers.reduce((below, [red, green, blue, alpha]) => mix(below, hex([red, green, blue]), alpha), base);

/** All colours are `#rrggbb`. */
export function paletteOf(text: string, background: string, wanted = ACCENT): Palette {
  const page = contrast(text, background) >= PLAUSIBLE ? background : PAGES[inkOn(text) === "#000000" ? "dark" : "light"];
  const extreme = inkOn(page);
  const theme = extreme === "#ffffff" ? "dark" : "light";
  const shade = (share: number) => mix(page, extreme, theme === "dark" ? share * 1.5 : share);
  const worst = shade(0.09);
  const { accent, wash } = accentOf(wanted, theme, { page, worst });
  const isReadable = (colour: string) => [worst, wash].every((surface) => contrast(colour, surface) >= READABLE);
  /** The first step from one colour to another that is readable on all surfaces. */
  const readable = (from: string, to: string) => Array.from({ length: 20 }, (_, step) => mix(from, to, step / 20)).find(isReadable) ?? to;
  const ink = readable(text, extreme);
  return {
    theme,
    colours: {
      page,
      ink,
      soft: readable(mix(page, ink, 0.6), ink),
      side: shade(0.055),
      hover: shade(0.04),
      code: shade(0.03),
      press: worst,
      line: shade(0.11),
      "line-strong": shade(0.3),
      raised: theme === "dark" ? shade(0.035) : page,
      accent,
      "accent-wash": wash,
      "accent-ink": inkOn(accent),
      // A surface needs no contrast with the page, so it has the product's exact colour.
      own: wanted,
      "own-ink": inkOn(wanted),
    },
  };
}
