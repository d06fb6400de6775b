/** Streamed messages that have ended before their text was complete. */
import type { Body } from "@rookery/sdk";
import { streamedMarkOf } from "@rookery/sdk/streamed";
import { messageTexts as words } from "../../texts/messages.js";
import { isInOpenCode } from "../markup/markup.js";

/** Whether a part of a long answer ends inside a block of code, which the next part opens again. */
export const continuesInCode = (body: Body, text: string): boolean => streamedMarkOf(body)?.end === "continued" && isInOpenCode(text);

/** Such as "Stopped"; empty for a complete message. */
export function cutOffNote(body: Body): string {
  const end = streamedMarkOf(body)?.end;
  return end === "stopped" ? words.stopped : end === "interrupted" ? words.interrupted : "";
}
