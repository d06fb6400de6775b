/** Finds the users and rooms that a query names, among those that this device knows: a request would reveal the words after a name. */
import type { Id, ListedRoom, Profile } from "@rookery/sdk";
import { placesOf } from "./matching.js";
import { termsOf, type Name, type Query } from "./query.js";
import { foldWord, wordsOf } from "./words.js";

export interface Directory {
  me: Id;
  rooms: readonly ListedRoom[];
  people: readonly Profile[];
}

/** A query whose users and rooms are known. */
export interface ResolvedQuery extends Query {
  /** The user's rooms that it searches, encrypted or not. */
  rooms: ListedRoom[];
  /** Whether it has an `in:` without a minus. */
  namesRooms: boolean;
  /** Whether an `in:` names none of the user's rooms. The server may know it as a public room. */
  hasUnknownRoom: boolean;
  /** Null for any author. */
  from: Id[] | null;
  notFrom: Id[];
}

/** Those that a name means, and how many of the following words belong to it. */
interface Match {
  ids: Id[];
  taken: number;
}

const ID = /^[0-9a-f]{32}$/;

export function resolveNames(query: Query, { me, rooms: listed, people }: Directory): ResolvedQuery {
  const rooms = listed.filter(({ role, durability }) => role && durability === "durable");
  const matches = query.names.map((name) => ({ ...name, ...(name.isRoom ? roomsNamed(name, rooms, me) : peopleNamed(name, people, me)) }));
  const idsOf = (isRoom: boolean, isExcluded: boolean): Id[] | null => {
    const chosen = matches.filter((match) => match.isRoom === isRoom && match.isExcluded === isExcluded);
    return chosen.length ? chosen.flatMap(({ ids }) => ids) : null;
  };
  const [inRooms, notInRooms] = [idsOf(true, false), idsOf(true, true)];
  return {
    ...query,
    terms: [...query.terms, ...matches.flatMap(({ following, taken }) => following.slice(taken).flatMap(({ terms }) => terms))],
    rooms: rooms.filter(({ id }) => (!inRooms || inRooms.includes(id)) && !notInRooms?.includes(id)),
    namesRooms: !!inRooms,
    hasUnknownRoom: matches.some(({ isRoom, ids }) => isRoom && !ids.length),
    from: idsOf(false, false),
    notFrom: idsOf(false, true) ?? [],
  };
}

function roomsNamed(name: Name, rooms: ListedRoom[], me: Id): Match {
  const where = (fits: (room: ListedRoom) => unknown) => rooms.filter(fits).map(({ id }) => id);
  if (ID.test(name.text)) return { ids: where(({ id }) => id === name.text), taken: 0 };
  if (!name.text.startsWith("@")) return longestMatch(name, (text) => where((room) => room.name && roomKey(room.name) === roomKey(text)));
  const { ids, taken } = peopleNamed(
    name,
    rooms.flatMap(({ peer }) => peer ?? []),
    me,
  );
  return { ids: where(({ peer }) => peer && ids.includes(peer.id)), taken };
}

const roomKey = (name: string): string => foldWord(name.replace(/^#+/, "")).replaceAll("’", "'");

function peopleNamed(name: Name, people: readonly Profile[], me: Id): Match {
  if (/^me$/i.test(name.text)) return { ids: [me], taken: 0 };
  if (ID.test(name.text)) return { ids: [name.text], taken: 0 };
  const account = people.find((person) => person.name === name.text.replace(/^@+/, "").toLowerCase());
  if (account && name.text.startsWith("@")) return { ids: [account.id], taken: 0 };
  return longestMatch(name, (text, taken) => {
    if (account && !taken) return [account.id];
    const terms = termsOf(text, false);
    return people.filter(({ display_name }) => terms.some((term) => placesOf(term, wordsOf(display_name)).length)).map(({ id }) => id);
  });
}

function longestMatch({ text, following }: Name, find: (text: string, taken: number) => Id[]): Match {
  for (let taken = following.length; ; taken--) {
    const ids = find([text, ...following.slice(0, taken).map((word) => word.text)].join(" "), taken);
    if (ids.length || !taken) return { ids, taken };
  }
}
