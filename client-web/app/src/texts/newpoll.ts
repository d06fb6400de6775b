/** The texts of the dialog for a new poll. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  title: "Create a poll",
  question: "Question",
  options: "Options",
  option: (number: number) => `Option ${number}`,
  help: (most: number) => `Up to ${most} options. Everybody who can read the poll sees who has voted for what.`,
  multiple: "Allow several choices",
  duplicates: "Two options are the same.",
  hintOne: "To vote, react with one of the numbers.",
  hintSeveral: "To vote, react with one or more of the numbers.",
};

const de: typeof en = {
  title: "Umfrage erstellen",
  question: "Frage",
  options: "Antworten",
  option: (number) => `Antwort ${number}`,
  help: (most) => `Bis zu ${most} Antworten. Wer die Umfrage lesen kann, sieht auch, wer wofür gestimmt hat.`,
  multiple: "Mehrere Antworten erlauben",
  duplicates: "Zwei Antworten sind gleich.",
  hintOne: "Reagiere mit einer der Zahlen, um abzustimmen.",
  hintSeveral: "Reagiere mit einer oder mehreren der Zahlen, um abzustimmen.",
};

export const newPollTexts = inLanguage({ en, de });
/** The hints that this client writes, in all languages. */
export const VOTING_HINTS = [en, de].flatMap(({ hintOne, hintSeveral }) => [hintOne, hintSeveral]);
