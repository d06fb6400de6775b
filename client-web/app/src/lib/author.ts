/** Names an author in plain text: in quotations, lists and notifications. */
import type { Profile } from "@rookery/sdk";
import { isolated } from "./direction.js";
import { t } from "./language.svelte.js";

/** A bot is named as one, because it can have a person's name. */
export const authorName = (profile: Profile | undefined): string =>
  profile?.bot ? `${isolated(profile.display_name)} (${t.bot})` : (profile?.display_name ?? "…");
