/** Finds a time as people type it, in English or German, at the beginning or the end of a text. Functions without side effects. */
import type { Repeat } from "@rookery/sdk";

/** What a phrase such as "every Monday at 9" says. Each field is set by at most one of its parts. */
export interface Phrase {
  /** From now. Excludes all other fields. */
  minutes?: number;
  /** `days` and `months` count from today. `weekday`: 0 is Sunday. `month`: 0 is January. */
  day?:
    { days: number } | { months: number } | { weekday: number } | { date: number; month?: number | undefined; year?: number | undefined };
  /** `isVague`: the hour may be one of the afternoon. */
  clock?: { hour: number; minute: number; isVague: boolean };
  /** The usual hour of a part of the day, such as the evening. */
  period?: number;
  every?: Repeat["every"];
}

type Groups = Record<string, string | undefined>;

const WEEKDAYS = [
  "sunday|sonntag",
  "monday|montag",
  "tuesday|dienstag",
  "wednesday|mittwoch",
  "thursday|donnerstag",
  "friday|freitag",
  "saturday|samstag|sonnabend",
];
/** Only after a word such as "on": "sun" and "sat" are words, too. */
const SHORT_WEEKDAYS = ["sun|so", "mon|mo", "tues?|di", "wed|mi", "thu(?:rs?)?|do", "fri|fr", "sat|sa"];
const MONTHS = [
  "jan(?:uary?)?",
  "feb(?:ruary?)?",
  "mar(?:ch)?|märz",
  "apr(?:il)?",
  "ma[yi]",
  "jun[ei]?",
  "jul[yi]?",
  "aug(?:ust)?",
  "sep(?:t(?:ember)?)?",
  "o[ck]t(?:ober)?",
  "nov(?:ember)?",
  "de[cz](?:ember)?",
];
const NUMBERS = [
  "an?|one|ein(?:e[mr]?|s)?",
  "two|zwei",
  "three|drei",
  "four|vier",
  "five|fünf",
  "six|sechs",
  "seven|sieben",
  "eight|acht",
  "nine|neun",
  "ten|zehn",
  "eleven|elf",
  "twelve|zwölf",
];
const PERIODS: Record<string, number> = {
  "morning|morgen|früh|vormittag": 9,
  mittag: 12,
  "afternoon|nachmittag": 15,
  "evening|abend": 18,
  "night|nacht": 20,
};

const anyOf = (words: readonly string[]): string => `(?:${words.join("|")})`;
const indexIn = (words: readonly string[], word = ""): number => words.findIndex((one) => new RegExp(`^(?:${one})$`, "iu").test(word));
const numberOf = (text = "0"): number => (/^\d/.test(text) ? Number(text.replace(",", ".")) : indexIn(NUMBERS, text) + 1);
const weekdayOf = (name?: string): number => Math.max(indexIn(WEEKDAYS, name), indexIn(SHORT_WEEKDAYS, name));
const periodOf = (name?: string): Phrase => (name ? { period: Object.values(PERIODS)[indexIn(Object.keys(PERIODS), name)]! } : {});

const COUNT = `(?:\\d{1,4}(?:[.,]\\d)?|${anyOf(NUMBERS)})`;
const MINUTES = "(?:m|mins?|minute[sn]?)\\.?";
const PERIOD = `(?<period>${anyOf(Object.keys(PERIODS))})`;
const AND_PERIOD = `(?: ?${PERIOD})?`;
export const WEEKDAY = anyOf(WEEKDAYS);
const ANY_WEEKDAY = `(?<weekday>${anyOf([...WEEKDAYS, ...SHORT_WEEKDAYS])})`;
const MONTH = `(?<month>${anyOf(MONTHS)})\\.?`;
const DATE = "(?<date>\\d\\d?)(?:st|nd|rd|th|\\.)?";
const YEAR = "(?:,? (?<year>20\\d\\d))?";
const ON = `(?:(?:on|am) )?(?:${WEEKDAY},? )?(?:the |den |dem )?`;
const EVERY = "(?:every|each|jede[nr]?)";
const HOUR = `(?<hour>\\d\\d?|${anyOf(NUMBERS.slice(1))}|one|eins?)`;
/** In "um 9 am Montag", "am" is German. */
const HALF_DAY = `(?<half>[ap]\\.?m\\.?)(?! (?:${WEEKDAY}|nächsten|\\d\\d?\\.|abend|nachmittag|vormittag|morgen))`;

