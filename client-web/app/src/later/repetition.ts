/** Finds the words of a repetition that `phrases.ts` has left in a note. Functions without side effects. */
import { phraseAt, WEEKDAY, type Phrase } from "./phrases.js";

const UNIT =
  `(?:${WEEKDAY}|mon|tues?|wed|thu(?:rs?)?|fri|sat|sun|min(?:ute)?|h(?:ou)?r|(?:week|work)?day|week(?:end)?|fortnight|month|quarter|year|morning|afternoon|evening|night` +
  "|stunde|(?:werk|wochen|arbeits)?tag|woche(?:nende)?|monat|quartal|jahr|morgen|(?:vor|nach)?mittag|abend|nacht)(?:s|e|e?n)?";
const TIMES = "once|twice|\\S+ times|\\d+x|(?:ein|zwei|drei|vier|\\d+-?)mal";
const LIMIT = "until|till?|through|starting(?: on| from)?|beginning|from|except(?: on)?|but not(?: on)?|bis(?: zum)?|ab(?: dem)?|außer";
const AND = "and|or|und|oder|&";

const words = (pattern: string): RegExp => new RegExp(`(?:^| )(?:${pattern})(?:[ ,.:;!]|$)`, "iu");

const REPEATS = words(
  [
    `(?:every|each|jede[nrs]?|alle) (?:(?:\\S+ ){0,2}${UNIT}|\\d+(?:st|nd|rd|th|\\.|h|m|d))`,
    "(?:every|jede[nr]?|alle) (?:other|second|third|fourth|first|last|(?:zweite|dritte|vierte|erste|letzte)[nr]?|\\d+(?: \\S+)?)$",
    `(?:${TIMES}) (?:a|per|am|im|pro|die) ${UNIT}`,
    `${WEEKDAY}s|weekdays|weekends|werktags|wochentags|\\S*(?:stündlich|täglich|wöchentlich|monatlich|jährlich)`,
    `${WEEKDAY} ?(?:to|through|bis|-|–)(?: ?${WEEKDAY}|$)`,
    // In "the weekly report", the word describes the report.
    `(?<!(?:the|our|my|das|zum) )(?:everyday|hourly|daily|nightly|(?:bi-?)?(?:weekly|monthly)|fortnightly|quarterly|yearly|annually)(?=,?$|,? (?:${LIMIT}|${AND}|on|at|in|for|to)\\b)`,
  ].join("|"),
);

/** What limits or multiplies a series, directly before its phrase: "twice daily", "the last Friday of every month". */
const BEFORE_SERIES = words(
  `(?:${LIMIT}|${AND}|${TIMES}|(?:first|second|third|fourth|last|(?:erste|zweite|dritte|vierte|letzte)[nr]?) (?:day|tag))$`,
);
const DURATION = words(`(?:for|für) (?:the next |die nächsten )?\\S+ ${UNIT}|\\S+ ${UNIT} lang`);
const AFTER_LIMIT = new RegExp(`(?<=(?:^| )(?:${LIMIT}) )`, "giu");
const LAST_AND = new RegExp(` (?:${AND})$`, "iu");
const FIRST_AND = new RegExp(`^(?:${AND}) `, "iu");

const hasTimeAt = (edge: "start" | "end", text: string): boolean => phraseAt(edge, text).rest !== text;

/** Whether a request repeats in another way than `phrase` says. `rest`: the text without the phrase, which was at `edge`. Quoted words don't count. */
export function hasUnknownRepetition({ every, day }: Phrase, rest: string, edge: "start" | "end"): boolean {
  const text = rest.replace(/["“„].*["”“]/, '""');
  const hasSecondTime =
    edge === "end"
      ? LAST_AND.test(text) && hasTimeAt("end", text.replace(LAST_AND, ""))
      : FIRST_AND.test(text) && hasTimeAt("start", text.replace(FIRST_AND, ""));
  if (hasSecondTime || REPEATS.test(text)) return true;
  if (!every) return false;
  const isLimited = DURATION.test(text) || [...text.matchAll(AFTER_LIMIT)].some(({ index }) => hasTimeAt("start", text.slice(index)));
  return isLimited || (edge === "end" && BEFORE_SERIES.test(text)) || (every === "month" && !!day && "weekday" in day);
}
