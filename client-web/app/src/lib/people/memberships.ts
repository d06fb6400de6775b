/** Filters a list of members, and applies changes to it. Functions without side effects. */
import type { Id, Member, MembershipChange, Profile } from "@rookery/sdk";
import { fold } from "../search/fold.js";

/** These end the state that a user was in. */
const NEW_STATES = ["joined", "invited", "left", "kicked", "banned", "unbanned"];

/** Whether a member's names contain a folded text. */
export const hasText = ({ user }: Member, wanted: string): boolean =>
  !wanted || fold(`${user.display_name}\n${user.name}`).includes(wanted);

/** The members in one state after `changes`, which `loaded` may already include. New members come first, once their profiles are known. */
export function withChanges(
  loaded: readonly Member[],
  state: Member["state"],
  changes: readonly MembershipChange[],
  profileOf: (user: Id) => Profile | undefined,
): Member[] {
  const members = new Map(loaded.map((member) => [member.user.id, member]));
  const added = new Set<Id>();
  for (const { user: id, change, role = "member", until = Number.MAX_SAFE_INTEGER } of changes) {
    const member = members.get(id);
    if (change === state) {
      const user = member?.user ?? profileOf(id);
      if (user) members.set(id, member ?? { user, role, state, since_seq: 0 });
      added.add(id);
    } else if (NEW_STATES.includes(change)) members.delete(id);
    else if (member && change === "role") members.set(id, { ...member, role });
    else if (member && (change === "muted" || change === "unmuted"))
      members.set(id, { ...member, muted_until: change === "muted" ? until : null });
  }
  return [...new Set([...[...added].reverse(), ...members.keys()])].flatMap((id) => members.get(id) ?? []);
}
