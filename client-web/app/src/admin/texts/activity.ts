/** The texts of the section "Activity", except for the sentences in `actions.ts`. */
import { inLanguage } from "../../lib/settings/language.svelte.js";

const en = {
  help: "Who did what: sign-ins, changes to accounts and rooms, and everything that administrators do.",
  log: "Activity log",
  filters: "Filters",
  person: "Person",
  room: "Room",
  day: "Day",
  choosePerson: "Filter by person",
  chooseRoom: "Filter by room",
  nothing: "No activity found.",
  errors: "Errors",
  errorsHelp: "The recent errors and warnings of each server. Its log has the details.",
  noErrors: "No recent errors or warnings.",
  levels: { error: "Error", warning: "Warning" },
  happened: (times: number, last: string) => (times === 1 ? last : `${times.toLocaleString("en")} times, last on ${last}`),
};

const de: typeof en = {
  help: "Wer was getan hat: Anmeldungen, Änderungen an Konten und Räumen, und alles, was Administratoren tun.",
  log: "Protokoll",
  filters: "Filter",
  person: "Person",
  room: "Raum",
  day: "Tag",
  choosePerson: "Nach Person filtern",
  chooseRoom: "Nach Raum filtern",
  nothing: "Keine Aktivität gefunden.",
  errors: "Fehler",
  errorsHelp: "Die letzten Fehler und Warnungen jedes Servers. Einzelheiten stehen in seinem Log.",
  noErrors: "In letzter Zeit keine Fehler oder Warnungen.",
  levels: { error: "Fehler", warning: "Warnung" },
  happened: (times, last) => (times === 1 ? last : `${times.toLocaleString("de")}-mal, zuletzt am ${last}`),
};

export const words = inLanguage({ en, de });
