/** What the page shows of a profile, which depends on the kind of account. Functions without side effects. */
import type { Id, Profile, RestRoom } from "@rookery/sdk";

/** The accounts of a backend have generated user names, which mean nothing to anybody. */
export const hasUserName = ({ external, system }: Pick<Profile, "external" | "system">): boolean => !external && !system;

/** Such as `@ada`; empty for a generated name. */
export const handleOf = (profile: Pick<Profile, "name" | "external" | "system"> | undefined): string =>
  profile && hasUserName(profile) ? `@${profile.name}` : "";

/** What is said beside a name. Ordinary accounts and the users of a backend have no label. */
export const kindOf = (profile: Pick<Profile, "bot" | "guest" | "external" | "system"> | undefined): "system" | "bot" | "guest" | null =>
  profile?.system ? "system" : profile?.bot ? "bot" : profile?.guest && !profile.external ? "guest" : null;

type State = Pick<Profile, "disabled" | "suspended">;

/** Why a user reads nothing at present. Lists say so beside the name. */
export const absenceOf = (profile: State | undefined): "disabled" | "suspended" | null =>
  profile?.disabled ? "disabled" : profile?.suspended ? "suspended" : null;

/** Only active users are suggested. */
export const isActive = (profile: State | undefined): boolean => !absenceOf(profile);

/** Whether this author is the backend of a room. Only the server sets these fields, so no user can pass for it. */
export const isSystemIn = (room: Pick<RestRoom, "created_by" | "external_id"> | undefined, author: Id): boolean =>
  room?.external_id !== undefined && room.created_by === author;
