/** Where the user was in this browser: the last room, and the place in each room or thread that they left before its end. */
import type { Id, Seq } from "@rookery/sdk";
import { account } from "../storage/account.js";
import type { Place } from "../timeline/scroller.svelte.js";

const LAST_ROOM = "last_room";
const PLACES = "places";
/** Beyond this number, the oldest places are forgotten. */
const MOST_PLACES = 200;

/** `read`: the read mark at that time. */
export interface KeptPlace {
  place: Place;
  read: Seq;
}

/** `thread`: the one that was open beside the room. */
export interface LastRoom {
  room: Id;
  thread?: Seq | undefined;
}

const places = (): [key: string, kept: KeptPlace][] => (account.get(PLACES) as [string, KeptPlace][] | null) ?? [];

export const keptPlace = (key: string): KeptPlace | undefined => places().find(([one]) => one === key)?.[1];

/** The end is no place to return to: what is new by then comes first. */
export function keepPlace(key: string, kept: KeptPlace): void {
  const all = places();
  const others = all.filter(([one]) => one !== key);
  if (kept.place !== "end") account.set(PLACES, [...others, [key, kept]].slice(-MOST_PLACES));
  else if (others.length < all.length) account.set(PLACES, others);
}

export const lastRoom = (): LastRoom | null => account.get(LAST_ROOM) as LastRoom | null;

export const keepLastRoom = (last: LastRoom | null): void => account.set(LAST_ROOM, last);
