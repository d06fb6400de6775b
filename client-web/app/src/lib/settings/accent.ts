/** Derives the accent colours of both themes from the server's colour, so that text stays readable whatever that colour is. */
import { channelsOf, contrast, isColour } from "../people/colour.js";

/** What WCAG asks of normal text. */
export const READABLE = 4.5;
const STEPS = 100;

/** From `app.css`: the page, and the surface with the least contrast to the accent. `goal`: the lightness that is always readable. */
const THEMES = {
  light: { page: "#ffffff", worst: "#e8eaed", goal: 0, washShare: 0.11 },
  dark: { page: "#191b1e", worst: "#2b2f33", goal: 1, washShare: 0.14 },
};
type Theme = keyof typeof THEMES;

export interface Accent {
  /** For links, and behind the text of primary buttons. */
  accent: string;
  /** Behind what is chosen. */
  wash: string;
}

export const hex = (channels: number[]): string =>
  `#${channels
    .map((value) =>
      Math.round(value * 255)
        .toString(16)
        .padStart(2, "0"),
    )
    .join("")}`;

export function mix(base: string, colour: string, share: number): string {
  const added = channelsOf(colour);
  return hex(channelsOf(base).map((value, at) => value + (added[at]! - value) * share));
}

/** Moves the lightness by `share` of the way to `goal`. Hue and saturation, as in HSL, stay the same. */
function withLightness(colour: string, goal: number, share: number): string {
  const channels = channelsOf(colour);
  const from = (Math.max(...channels) + Math.min(...channels)) / 2;
  const to = from + (goal - from) * share;
  const scale = Math.min(to, 1 - to) / (Math.min(from, 1 - from) || 1);
  return hex(channels.map((value) => to + (value - from) * scale));
}

/** The readable accent that is closest to `colour` (#rrggbb). `surfaces` replace those of the theme. */
export function accentOf(colour: string, theme: Theme, surfaces?: { page: string; worst: string }): Accent {
  const { page, worst, goal, washShare } = { ...THEMES[theme], ...surfaces };
  for (let step = 0; ; step++) {
    const accent = withLightness(colour, goal, step / STEPS);
    const wash = mix(page, accent, washShare);
    if (step === STEPS || [page, worst, wash].every((surface) => contrast(accent, surface) >= READABLE)) return { accent, wash };
  }
}

/** Tints the page. Without a colour, `app.css` uses its own. */
export function paintAccent(colour = ""): void {
  const { style } = document.documentElement;
  for (const theme of ["light", "dark"] as const) {
    const { accent = "", wash = "" } = isColour(colour) ? accentOf(colour, theme) : {};
    style.setProperty(`--server-accent-${theme}`, accent);
    style.setProperty(`--server-wash-${theme}`, wash);
  }
}