const onDate = ({ date, month, year }: Groups): Phrase => ({
  day: {
    date: Number(date),
    month: month ? (/^\d/.test(month) ? Number(month) - 1 : indexIn(MONTHS, month)) : undefined,
    year: year ? 2000 + (Number(year) % 1000) : undefined,
  },
});

function atClock({ hour, minute = "0", half }: Groups): Phrase {
  const given = numberOf(hour);
  const exact = half && given <= 12 ? (given % 12) + (/^p/i.test(half) ? 12 : 0) : given;
  return { clock: { hour: exact, minute: Number(minute), isVague: !half && !hour!.startsWith("0") } };
}

const PARTS: [pattern: string, read: (groups: Groups) => Phrase][] = [
  [`in (?<count>${COUNT}) ?${MINUTES}`, ({ count }) => ({ minutes: numberOf(count) })],
  [
    `in (?<count>${COUNT}) ?(?:h|hrs?|hours?|std\\.?|stunden?)(?:(?: and| und)? ?(?<more>\\d\\d?) ?${MINUTES}|(?<bare>\\d\\d))?`,
    ({ count, more, bare }) => ({ minutes: numberOf(count) * 60 + numberOf(more ?? bare) }),
  ],
  ["in (?:half an hour|einer halben stunde)", () => ({ minutes: 30 })],
  ["in (?:a quarter of an hour|einer viertelstunde)", () => ({ minutes: 15 })],
  [`in (?<count>${COUNT}) ?(?:d|days?|tag(?:en)?)`, ({ count }) => ({ day: { days: Math.round(numberOf(count)) } })],
  [`in (?<count>${COUNT}) ?(?:w|weeks?|wochen?)`, ({ count }) => ({ day: { days: Math.round(numberOf(count) * 7) } })],
  [`in (?<count>${COUNT}) (?:months?|monat(?:en)?)`, ({ count }) => ({ day: { months: Math.round(numberOf(count)) } })],

  [
    `(?:today|heute)${AND_PERIOD}|this (?<later>morning|afternoon|evening)|to(?<night>night)`,
    ({ period, later, night }) => ({ day: { days: 0 }, ...periodOf(period ?? later ?? night) }),
  ],
  [`(?:tomorrow|tmrw?|morgen)${AND_PERIOD}`, ({ period }) => ({ day: { days: 1 }, ...periodOf(period) })],
  [`(?:(?:the )?day after tomorrow|übermorgen)${AND_PERIOD}`, ({ period }) => ({ day: { days: 2 }, ...periodOf(period) })],
  ["next week|(?:nächste|kommende) woche", () => ({ day: { weekday: 1 } })],
  [`(?<weekday>${WEEKDAY})${AND_PERIOD}`, ({ weekday, period }) => ({ day: { weekday: weekdayOf(weekday) }, ...periodOf(period) })],
  [
    `(?:on|this|next|am|diesen|(?:am )?(?:nächsten|kommenden)) ${ANY_WEEKDAY}${AND_PERIOD}`,
    ({ weekday, period }) => ({ day: { weekday: weekdayOf(weekday) }, ...periodOf(period) }),
  ],
  [`${ON}${DATE} (?:of )?${MONTH}${YEAR}`, onDate],
  [`${ON}${MONTH} ${DATE}${YEAR}`, onDate],
  [`${ON}(?<date>\\d\\d?)\\.(?<month>\\d\\d?)\\.(?<year>20\\d\\d)?`, onDate],
  ["am (?<date>\\d\\d?)\\.(?<month>\\d\\d?)(?:\\.(?<year>\\d\\d))?", onDate],
  [`${ON}(?<year>20\\d\\d)-(?<month>\\d\\d)-(?<date>\\d\\d)`, onDate],
  ["(?:on the|am) (?<date>\\d\\d?)(?:st|nd|rd|th|\\.)", onDate],

  [`(?:at|um|gegen) ${HOUR}(?:[:.](?<minute>\\d\\d))?(?: ?${HALF_DAY}| ?uhr| o['’]clock)?`, atClock],
  [`(?<hour>\\d\\d?)(?:[:.](?<minute>\\d\\d))? ?(?:${HALF_DAY}|uhr)`, atClock],
  ["(?<hour>\\d\\d?):(?<minute>\\d\\d)", atClock],
  [
    "(?:(?:at|um|à) )?(?<hour>\\d\\d?)h(?<minute>\\d\\d)",
    ({ hour, minute }) => ({ clock: { hour: Number(hour), minute: Number(minute), isVague: false } }),
  ],
  ["(?:um )?(?<hour>\\d\\d?) uhr (?<minute>\\d\\d)", atClock],
  [`um halb ${HOUR}`, ({ hour }) => ({ clock: { hour: numberOf(hour) - 1 || 12, minute: 30, isVague: true } })],
  ["(?:at )?noon", () => atClock({ hour: "12" })],
  ["at midnight|um mitternacht", () => ({ clock: { hour: 24, minute: 0, isVague: false } })],
  [`(?:in the|at|am) ${PERIOD}|(?<often>morgen|vormittag|mittag|nachmittag|abend)s`, ({ period, often }) => periodOf(period ?? often)],

  [`${EVERY} (?:day|tag)|everyday|daily|täglich`, () => ({ every: "day" })],
  [`${EVERY} ${PERIOD}`, ({ period }) => ({ every: "day", ...periodOf(period) })],
  [
    `${EVERY} (?:weekday|workday|werktag|wochentag|arbeitstag)${AND_PERIOD}|(?:on )?weekdays|werktags|wochentags`,
    ({ period }) => ({ every: "weekday", ...periodOf(period) }),
  ],
  [`${EVERY} (?:week|woche)|weekly|wöchentlich`, () => ({ every: "week" })],
  [
    `${EVERY} ${ANY_WEEKDAY}${AND_PERIOD}|(?:on |immer )?(?<often>${WEEKDAY})s`,
    ({ weekday, often, period }) => ({ every: "week", day: { weekday: weekdayOf(weekday ?? often) }, ...periodOf(period) }),
  ],
  [`(?:of )?${EVERY} (?:month|monat)|monthly|monatlich`, () => ({ every: "month" })],
];

const compiled = (edged: (pattern: string) => string) =>
  PARTS.map(([pattern, read]) => ({ pattern: new RegExp(edged(`(?:${pattern})`), "iu"), read }));
const AT_EDGE = { start: compiled((pattern) => `^${pattern}[,:]?(?: |$)`), end: compiled((pattern) => `(?:^|,? )${pattern}[.!]?$`) };

const fits = (part: Phrase, phrase: Phrase): boolean =>
  Object.keys(phrase).every((field) => !(field in part) && field !== "minutes" && !("minutes" in part));

/** Takes parts off one edge of a text for as long as they fit together. The text's words are separated by single spaces. */
export function phraseAt(edge: "start" | "end", text: string, phrase: Phrase = {}): { phrase: Phrase; rest: string } {
  const [longest] = AT_EDGE[edge]
    .flatMap(({ pattern, read }) => {
      const found = pattern.exec(text);
      return found ? { length: found[0].length, part: read(found.groups ?? {}) } : [];
    })
    .sort((a, b) => b.length - a.length);
  if (!longest || !fits(longest.part, phrase)) return { phrase, rest: text };
  return phraseAt(edge, edge === "start" ? text.slice(longest.length) : text.slice(0, -longest.length), { ...phrase, ...longest.part });
}
