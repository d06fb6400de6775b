/** User groups such as `@design`. `RoomPeople` expands them into mentions. */
import type { Body, Id, List, Profile } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { MOST_MENTIONED, namesIn } from "../lib/markup/mentions.js";
import { isEmbedded } from "../lib/page/host.js";
import { OnDemand } from "./ondemand.svelte.js";

export interface UserGroup {
  name: string;
  description: string;
  members: Id[];
}

/** The most ids in one request for profiles. */
const QUERY_IDS = 100;

/** Guests and the users of backends may not list them. */
export const userGroups = new OnDemand<List<UserGroup>>("/v1/user-groups", { items: [] }, () => !isEmbedded && !chat.isRestricted);

/** A group's name ends with a letter or a digit, so punctuation after it belongs to the sentence. */
const candidatesIn = (text: string): string[] => [
  ...new Set(
    namesIn(text).map((word) =>
      word
        .slice(1)
        .toLowerCase()
        .replace(/[._-]+$/, ""),
    ),
  ),
];

/** The names in a text that may stand for groups, for `withGroupNames`. The loaded groups can't rule a name out, because they may be outdated. */
export const groupNamesIn = (text: string): string[] => (userGroups.isOffered() ? candidatesIn(text).slice(0, MOST_MENTIONED) : []);

/** The loaded groups with these names. */
export const groupsNamed = (names: readonly string[]): UserGroup[] =>
  names.flatMap((name) => userGroups.value?.items.find((group) => group.name === name) ?? []);

/** The loaded groups that a text names. */
export const groupsIn = (text: string): UserGroup[] => (userGroups.value?.items.length ? groupsNamed(candidatesIn(text)) : []);

/** The field of a body by which readers highlight the groups, without loading any. */
export function groupsFieldFor(text: string): Body {
  const groups = groupsIn(text).map(({ name }) => name);
  return groups.length ? { groups } : {};
}

/** The names in that field. */
export const groupsOf = (body: Body | undefined): string[] => [body?.["groups"]].flat().filter((name) => typeof name === "string");

/** Current profiles, because the page is not told when an account is disabled or renamed. */
export async function loadProfiles(ids: readonly Id[]): Promise<Profile[]> {
  const profiles: Profile[] = [];
  for (let at = 0; at < ids.length; at += QUERY_IDS) profiles.push(...(await chat.rookery.rest.users(ids.slice(at, at + QUERY_IDS))).items);
  return profiles;
}
