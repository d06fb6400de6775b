/** What to say about files that can't be sent or read. */
import { Refusal } from "@rookery/sdk";
import { fileTexts as words } from "../../texts/files.js";
import { t } from "../settings/language.svelte.js";
import { reason, reasonOf } from "../errors/reasons.js";

export const isDamaged = (error: unknown): boolean => error instanceof Refusal && error.code === "damaged";

/** Why an encrypted room takes no files at all; undefined for other codes. */
export const whyNoEncryptedFiles = (code: string): string | undefined => (code === "forbidden" ? words.forbidden : undefined);

/** Why a file was not taken. */
export const fileReasonOf = (code: string, isEncrypted: boolean): string =>
  (isEncrypted && whyNoEncryptedFiles(code)) || (t.fileReasons[code] ?? reasonOf(code));

/** Why a file can't be read. */
export const readReason = (error: unknown): string =>
  isDamaged(error) ? words.damaged : error instanceof Refusal && error.status === 404 ? t.fileGone : reason(error);
