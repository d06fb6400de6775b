/** The inbox items of the view: those that are kept new. With `showLists`, also the newest ones and those that are ticked off. */
import { isOnlyInThread, threadOf, type Id, type InboxState, type Seq } from "@rookery/sdk";
import { isEmbedded } from "../page/host.js";
import { rookery } from "../state/client.js";
import { listedEntry, onView } from "../state/view.js";

export interface ListedItem extends InboxState {
  /** No read mark changes `unread`. */
  has_state: boolean;
}

/** The read mark of a room or thread, if the view has it. */
export const viewedMark = (room: Id, root: Seq | null): Seq | undefined =>
  rookery.view.get<{ read_seq: Seq }>(root ? `threads/${room}/${root}` : `rooms/${room}`)?.read_seq;

/** Whether an item has a state that makes a difference, as in `GET /v1/inbox/states`. An item before its read mark is done anyway. */
export function overridesMark({ room, entry, unread, has_state }: ListedItem): boolean {
  return has_state && (unread || entry.seq > (viewedMark(room, isOnlyInThread(entry) ? threadOf(entry) : null) ?? 0));
}

class ListedInbox {
  /** Null until the first snapshot. */
  items = $state.raw<readonly ListedItem[] | null>(null);
  #byKey = new Map<string, ListedItem>();

  constructor() {
    if (isEmbedded) return;
    onView<ListedItem>("inbox/", (all, changed) => {
      for (const key of changed) {
        const item = all.get(key);
        if (!item) continue;
        const { room, entry, target } = item;
        this.#byKey.set(key, { ...item, entry: listedEntry(room, entry), ...(target && { target: listedEntry(room, target) }) });
      }
      for (const key of this.#byKey.keys()) if (!all.has(key)) this.#byKey.delete(key);
      this.items = [...this.#byKey.values()];
    });
  }
}

export const listedInbox = new ListedInbox();
