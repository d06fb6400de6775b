/** Names an author in plain text: in quotations, lists and notifications. */
import type { Profile } from "@rookery/sdk";
import { isolated } from "../markup/direction.js";
import { t } from "../settings/language.svelte.js";
import { absenceOf, kindOf } from "../people/profiles.js";

/** "Bot", "Guest" or "System"; empty for other accounts. */
export function badgeOf(profile: Profile | undefined): string {
  const kind = kindOf(profile);
  return kind ? t[kind] : "";
}

/** The badge in a list of people, which also says "Suspended" or "Disabled". */
export function listBadgeOf(profile: Profile | undefined): string {
  const absence = absenceOf(profile);
  return [badgeOf(profile), absence && t.absences[absence]].filter(Boolean).join(" · ");
}

/** A bot is named as one, because it can have a person's name. */
export const authorName = (profile: Profile | undefined): string =>
  profile?.bot ? `${isolated(profile.display_name)} (${badgeOf(profile)})` : (profile?.display_name ?? "…");
