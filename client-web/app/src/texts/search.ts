/** The texts of the search's filters and results. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  filters: {
    "from:": "From…",
    "in:": "In…",
    "before:": "Before…",
    "after:": "After…",
    "has:file": "With files",
    "has:link": "With links",
    "mentions:me": "Mentions me",
  },
  chosen: {
    in: (room: string) => `In ${room}`,
    from: (name: string) => `From ${name}`,
    before: (day: string) => `Before ${day}`,
    after: (day: string) => `After ${day}`,
    on: (day: string) => `On ${day}`,
  },
  fromMe: "From me",
  removeFilter: (filter: string) => `${filter}: remove this filter`,
  unknownFilter: (name: string) => `“${name}” is not a filter, so it was searched as text. The buttons above show the filters.`,
  hitCount: (count: number, hasMore: boolean) => `${hasMore ? "At least " : ""}${count} ${count === 1 ? "message" : "messages"} found.`,
  pressEnter: "Press Enter to search the other rooms, too.",
  inRoom: (room: string) => `in ${room}`,
  notJoined: "not joined",
  inThreadOf: (room: string) => `in a thread in ${room}`,
  nothingSoFar: "Nothing found in the messages that were searched.",
  lookUp: (name: string) => `Find people and public rooms named “${name}”`,
  sendsWords: "Sends these words to the server",
};

const de: typeof en = {
  filters: {
    "from:": "Von …",
    "in:": "In …",
    "before:": "Vor …",
    "after:": "Nach …",
    "has:file": "Mit Dateien",
    "has:link": "Mit Links",
    "mentions:me": "Erwähnt mich",
  },
  chosen: {
    in: (room) => `In ${room}`,
    from: (name) => `Von ${name}`,
    before: (day) => `Vor dem ${day}`,
    after: (day) => `Nach dem ${day}`,
    on: (day) => `Am ${day}`,
  },
  fromMe: "Von mir",
  removeFilter: (filter) => `${filter}: diesen Filter entfernen`,
  unknownFilter: (name) => `„${name}“ ist kein Filter und wurde als Text gesucht. Die Knöpfe oben zeigen die Filter.`,
  hitCount: (count, hasMore) => `${hasMore ? "Mindestens " : ""}${count} ${count === 1 ? "Nachricht" : "Nachrichten"} gefunden.`,
  pressEnter: "Drücke Enter, um auch die anderen Räume zu durchsuchen.",
  inRoom: (room) => `in ${room}`,
  notJoined: "nicht beigetreten",
  inThreadOf: (room) => `in einem Thread in ${room}`,
  nothingSoFar: "In den durchsuchten Nachrichten nichts gefunden.",
  lookUp: (name) => `Personen und öffentliche Räume namens „${name}“ finden`,
  sendsWords: "Sendet diese Wörter an den Server",
};

export const searchTexts = inLanguage({ en, de });
