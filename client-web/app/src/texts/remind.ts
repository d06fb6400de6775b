/** The texts of the command `/remind`. */
import { NOTE_MOST } from "../later/times.js";
import type { Mistake } from "../later/typed.js";
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  mistakes: {
    forOthers: "You can only remind yourself. For others, schedule a message.",
    noTime: "The time was not understood. For example:",
    noRepeat:
      "A reminder can repeat “every day”, “every weekday”, “every Monday” or “on the 1st of every month”, at one time of day and without a start or an end. If the words belong to the note, put the note in quotation marks.",
    noNote: "Say what to remind you of. For example:",
    tooLong: `A note can have up to ${NOTE_MOST} characters.`,
    past: "This time has passed.",
    far: "Choose a time within a year.",
  } satisfies Record<Mistake, string>,
  examples: "/remind me to call Bob in 20 minutes\n/remind me on 3 May at 2pm to pay\n/remind me every Monday at 9 to plan",
};

const de: typeof en = {
  mistakes: {
    forOthers: "Du kannst nur dich selbst erinnern. Für andere kannst du eine Nachricht planen.",
    noTime: "Die Zeit wurde nicht verstanden. Zum Beispiel:",
    noRepeat:
      "Eine Erinnerung kann sich „jeden Tag“, „werktags“, „jeden Montag“ oder „jeden Monat am 1.“ wiederholen, zu einer Uhrzeit und ohne Beginn oder Ende. Gehören die Wörter zur Notiz, setze die Notiz in Anführungszeichen.",
    noNote: "Schreib dazu, woran du erinnert werden willst. Zum Beispiel:",
    tooLong: `Eine Notiz kann bis zu ${NOTE_MOST} Zeichen haben.`,
    past: "Diese Zeit ist schon vorbei.",
    far: "Wähle eine Zeit innerhalb eines Jahres.",
  },
  examples: "/remind Bob anrufen in 20 Minuten\n/remind am 3. Mai um 14 Uhr Miete zahlen\n/remind jeden Montag um 9 Woche planen",
};

export const remindTexts = /* @__PURE__ */ inLanguage({ en, de });
