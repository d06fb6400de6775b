import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { wallTimeOf } from "../src/later/times.js";
import { readEnd, readReminder } from "../src/later/typed.js";

beforeEach(() => void vi.stubEnv("TZ", "Europe/Berlin"));
afterEach(() => void vi.unstubAllEnvs());

/** A Friday. Two days later, the clocks go forward. */
const NOW = "2027-03-26T10:15+01:00";

function read(text: string, now = NOW): string {
  const result = readReminder(text, Date.parse(now));
  if (typeof result === "string") return result;
  const { date, time } = wallTimeOf(result.at);
  return [`${date.replace("2027-", "")} ${time}`, result.every, result.note].filter(Boolean).join(" | ");
}

test.each([
  ["me to call Bob in 20 minutes", "03-26 10:35 | call Bob"],
  ["me in 1h30m to call Bob", "03-26 11:45 | call Bob"],
  ["tea in 1h30", "03-26 11:45 | tea"],
  ["tea tomorrow 14h30", "03-27 14:30 | tea"],
  ["tea in half an hour", "03-26 10:45 | tea"],
  ["me in an hour about the oven", "03-26 11:15 | the oven"],
  ["me to call Bob at 3", "03-26 15:00 | call Bob"],
  ["me to call Bob at 03:00", "03-27 03:00 | call Bob"],
  ["me to call Bob at 9", "03-27 09:00 | call Bob"],
  ["me to call Bob at 12am", "03-27 00:00 | call Bob"],
  ["me to call Bob at midnight", "03-27 00:00 | call Bob"],
  ["me to call Bob Tomorrow at 2:30 PM.", "03-27 14:30 | call Bob"],
  ["me 7pm tomorrow: call Bob", "03-27 19:00 | call Bob"],
  ["me to call Bob tonight at 9", "03-26 21:00 | call Bob"],
  ["me to call Bob in 2 days", "03-28 09:00 | call Bob"],
  ["me to call Bob on Friday at noon", "04-02 12:00 | call Bob"],
  ["me to call Bob next tue afternoon", "03-30 15:00 | call Bob"],
  ["me to call Bob next week", "03-29 09:00 | call Bob"],
  ["me to call Bob on March 3rd", "2028-03-03 09:00 | call Bob"],
  ["me to call Bob on Thursday, 1 April at 8am", "04-01 08:00 | call Bob"],
  ["me to call Bob 2027-12-24 17:00", "12-24 17:00 | call Bob"],
  ["me at 3 to book the train for Monday", "03-26 15:00 | book the train for Monday"],
  ["me to plan the evening tomorrow", "03-27 09:00 | plan the evening"],
  ['me "Lunch on Monday" in 1 hour', "03-26 11:15 | Lunch on Monday"],
  ["me to stretch every day at 11", "03-26 11:00 | day | stretch"],
  ["me every weekday at 9:30 stand-up", "03-29 09:30 | weekday | stand-up"],
  ["me to water the plants every Friday at 4", "03-26 16:00 | week | water the plants"],
  ["me to pay on the 31st of every month", "03-31 09:00 | month | pay"],
  ["me to send the weekly report tomorrow", "03-27 09:00 | send the weekly report"],
  ["weekly report every Monday", "03-29 09:00 | week | weekly report"],
  ["me to check every door at 9", "03-27 09:00 | check every door"],
  ["me every day at 11 to fetch mail from Bob", "03-26 11:00 | day | fetch mail from Bob"],
  ['"Why does it fail every night?" tomorrow', "03-27 09:00 | Why does it fail every night?"],

  ["mich in einer halben Stunde an den Tee", "03-26 10:45 | den Tee"],
  ["mich in 1,5 Stunden Bob anrufen", "03-26 11:45 | Bob anrufen"],
  ["mich morgen früh Bob anrufen", "03-27 09:00 | Bob anrufen"],
  ["mich heute Abend um 8 daran, dass Bob kommt", "03-26 20:00 | Bob kommt"],
  ["Bob anrufen übermorgen um 14.30 Uhr", "03-28 14:30 | Bob anrufen"],
  ["mich um 3 am Montag Bob anrufen", "03-29 15:00 | Bob anrufen"],
  ["Bob anrufen nächsten Dienstag um halb drei", "03-30 14:30 | Bob anrufen"],
  ["Bob anrufen am 1.4. um 9 Uhr", "04-01 09:00 | Bob anrufen"],
  ["mich am 3. Mai an Bobs Geburtstag", "05-03 09:00 | Bobs Geburtstag"],
  ["mich jeden Morgen um 6 Laufen", "03-27 06:00 | day | Laufen"],
  ["Blumen gießen montags 10 Uhr", "03-29 10:00 | week | Blumen gießen"],
  ["Miete jeden Monat am 1.", "04-01 09:00 | month | Miete"],
])("%s", (text, expected) => {
  expect(read(text)).toBe(expected);
});

test.each([
  ["", "noTime"],
  ["me to call Bob", "noTime"],
  ["me to call Bob at 25:00", "noTime"],
  ["me to call Bob on 30 February", "noTime"],
  ["me to call Bob on 3/4 at 9", "noTime"],
  ["me to call Bob next week on Thursday", "noTime"],
  ["me to call Bob today at 8", "past"],
  ["me to call Bob in 60 weeks", "far"],
  ["me tomorrow", "noNote"],
  ["@bob to call me tomorrow", "forOthers"],
  [`me tomorrow ${"x".repeat(257)}`, "tooLong"],
])("%s is refused instead of guessed", (text, expected) => {
  expect(read(text)).toBe(expected);
});

test.each([
  "pills every day at 8am and 8pm",
  "pills at 8am and 8pm",
  "pills at 8am and 8pm every day",
  "pills twice daily",
  "pills twice a day at 8",
  "water every day until Friday",
  "water until Friday every day",
  "me every day to water until Friday",
  "me every day for 5 days to water",
  "weekly every Monday starting next week",
  "report weekly starting tomorrow",
  "anniversary every year on 3 May",
  "anniversary on 3 May every year",
  "anniversary yearly on 3 May",
  "stretch every 2 hours",
  "me tomorrow at 9 to stretch every day",
  "stand-up Monday to Friday at 9",
  "pay on the last Friday of every month",
  "pay on the last day of every month",
  "me to call Bob every other Monday",
  "me to call Bob every Monday and Thursday",
  "me every Monday and Thursday to call Bob",
  "Bob anrufen jeden zweiten Montag",
  "Tabletten täglich um 8 und um 20 Uhr",
  "Gießen jeden Tag bis Freitag",
  "Planen jeden Montag ab nächste Woche",
  "Jahrestag jedes Jahr am 3. Mai",
  "Jahrestag jährlich am 3. Mai",
  "Müll alle zwei Wochen am Montag",
  "Sport montags und donnerstags",
])("%s is refused, because no reminder repeats like that", (text) => {
  expect(read(text)).toBe("noRepeat");
});

test("a month later is the last day of a shorter month", () => {
  expect(read("pay in a month", "2027-01-31T12:00+01:00")).toBe("02-28 09:00 | pay");
});

test("the end of a pause is a single time", () => {
  const ends = ["until tomorrow", "bis 14h30", "until 3", "until every day", "until lunch", "tomorrow"].map((text) =>
    readEnd(text, Date.parse(NOW)),
  );
  expect(ends).toEqual([...["27T09:00", "26T14:30", "26T15:00"].map((time) => Date.parse(`2027-03-${time}+01:00`)), NaN, NaN, NaN]);
});
