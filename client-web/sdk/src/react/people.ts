/** Hooks for users. `user` is the server's id, such as `message.from.id`. */
import { useEffect, useMemo } from "react";
import type { OwnProfile, Profile } from "../rest/resources.js";
import type { Rookery } from "../rookery.js";
import { snapshots } from "../runtime/snapshots.js";
import type { Id, UserPresence } from "../protocol/wire.js";
import { useRookery } from "./provider.js";
import { useOpenRoom } from "./rooms.js";
import { NONE, useSnapshot } from "./snapshot.js";

/** Receives a user's presence and changes of their profile while the component is mounted. */
function useWatch(rookery: Rookery, user: Id | undefined): void {
  useEffect(() => (user ? rookery.people.watch([user]) : undefined), [rookery, user]);
}

/** Undefined while nobody is signed in. Use its `id` as the `key` of components that hold a user's input, such as a draft. */
export function useMe(): OwnProfile | undefined {
  const rookery = useRookery();
  return useSnapshot(rookery, [], () => rookery.auth.session?.user, undefined);
}

/** Undefined until it is loaded. */
export function useProfile(user: Id | undefined): Profile | undefined {
  const rookery = useRookery();
  useWatch(rookery, user);
  return useSnapshot(rookery, ["people.profiles"], () => (user && rookery.me ? rookery.people.profile(user) : undefined), undefined);
}

/** Undefined until the server has reported it, and without a connection. */
export function usePresence(user: Id | undefined): UserPresence | undefined {
  const rookery = useRookery();
  useWatch(rookery, user);
  return useSnapshot(rookery, ["people.presence"], () => (user ? rookery.people.presence(user) : undefined), undefined);
}

/** The other users who are typing in a room. Keeps the room open while the component is mounted. */
export function useTyping(room: string): readonly Profile[] {
  const rookery = useRookery();
  const id = useOpenRoom(rookery, room);
  const stable = useMemo(() => snapshots<readonly Profile[]>(), []);
  const { people } = rookery;
  const typists = (id: Id) => people.typing(id).flatMap((user) => (user !== rookery.me && people.profile(user)) || []);
  return useSnapshot(rookery, ["people.typing", "people.profiles"], () => (id ? stable("", typists(id)) : NONE), NONE);
}
