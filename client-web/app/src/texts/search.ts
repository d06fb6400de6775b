/** The texts of the search's filters and results. */
import { inLanguage } from "../lib/language.svelte.js";

const en = {
  filters: {
    "from:": "From…", "in:": "In…", "before:": "Before…", "after:": "After…",
    "has:file": "With files", "has:link": "With links", "mentions:me": "Mentions me",
  },
  inRoom: (room: string) => `in ${room}`,
  inThreadOf: (room: string) => `in a thread in ${room}`,
};

const de: typeof en = {
  filters: {
    "from:": "Von …", "in:": "In …", "before:": "Vor …", "after:": "Nach …",
    "has:file": "Mit Dateien", "has:link": "Mit Links", "mentions:me": "Erwähnt mich",
  },
  inRoom: (room) => `in ${room}`,
  inThreadOf: (room) => `in einem Thread in ${room}`,
};

export const searchTexts = inLanguage({ en, de });
