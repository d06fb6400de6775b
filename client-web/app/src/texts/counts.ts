/** The texts for people who are counted instead of named. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const people = (count: number) => (count === 1 ? "1 person" : `${count.toLocaleString("en")} people`);
const personen = (count: number) => (count === 1 ? "1 Person ist" : `${count.toLocaleString("de")} Personen sind`);

const en = {
  peopleJoined: (count: number) => `${people(count)} joined`,
  peopleLeft: (count: number) => `${people(count)} left`,
};

const de: typeof en = {
  peopleJoined: (count) => `${personen(count)} beigetreten`,
  peopleLeft: (count) => `${personen(count)} gegangen`,
};

export const countTexts = inLanguage({ en, de });
