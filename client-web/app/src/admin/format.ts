/** Names, numbers, links and errors as the page shows them. */
import { Refusal, type Profile } from "@rookery/sdk";
import { isolated } from "../lib/markup/direction.js";
import { sizeName } from "../lib/files/files.js";
import { formatTime, language, t } from "../lib/settings/language.svelte.js";
import { hasUserName } from "../lib/people/profiles.js";
import { reason } from "../lib/errors/reasons.js";
import type { Retention } from "./resources.js";
import { words } from "./texts/common.js";

/** An erased account has no display name. */
export const nameOf = ({ display_name, name }: Profile): string => isolated(display_name || name);
/** For questions: two people can have the same display name. */
export const fullNameOf = (profile: Profile): string => (hasUserName(profile) ? `${nameOf(profile)} (@${profile.name})` : nameOf(profile));
export const roomNameOf = ({ name }: { name?: string | null }): string => isolated(name || t.unnamedRoom);

export const number = (value: number): string => value.toLocaleString(language.locale);
export const size = (bytes: number): string => sizeName(bytes, language.locale);
export const date = (at: number): string => formatTime(at, { dateStyle: "medium" });

export const retentionName = ({ max_age_days, max_entries }: Retention): string =>
  [max_age_days && words.keepsDays(max_age_days), max_entries && words.keepsEntries(max_entries)].filter(Boolean).join(" · ") ||
  words.keepsAll;

/** A link from the server, with the address of this page: the server may know itself by another name. */
export const onThisPage = (url: string): string => location.origin + location.pathname + new URL(url).hash;

/** The server's own words say best what is wrong with a field, or what conflicts. */
export function whyRefused(error: unknown): string {
  const fields = error instanceof Refusal && error.code === "invalid" ? error.fields : [];
  const text = fields.map(({ field, message }) => `${field}: ${message}`).join(" · ") || reason(error);
  return text.charAt(0).toUpperCase() + text.slice(1);
}
