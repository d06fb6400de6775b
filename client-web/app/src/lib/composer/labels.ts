/**
 * Readable mentions in the message field for a backend's users whose names are ambiguous or not ASCII. Stored texts have their generated
 * user names. Functions without side effects.
 */
import type { Profile } from "@rookery/sdk";
import { aliasOf, namesIn } from "../markup/mentions.js";
import { hasUserName } from "../people/profiles.js";

type Named = Pick<Profile, "name" | "display_name" | "external" | "system">;

const WORD = /[\p{L}\p{M}\p{N}]+/gu;
const MENTION = new RegExp(`@(${WORD.source}(?:[.-]${WORD.source})*)`, "gu");

const shortLabel = ({ display_name }: Named): string => display_name.match(WORD)?.join(".") ?? "user";
const longLabel = (person: Named): string => `${shortLabel(person)}.${person.name.slice(-4)}`;

/** Such as `李明`, or `Sam.4f2a` for a name that could stand for somebody else. */
export function labelOf(person: Named, people: readonly Named[]): string {
  const isUnique = (label: (one: Named) => string) => people.every((other) => other.name === person.name || label(other) !== label(person));
  if (hasUserName(person) || !isUnique(longLabel)) return person.name;
  return !aliasOf(person) && /\P{ASCII}/u.test(shortLabel(person)) && isUnique(shortLabel) ? shortLabel(person) : longLabel(person);
}

/** Replaces only where a name would be a mention, so not in code or addresses. */
function rename(text: string, replacementOf: (word: string) => string | undefined): string {
  return text.replace(MENTION, (whole, word: string, at: number) => {
    const replacement = replacementOf(word);
    const namesWith = (middle: string) => namesIn(text.slice(0, at) + middle + text.slice(at + whole.length)).length;
    return replacement && namesWith("@name") > namesWith("name") ? `@${replacement}` : whole;
  });
}

/** A stored text, for the field. */
export const withLabels = (text: string, people: readonly Named[]): string =>
  rename(text, (word) => people.filter(({ name }) => name === word).map((person) => labelOf(person, people))[0]);

/** The field's text, for storing. */
export const withoutLabels = (text: string, people: readonly Named[]): string =>
  rename(
    text,
    (word) =>
      people.find((one) => !hasUserName(one) && (word === longLabel(one) || (word === shortLabel(one) && word === labelOf(one, people))))
        ?.name,
  );
