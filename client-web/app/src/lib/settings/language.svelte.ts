/** The texts of the application, and times, in the user's language. */
import { en, type Texts } from "../../texts/en.js";
import { daysBefore } from "../time/calendar.js";
import { clock } from "../time/clock.svelte.js";
import { isEmbedded } from "../page/host.js";
import { ownName } from "../page/place.js";
import { openCache } from "../storage/storage.js";
import { localeFor } from "./locale.js";

/** The languages of the texts. Others than English are loaded when they are chosen. */
export const LANGUAGES: Record<string, { name: string; load: () => Promise<Texts> }> = {
  en: { name: "English", load: () => Promise.resolve(en) },
  de: { name: "Deutsch", load: () => import("../../texts/de.js").then(({ de }) => de) },
};

/** Where the service worker finds the language of its notifications. */
const FOR_WORKER = ownName("rookery.language");

class Language {
  code = $state("en");
  /** Of dates and numbers. */
  locale = $state<string | undefined>(undefined);
  texts = $state.raw<Texts>(en);
  /** Set by an element whose page has its own texts. */
  replace = $state.raw<(name: string, builtIn: unknown) => unknown>();
  #choices = 0;

  /** Changes the language; without `wanted`, to the first one of the browser that there are texts in. `locale` replaces the browser's. */
  async choose(wanted: string, locale?: string): Promise<void> {
    const choice = ++this.#choices;
    const codes = navigator.languages.map((locale) => locale.slice(0, 2).toLowerCase());
    const code = [wanted, ...codes].find((one) => Object.hasOwn(LANGUAGES, one)) ?? "en";
    // Without a connection, the texts may be missing: then it stays as it is.
    const texts = await LANGUAGES[code]!.load().catch(() => null);
    if (!texts || choice !== this.#choices) return;
    this.code = code;
    this.texts = texts;
    this.locale = locale ?? localeFor(code, navigator.languages);
    if (isEmbedded) return;
    document.documentElement.lang = code;
    void openCache(FOR_WORKER)
      .then((cache) => cache?.put("/language", new Response(code)))
      .catch(() => {});
  }
}

export const language = new Language();

function textIn(texts: object, name: string | symbol): unknown {
  const builtIn: unknown = Reflect.get(texts, name);
  return isEmbedded && language.replace ? language.replace(String(name), builtIn) : builtIn;
}

/** The texts: `t.save`. Components that use one are rendered again when the language changes. */
export const t: Texts = new Proxy(en, { get: (_, name) => textIn(language.texts, name) });

/** As `t`, for texts that are loaded with the code that shows them. English stands in for a language that they lack. */
export const inLanguage = <T extends object>(all: { en: T } & Record<string, T>): T =>
  new Proxy(all.en, { get: (_, name) => textIn(all[language.code] ?? all.en, name) });

const FORMATS = {
  time: { hour: "numeric", minute: "2-digit" },
  weekday: { weekday: "long", day: "numeric", month: "long" },
  fullDay: { weekday: "long", day: "numeric", month: "long", year: "numeric" },
  shortDay: { day: "numeric", month: "short" },
  moment: { dateStyle: "medium", timeStyle: "short" },
  wholeMoment: { dateStyle: "full", timeStyle: "medium" },
} satisfies Record<string, Intl.DateTimeFormatOptions>;

/** Formats are slow to make, and each message needs some. A format keeps the time zone in which it was made. */
const made = new Map<string, Intl.DateTimeFormat>();

function format(name: keyof typeof FORMATS): Intl.DateTimeFormat {
  const key = `${language.locale} ${clock.zone} ${name}`;
  const known = made.get(key) ?? new Intl.DateTimeFormat(language.locale, FORMATS[name]);
  made.set(key, known);
  return known;
}

/** The last time that a `Date` holds. The API accepts later ends of a status or a mute, and they would make a format throw. */
export const LAST_TIME = 8.64e15;
const formatted = (name: keyof typeof FORMATS, at: number): string => format(name).format(Math.min(at, LAST_TIME));

/** In a format that few places need. */
export function formatTime(at: number, options: Intl.DateTimeFormatOptions): string {
  void clock.zone;
  return new Date(at).toLocaleString(language.locale, options);
}

export const clockTime = (at: number): string => formatted("time", at);
/** Without "AM" or "PM", where there is little room. */
export const bareTime = (at: number): string =>
  format("time")
    .formatToParts(at)
    .filter((part) => part.type !== "dayPeriod")
    .map((part) => part.value)
    .join("")
    .trim();
export const moment = (at: number): string => formatted("moment", at);
export const wholeMoment = (at: number): string => formatted("wholeMoment", at);

/** "Today", "Yesterday", or the date. */
export function dayName(at: number): string {
  const days = daysBefore(at, clock.today);
  if (days === 0) return t.today;
  if (days === 1) return t.yesterday;
  return format(days < 300 ? "weekday" : "fullDay").format(at);
}

/** For lists: the time if it was today, otherwise the date. */
export const shortMoment = (at: number): string => (daysBefore(at, clock.today) === 0 ? clockTime(at) : formatted("shortDay", at));
