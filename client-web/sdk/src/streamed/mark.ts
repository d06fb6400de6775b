/** The field `streamed` in the body of an entry. Any author can write it, so it speaks only of that author's messages. */
import { isId, isObject } from "../protocol/decode.js";
import type { Body, Id } from "../protocol/wire.js";

export interface StreamedMark {
  /** The id that the message had while it was unfinished. */
  id: Id;
  /** `continued`: the text goes on in a further message. Later versions may add reasons. */
  end: "finished" | "continued" | "stopped" | "interrupted" | (string & {});
}

/** Null unless the body is that of a streamed message. */
export function streamedMarkOf(body: Body | undefined): StreamedMark | null {
  const mark = body?.["streamed"];
  return isObject(mark) && isId(mark["id"]) && typeof mark["end"] === "string" ? (mark as unknown as StreamedMark) : null;
}

/** The same for an unfinished message and its entry. An author can repeat an id, so use the key only for the first such entry. */
export const streamedKey = (from: Id, id: Id): string => `s${from}${id}`;
