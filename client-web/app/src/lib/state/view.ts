/** Reads the lists of the client's view, which the server keeps current. */
import { textOf, type Entry, type Id } from "@rookery/sdk";
import { withoutContent } from "../storage/lists.js";
import { BASIC_LISTS, LISTED, rookery } from "./client.js";
import { messages } from "./messages.js";

/** Calls `listener` with each snapshot, and whenever an item under `prefix` changes. `changed`: the rest of the keys of those items. */
export function onView<T>(prefix: string, listener: (items: Map<string, T>, changed: string[], isSnapshot: boolean) => void): () => void {
  const { view } = rookery;
  if (view.isCurrent) listener(view.under(prefix), [...view.under(prefix).keys()], true);
  return view.on("changed", ({ before, isSnapshot }) => {
    const changed = [...before.keys()].flatMap((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : []));
    if (isSnapshot || changed.length) listener(view.under(prefix), changed, isSnapshot);
  });
}

/**
 * Adds the threads that are read to the view, and perhaps the inbox, until the returned function is called. The connection keeps them
 * after that, because each change of the lists costs a snapshot. `onshown` is called with each snapshot that has them.
 */
export function showLists(hasInbox: boolean, onshown: () => void): () => void {
  const { view } = rookery;
  const lists = (view.lists = { ...BASIC_LISTS, only_unread_threads: false, ...(hasInbox && { inbox: LISTED.inbox }) });
  const check = () => (view.shown.only_unread_threads || (hasInbox && !view.shown.inbox) ? view.ask() : onshown());
  const stop = view.on("changed", ({ isSnapshot }) => isSnapshot && check());
  if (view.isCurrent) check();
  return () => {
    stop();
    if (view.lists === lists) view.lists = BASIC_LISTS;
  };
}

/** A message of an item, for `messages.now`. That requests an encrypted message when it is shown, and one whose text may be cut. */
export function listedEntry(room: Id, entry: Entry): Entry {
  if (entry.body && (entry.body["sealed"] || rookery.room(room)?.encrypted))
    return { ...withoutContent(entry), sealed: entry.body, encryption: "waiting" };
  if (!textOf(entry).endsWith("…") && !("blocked" in entry)) messages.learn(room, [entry]);
  return entry;
}
