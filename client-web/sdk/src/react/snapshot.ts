/** Renders a component again when something that it reads from the client changes. */
import { useMemo, useSyncExternalStore } from "react";
import type { RookeryEvents } from "../client.js";
import type { PeopleEvents } from "../people.js";
import type { Rookery } from "../rookery.js";

/** A change of the user or of the list of rooms can change every value. */
const ALWAYS = ["session", "signed_out", "rooms"] as const;

type Source = keyof RookeryEvents | `people.${keyof PeopleEvents}`;

/** The same array for every empty list. */
export const NONE: readonly never[] = [];

/** `read` must return the same value until it changes. A server renders `initial`, because reading may start requests. */
export function useSnapshot<T>(rookery: Rookery, sources: Source[], read: () => T, initial: T): T {
  const subscribe = useMemo(
    () => (changed: () => void) => {
      const offs = [...ALWAYS, ...sources].map((source) => {
        const [name, ofPeople] = source.split(".");
        return ofPeople ? rookery.people.on(ofPeople as keyof PeopleEvents, changed) : rookery.on(name as keyof RookeryEvents, changed);
      });
      return () => offs.forEach((off) => off());
    },
    [rookery, ...sources],
  );
  return useSyncExternalStore(subscribe, read, () => initial);
}
