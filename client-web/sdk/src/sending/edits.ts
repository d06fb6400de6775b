/** An edit replaces the whole body of its message. So a change of the text has to repeat the rest, from the message's current version. */
import type { Timeline } from "../messages/timeline.js";
import type { Refusal } from "../protocol/refusal.js";
import type { Body, Seq } from "../protocol/wire.js";
import type { Rest } from "../rest/rest.js";
import { ATTEMPTS } from "./outbox.js";
import type { Pending } from "./pending.js";

/** Whether a timeline has a message and its last edit, and both are readable. */
export const knowsEdits = ({ live, base, entries }: Timeline, message: Seq): boolean =>
  live && message > base && !entries.some(({ seq, target, sealed }) => sealed && (seq === message || target === message));

/** The current body of the message that an edit is about, or an error code. */
export async function readTarget(rest: Rest, { room, target, attempts }: Pending): Promise<Body | string> {
  try {
    const [message] = (await rest.messages(room, [target!])).items;
    // Keys may be on their way. The wait is limited, because later messages wait, too.
    if (message?.sealed) return message.encryption === "waiting" && attempts < ATTEMPTS ? "unavailable" : "encrypted";
    return message?.body ?? "not_found";
  } catch (error) {
    const { code = "other" } = error as Refusal;
    return code === "unreachable" ? "unavailable" : code;
  }
}
