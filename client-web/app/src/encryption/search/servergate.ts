/**
 * Decides whether the query of a user with encrypted rooms goes to the server. Any word may be meant for an encrypted room, because `in:`
 * can still follow it. So words are sent while they are typed only if the query named nothing but unencrypted rooms before its first word.
 */
import type { ResolvedQuery } from "./names.js";

/** `never`: the server has nothing to search. `on_request`: the user has to ask for it, for each query. */
export type ServerUse = "never" | "on_request" | "while_typing";

/** One for each time that the search is opened. */
export class ServerGate {
  /** Whether the field may have words that were typed for an encrypted room. At first, nothing is known of them. */
  #isPrivate = true;

  /** Call it for every change of the query. Null stands for a query that can't be parsed. */
  decide(query: ResolvedQuery | null, isInEncryptedRoom: boolean): ServerUse {
    if (!query) {
      this.#isPrivate = true;
      return "never";
    }
    const { terms, excluded, names, rooms, namesRooms, hasUnknownRoom } = query;
    const hasWords = terms.length > 0 || excluded.length > 0 || hasUnknownRoom || names.some(({ isRoom }) => !isRoom);
    const isForServer = namesRooms && !hasUnknownRoom && !isInEncryptedRoom && !rooms.some(({ encrypted }) => encrypted);
    this.#isPrivate = hasWords && (this.#isPrivate || !isForServer);
    if (!hasUnknownRoom && rooms.every(({ encrypted }) => encrypted)) return "never";
    return isForServer && !this.#isPrivate ? "while_typing" : "on_request";
  }
}
