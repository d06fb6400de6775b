/** The words for an archived room. Staff and customers know a backend's room as a conversation, which is closed. */
import type { MyRoom } from "@rookery/sdk";
import { t } from "../settings/language.svelte.js";

export const archivedLabel = ({ external_id }: MyRoom): string => (external_id ? t.closed : t.archived);
export const archivedNote = ({ external_id }: MyRoom): string => (external_id ? t.closedNote : t.archivedNote);
