/** What to say about errors. */
import { Refusal } from "@rookery/sdk";
import { t } from "../settings/language.svelte.js";

/** The text for an error. */
export function reason(error: unknown): string {
  if (!(error instanceof Refusal)) return t.somethingWrong;
  return t.reasons[error.nextStep ?? ""] ?? t.reasons[error.code] ?? error.message;
}

/** What the server has said about single fields of a request. */
export const fieldsOf = (error: unknown): Refusal["fields"] => (error instanceof Refusal ? error.fields : []);

/** Why a picture of a person or room was not changed. */
export const pictureReason = (error: unknown): string =>
  error instanceof Refusal && error.code === "unavailable" ? t.noFilesNow : reason(error);

/** Why a message was not sent. */
export const reasonOf = (code = ""): string => t.messageReasons[code] ?? t.reasons[code] ?? t.refused;

/** Whether the same message would be refused again, whenever it is sent. */
export const isFinal = (code = ""): boolean => ["invalid", "unsupported", "too_large", "type", "infected", "file_gone"].includes(code);
