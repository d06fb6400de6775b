/** Finds the messages that a change of a whole span names. */
import { isMessage, isOnlyInThread, type Id, type Rookery, type Seq } from "@rookery/sdk";
import type { Span } from "./overrides.js";

/** The server keeps so many states in a room. */
const MOST_STATES = 500;
/** The most entries of one request. */
const PAGE = 200;

/** The newest messages of other users that the room shows in a span, oldest first. */
export async function messagesIn({ rest, me }: Rookery, room: Id, { after, upto }: Span): Promise<Seq[]> {
  let found: Seq[] = [];
  for (let end = upto; end > after && found.length < MOST_STATES;) {
    const { entries } = await rest.entries(room, { before: end + 1 }, Math.min(PAGE, end - after));
    const messages = entries.filter((one) => one.seq > after && isMessage(one) && !isOnlyInThread(one) && !one.masked && one.from !== me);
    found = [...messages.map(({ seq }) => seq), ...found];
    end = (entries[0]?.seq ?? 0) - 1;
  }
  return found.slice(-MOST_STATES);
}
