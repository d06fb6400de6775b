/** What to say about a reported file that can't be read. */
import { Refusal } from "@rookery/sdk";
import { reason } from "../../lib/errors/reasons.js";
import { words } from "../texts/reports.js";

export function whyNotRead(error: unknown): string {
  if (error instanceof Refusal && error.code === "damaged") return words.fileDamaged;
  return error instanceof Refusal && error.status === 404 ? words.filesGone : reason(error);
}
