/** Groups and people as parts of a sentence. */
import type { Profile } from "@rookery/sdk";
import { isolated } from "../lib/markup/direction.js";
import { abridged } from "../lib/messages/abridged.js";
import type { GroupReach } from "../lib/people/people.js";
import { t } from "../lib/settings/language.svelte.js";
import { words } from "../texts/team.js";

/** The most people whom a note names. */
const MOST_NAMED = 10;

export const tagsOf = (named: readonly { name: string }[]): string => named.map(({ name }) => `@${name}`).join(", ");

export const listOf = (people: readonly Profile[]): string =>
  abridged(people, MOST_NAMED, ({ display_name }) => isolated(display_name), t.andMore);

/** Sentences about whom the groups of a message have not reached. `missed`: those in the room whom it does not mention. */
export function unreachedNotes({ groups, present, absent }: GroupReach, missed: readonly Profile[]): string[] {
  if (!groups.length) return [];
  const tags = tagsOf(groups);
  const outside = absent.length ? [words.absent(tags, listOf(absent))] : present.length ? [] : [words.nobody(tags)];
  return missed.length ? [...outside, words.missed(tags, listOf(missed))] : outside;
}
