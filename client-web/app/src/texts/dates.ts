/** The texts of the menu that jumps to a date. They are loaded with it. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  weekAgo: "A week ago",
  monthAgo: "A month ago",
  beginning: "The beginning",
  date: "Date",
  jump: "Jump",
};

const de: typeof en = {
  weekAgo: "Vor einer Woche",
  monthAgo: "Vor einem Monat",
  beginning: "Zum Anfang",
  date: "Datum",
  jump: "Springen",
};

export const texts = inLanguage({ en, de });
