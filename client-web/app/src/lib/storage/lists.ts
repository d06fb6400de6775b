/** What the offline copy has of the inbox, the threads and "Later". Functions without side effects. */
import {
  isMessage,
  type Entry,
  type FollowedThread,
  type Id,
  type ListedRoom,
  type ScheduledItem,
  type Seq,
  type ViewState,
} from "@rookery/sdk";
import type { FeedItem } from "../inbox/feeditem.js";

/** Of each list. The server allows no more scheduled items. */
export const MOST_KEPT = 200;

export interface Lists {
  inbox: readonly FeedItem[];
  threads: readonly FollowedThread[] | null;
  scheduled: ScheduledItem[] | null;
  /** The saved messages and those of reminders. Null: the user can't read it. */
  quoted: readonly { room: Id; seq: Seq; entry: Entry | null }[];
}

export interface Sources {
  room(id: Id): Pick<ListedRoom, "role" | "encrypted"> | undefined;
  /** A message as the page knows it; null if the user can't read it any more. */
  present(room: Id, entry: Entry): Entry | null;
}

/** Has only the user's rooms, and no content of encrypted ones. */
export function listsToStore({ inbox, threads, scheduled, quoted }: Lists, { room: roomOf, present }: Sources): Lists {
  const inOwnRooms = <T extends { room: Id }>(all: readonly T[]): T[] => all.filter(({ room }) => roomOf(room)?.role).slice(0, MOST_KEPT);
  const stored = (room: Id, listed: Entry): Entry => {
    const entry = (isMessage(listed) ? present(room, listed) : listed) ?? { ...withoutContent(listed), masked: "deleted" };
    return !entry.masked && (entry.encryption || roomOf(room)?.encrypted) ? withoutContent(entry) : entry;
  };
  const items = scheduled?.filter(({ room, body, note }) => (body || note ? roomOf(room) && !roomOf(room)!.encrypted : true));
  return {
    inbox: inOwnRooms(inbox).map(({ kind, room, entry, target }) => ({
      kind,
      room,
      entry: stored(room, entry),
      ...(target && { target: stored(room, target) }),
    })),
    threads:
      threads &&
      inOwnRooms(threads).map((thread) => ({ ...thread, root: stored(thread.room, thread.root), last: stored(thread.room, thread.last) })),
    scheduled: items?.length ? items : null,
    quoted: inOwnRooms(quoted).map(({ room, seq, entry }) => ({ room, seq, entry: entry && stored(room, entry) })),
  };
}

/** Without encrypted rooms and their items, such as notes, and messages from before the encryption. The server sends them again. */
export function viewToStore({ items, tags }: ViewState, roomOf: Sources["room"]): ViewState {
  const isPlain = ({ id = "", room = id }: { id?: Id; room?: Id }): boolean => !roomOf(room)?.encrypted;
  const stored = new Map([...items].filter(([, item]) => isPlain(Object(item))));
  return { items: stored, tags: new Map([...tags].filter(([name]) => stored.has(name.split("#")[0]!))) };
}

/** Only what the server knows of an encrypted message. */
export function withoutContent({ seq, at, from, kind, target, body = {} }: Entry): Entry {
  const open = Object.entries(body).filter(([name]) => ["mentions", "thread", "also_in_room"].includes(name));
  return { seq, at, from, kind, ...(target !== undefined && { target }), body: Object.fromEntries(open), sealed: {} };
}
