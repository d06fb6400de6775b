/** The texts of the search's filters and results. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  filters: {
    "from:": "From…", "in:": "In…", "before:": "Before…", "after:": "After…",
    "has:file": "With files", "has:link": "With links", "mentions:me": "Mentions me",
  },
  inRoom: (room: string) => `in ${room}`,
  inThreadOf: (room: string) => `in a thread in ${room}`,
  nothingSoFar: "Nothing found in the messages that were searched.",
  lookUp: (name: string) => `Find people and public rooms named “${name}”`,
  sendsWords: "Sends these words to the server",
};

const de: typeof en = {
  filters: {
    "from:": "Von …", "in:": "In …", "before:": "Vor …", "after:": "Nach …",
    "has:file": "Mit Dateien", "has:link": "Mit Links", "mentions:me": "Erwähnt mich",
  },
  inRoom: (room) => `in ${room}`,
  inThreadOf: (room) => `in einem Thread in ${room}`,
  nothingSoFar: "In den durchsuchten Nachrichten nichts gefunden.",
  lookUp: (name) => `Personen und öffentliche Räume namens „${name}“ finden`,
  sendsWords: "Sendet diese Wörter an den Server",
};

export const searchTexts = inLanguage({ en, de });
