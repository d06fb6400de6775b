/** Reads what the element takes over from the page around it, and notices when that changes. */
import { on } from "svelte/events";
import { flatten, type Rgba } from "./palette.js";

/** Colours are `#rrggbb`. */
export interface PageLook {
  text: string;
  background: string;
  accent: string | undefined;
  fontSize: string;
  /** Such as `de-CH`; empty if the page does not say. */
  language: string;
  isHidden: boolean;
}

/** An element and all around it, also across slots and shadow roots. */
function withAncestors(element: Element): Element[] {
  const parent = element.assignedSlot ?? element.parentElement ?? (element.parentNode as ShadowRoot | null)?.host;
  return parent ? [element, ...withAncestors(parent)] : [element];
}

/** Lets the browser convert any colour, such as `oklch(…)`. `scratch` is an element for that. */
function rgbaOf(colour: string, scratch: HTMLElement): Rgba {
  scratch.style.color = `color-mix(in srgb, ${colour}, ${colour})`;
  const [red = 0, green = 0, blue = 0, alpha = 1] = (getComputedStyle(scratch).color.match(/-?[\d.]+(?:e-?\d+)?/g) ?? []).map((part) =>
    Math.min(1, Math.max(0, Number(part))),
  );
  return [red, green, blue, alpha];
}

/** Empty for a tag that `Intl` would refuse. Some frameworks write `de_CH`. */
function localeOf(tag: string): string {
  try {
    return Intl.getCanonicalLocales(tag.replaceAll("_", "-"))[0]!;
  } catch {
    return "";
  }
}

function lookAt(probe: HTMLElement): PageLook {
  const around = withAncestors(probe);
  const rgba = (colour: string) => rgbaOf(colour, probe.firstElementChild as HTMLElement);
  const { color, borderTopColor, fontSize, visibility } = getComputedStyle(probe);
  const layers = ["Canvas", ...around.map((one) => getComputedStyle(one).backgroundColor).reverse()];
  const background = flatten("#ffffff", layers.map(rgba));
  const accent = rgba(borderTopColor);
  return {
    text: flatten(background, [rgba(color)]),
    background,
    accent: accent[3] ? flatten(background, [accent]) : undefined,
    fontSize,
    language: localeOf(around.find((one) => one.hasAttribute("lang"))?.getAttribute("lang") ?? ""),
    isHidden: visibility !== "visible",
  };
}

/**
 * Reports the look now, and after changes, until the returned function is called. No event announces a new inherited style, but the
 * transitions of `probe` do: see `Chat.svelte`.
 */
export function watchPage(probe: HTMLElement, onlook: (look: PageLook) => void): () => void {
  const look = () => probe.isConnected && onlook(lookAt(probe));
  const languages = new MutationObserver(look);
  languages.observe(document, { subtree: true, attributeFilter: ["lang"] });
  // There are no transitions under `display: none`.
  const sizes = new ResizeObserver(look);
  sizes.observe(probe);
  const stops = [
    on(probe, "transitionend", look),
    on(
      document,
      "transitionend",
      ({ propertyName, target }) => propertyName === "background-color" && withAncestors(probe).includes(target as Element) && look(),
    ),
    () => languages.disconnect(),
    () => sizes.disconnect(),
  ];
  look();
  return () => stops.forEach((stop) => stop());
}
