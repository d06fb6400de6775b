/** Names an author in plain text: in quotations, lists and notifications. */
import type { Profile } from "@rookery/sdk";
import { isolated } from "../markup/direction.js";
import { t } from "../settings/language.svelte.js";
import { kindOf } from "../people/profiles.js";

/** "Bot", "Guest" or "System"; empty for other accounts. */
export function badgeOf(profile: Profile | undefined): string {
  const kind = kindOf(profile);
  return kind ? t[kind] : "";
}

/** A bot is named as one, because it can have a person's name. */
export const authorName = (profile: Profile | undefined): string =>
  profile?.bot ? `${isolated(profile.display_name)} (${badgeOf(profile)})` : (profile?.display_name ?? "…");
