/**
 * Decides whether the query of a user with encrypted rooms goes to the server. Any word may be meant for an encrypted room, because `in:`
 * can still follow it. So words are sent while they are typed only if the query named nothing but unencrypted rooms before its first word,
 * or if the user has chosen that, and nothing has pointed to an encrypted room since the first word.
 */
import type { ResolvedQuery } from "./names.js";

/** `never`: the server has nothing to search. `on_request`: the user has to ask for it, for each query. */
export type ServerUse = "never" | "on_request" | "while_typing";

/** Whether an `in:` names an encrypted room, or an unknown one, which may be a misspelt encrypted room. */
export const mayNameEncryptedRoom = ({ rooms, namesRooms, hasUnknownRoom }: ResolvedQuery): boolean =>
  hasUnknownRoom || (namesRooms && rooms.some(({ encrypted }) => encrypted));

/** One for each time that the search is opened. */
export class ServerGate {
  /** Whether the field may have words that were typed for an encrypted room. At first, nothing is known of them. */
  #isPrivate = true;
  /** Whether the field has words that were there while an encrypted room was open or may have been named. */
  #wasForEncrypted = false;

  /** Call it for every change of the query. Null stands for a query that can't be parsed. `isAlways`: the user's choice. */
  decide(query: ResolvedQuery | null, isInEncryptedRoom: boolean, isAlways = false): ServerUse {
    if (!query) {
      this.#isPrivate = true;
      return "never";
    }
    const { terms, excluded, names, rooms, namesRooms, hasUnknownRoom } = query;
    const hasWords = terms.length > 0 || excluded.length > 0 || hasUnknownRoom || names.some(({ isRoom }) => !isRoom);
    const isForServer = namesRooms && !hasUnknownRoom && !isInEncryptedRoom && !rooms.some(({ encrypted }) => encrypted);
    this.#isPrivate = hasWords && (this.#isPrivate || !isForServer);
    const isForEncrypted = isInEncryptedRoom || mayNameEncryptedRoom(query);
    this.#wasForEncrypted = hasWords && (this.#wasForEncrypted || isForEncrypted);
    if (!hasUnknownRoom && rooms.every(({ encrypted }) => encrypted)) return "never";
    const isAllowed = isAlways && !isForEncrypted && !this.#wasForEncrypted;
    return isAllowed || (isForServer && !this.#isPrivate) ? "while_typing" : "on_request";
  }
}
