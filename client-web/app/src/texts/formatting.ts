/** The texts of the formatting toolbar. */
import { KEYS, type Format } from "../lib/formatting/formats.js";
import { isMac } from "../lib/page/platform.js";
import { inLanguage, t } from "../lib/settings/language.svelte.js";

const en = {
  formatting: "Formatting",
  formats: {
    bold: "Bold",
    italic: "Italic",
    struck: "Strikethrough",
    link: "Link",
    numbers: "Numbered list",
    bullets: "Bulleted list",
    quote: "Quote",
    code: "Code",
    codeBlock: "Code block",
  } satisfies Record<Format, string>,
  preview: "Preview",
  shift: "Shift",
  sends: (keys: string) => `${keys} sends`,
  addLink: "Add a link",
  editLink: "Edit the link",
  removeLink: "Remove the link",
  label: "Text",
  url: "Address",
  badUrl: "Enter a web or e-mail address, such as example.org.",
};

const de: typeof en = {
  formatting: "Formatierung",
  formats: {
    bold: "Fett",
    italic: "Kursiv",
    struck: "Durchgestrichen",
    link: "Link",
    numbers: "Nummerierte Liste",
    bullets: "Aufzählung",
    quote: "Zitat",
    code: "Code",
    codeBlock: "Codeblock",
  },
  preview: "Vorschau",
  shift: "Umschalt",
  sends: (keys) => `${keys} sendet`,
  addLink: "Link einfügen",
  editLink: "Link bearbeiten",
  removeLink: "Link entfernen",
  label: "Text",
  url: "Adresse",
  badUrl: "Gib eine Web- oder E-Mail-Adresse ein, zum Beispiel example.org.",
};

export const formattingTexts = inLanguage({ en, de });

export const controlName = (): string => (isMac ? "⌘" : t.controlKey);

/** The keys of a format, as they are labelled on the user's keyboard. */
export const keyNames = (format: Format): string[] => [
  controlName(),
  ...KEYS[format]
    .replace("Shift", formattingTexts.shift)
    .replace("Alt", isMac ? "⌥" : "Alt")
    .split("+"),
];
