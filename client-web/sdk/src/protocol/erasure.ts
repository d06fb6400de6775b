/** No entry announces that a user was erased: only the user's profile shows it. */
import type { TimelineItem } from "../messages/pages.js";
import type { Profile } from "../rest/resources.js";

/** The server names erased users in English. */
export const ERASED_NAME = "(erased)";

/** Anybody can choose that name, but only an administrator can disable an account. */
export const isErasedProfile = (profile: Profile | undefined): boolean => !!profile?.disabled && profile.display_name === ERASED_NAME;

/** An erased user's entry without its content. */
export function maskErased<T extends Pick<TimelineItem, "body" | "original" | "sealed" | "masked">>(entry: T): T {
  const { body: _, original: __, sealed: ___, ...bare } = entry;
  return entry.masked ? entry : ({ ...bare, masked: "erased" } as T);
}
