/** The formats of the toolbar, and their keys. `styles`, `blocks` and `link` compute the new text, and `textarea` writes it. */
import { isShortcut, shortcutKey } from "../input/keys.js";
import { hasMarker, isInCodeBlock, toggleCodeBlock, toggleMarker } from "./blocks.js";
import type { Selected } from "./selection.js";
import { hasStyle, isStyle, toggleStyle } from "./styles.js";

/** What is pressed with Ctrl or ⌘, in the order of the toolbar. */
export const KEYS = {
  bold: "B",
  italic: "I",
  struck: "Shift+X",
  link: "Shift+U",
  numbers: "Shift+7",
  bullets: "Shift+8",
  quote: "Shift+9",
  code: "Shift+C",
  codeBlock: "Alt+Shift+C",
};
export type Format = keyof typeof KEYS;
export const FORMATS = Object.keys(KEYS) as Format[];

/** Ctrl K and Ctrl / also belong to the application, so they format only if there is something to format. */
export function formatOf(event: KeyboardEvent, { text, start, end }: Selected): Format | undefined {
  const { key, code, ctrlKey, metaKey, altKey, shiftKey } = event;
  if (isShortcut(event, "k")) return start < end ? "link" : undefined;
  // Windows reports AltGr as Ctrl and Alt, and AltGr Shift C is a letter in Polish.
  const isLetter = ctrlKey && altKey && /^(?![a-z])\p{Script=Latin}$/iu.test(key);
  if (!(ctrlKey || metaKey) || isLetter || (key === "/" && !text)) return undefined;
  const pressed = `${altKey ? "Alt+" : ""}${shiftKey ? "Shift+" : ""}${/^Digit(\d)$/.exec(code)?.[1] ?? shortcutKey(event).toUpperCase()}`;
  return FORMATS.find((format) => KEYS[format] === pressed);
}

/** The formats that the selection has. */
export const formatsAt = (field: Selected): Format[] =>
  isInCodeBlock(field)
    ? ["codeBlock"]
    : FORMATS.filter(
        (format) => format !== "link" && format !== "codeBlock" && (isStyle(format) ? hasStyle(field, format) : hasMarker(field, format)),
      );

export function toggle(field: Selected, format: Exclude<Format, "link">): Selected {
  if (format === "codeBlock") return toggleCodeBlock(field);
  return isStyle(format) ? toggleStyle(field, format) : toggleMarker(field, format);
}
