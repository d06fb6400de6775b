/** People as they are now: profiles, presence, who is typing, and who is blocked. */
import { NOTICES_BOT, OPERATOR, type Id, type MyRoom, type PresenceStatus, type Profile, type StatusText } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { ERASED_NAME, isErasedProfile } from "../../../../sdk/src/protocol/erasure.js";
import { authorName } from "../messages/author.js";
import { isEmbedded } from "../page/host.js";
import { t } from "../settings/language.svelte.js";
import { account } from "../storage/account.js";
import { clock } from "../time/clock.svelte.js";
import { rookery } from "./client.js";
import { session } from "./session.svelte.js";

/** The getter follows a change of the language. */
const translated = (profile: Profile): Profile =>
  profile.display_name === ERASED_NAME
    ? {
        ...profile,
        get display_name() {
          return t.erased;
        },
      }
    : profile;

export const profiles = new SvelteMap<Id, Profile>();
export const presence = new SvelteMap<Id, PresenceStatus>();
export const typing = new SvelteMap<Id, Id[]>();
let erased = $state.raw<ReadonlySet<Id>>(new Set());

rookery.people.on("profiles", (loaded) => {
  for (const one of loaded) {
    profiles.set(one.id, translated(one));
    if (isErasedProfile(one) === erased.has(one.id)) continue;
    erased = new Set(erased.has(one.id) ? [...erased].filter((id) => id !== one.id) : [...erased, one.id]);
  }
});

/** As far as the loaded profiles say. */
export const isErased = (user: Id): boolean => erased.has(user);
/** A new set after each change. */
export const erasedUsers = (): ReadonlySet<Id> => erased;

/** The SDK's list, which the page keeps for the time until its next connection has one. */
const BLOCKED = "blocked";
let blocked = $state.raw<ReadonlySet<Id>>(new Set());

rookery.people.blocked.on("changed", () => {
  blocked = rookery.people.blocked.ids;
  if (!isEmbedded) account.set(BLOCKED, blocked.size ? [...blocked] : null);
});
// The element loads the list before it shows anything.
if (!isEmbedded) account.onenter(() => rookery.people.blocked.set((account.get(BLOCKED) as Id[] | null) ?? []));

export const isBlocked = (user: Id): boolean => blocked.has(user);
/** A new set after each change. */
export const blockedUsers = (): ReadonlySet<Id> => blocked;

/** The present form of a profile that was part of a response. */
export const person = (listed: Profile): Profile => (listed.id === session.me?.id ? session.me : (profiles.get(listed.id) ?? listed));

/** Undefined until it is loaded. That of a copy may be old, so it is asked for, too. */
export function profile(user: Id): Profile | undefined {
  if (user === session.me?.id) return session.me;
  if (user === OPERATOR) return { id: user, name: "", display_name: t.operator, colour: "" };
  const known = profiles.get(user);
  if (!known || session.started) rookery.people.profile(user);
  return known;
}

/** The other user of a direct conversation, as last loaded. */
export function peerOf({ peer }: MyRoom): Profile | undefined {
  return peer ? (profiles.get(peer.id) ?? peer) : undefined;
}

export function name(user: Id): string {
  return user === NOTICES_BOT ? t.serverNotices : (profile(user)?.display_name ?? "…");
}

/** The name above or before a user's words, where there is no room for a badge. It says if the user is a bot. */
export function author(user: Id): string {
  return authorName(profile(user));
}

/** What a user wants others to know now; null for nothing. */
export function statusText(user: Id): StatusText | null {
  const status = profiles.get(user)?.status;
  return status && (status.until ?? Infinity) > clock.now ? status : null;
}

export function colour(user: Id): string {
  return (user === session.me?.id ? session.me.colour : profiles.get(user)?.colour) ?? "#7a7f85";
}
