/** The user's rooms with their heads, unread counts and last messages. Functions without side effects. */
import { bodyOf, isImported, isMessage } from "../protocol/bodies.js";
import { defined } from "../runtime/defined.js";
import { isMentioned } from "../protocol/mentions.js";
import type { MyRoom, Profile, Room } from "../rest/resources.js";
import { isOnlyInThread } from "../protocol/threads.js";
import type { Entry, Id, RoomTotals, Seq } from "../protocol/wire.js";

/** A room in the list. */
export interface ListedRoom extends MyRoom {
  head: Seq;
  unread: number;
  mentions: number;
  read_seq: Seq;
  last: Entry | null;
}

export type RoomMap = ReadonlyMap<Id, ListedRoom>;

/** Whether the room shows an entry as a message: it may be the last one in the list, and is unread until it is seen. */
export const isSaid = (entry: Pick<Entry, "kind" | "target" | "body">): boolean => isMessage(entry) && !isOnlyInThread(entry);

/** The entries after `seen` that the user has not read, if the list has them all: none, or only the last message. Otherwise null. */
export function unseenIn({ head, read_seq, last, encrypted }: ListedRoom, seen: Seq): Entry[] | null {
  const count = head - Math.max(seen, read_seq);
  if (count <= 0) return [];
  // The list has an encrypted message before it is decrypted.
  return count === 1 && last?.seq === head && !encrypted ? [last] : null;
}

/** A room as the server has described it. A missing field means that the value is empty, not that it is unchanged. */
export const asListed = ({ head = 0, read_seq = 0, unread = 0, mentions = 0, last, ...room }: MyRoom): ListedRoom => ({
  name: null,
  topic: null,
  peer: null,
  ...room,
  head,
  read_seq,
  unread,
  mentions,
  last: last && isSaid(last) ? last : null,
});

/** Merges a room from REST with what the list has. Positions never move back. `hasCounts`: the known counts are the view's, and stay. */
export function merged(known: ListedRoom | undefined, room: MyRoom, hasCounts = false): ListedRoom {
  const told = asListed(room);
  if (!known) return told;
  const isCurrent = told.head >= known.head && told.read_seq >= known.read_seq;
  const { unread, mentions } = isCurrent && !hasCounts ? told : known;
  // A late response may lack an edit or the deletion of the same message.
  const isLater = told.last && told.last.seq >= (known.last?.seq ?? 0) + Number(told.head < known.head);
  return {
    ...told,
    ...defined({ peer: told.peer ?? known.peer, people: told.people ?? known.people, encrypted: known.encrypted || told.encrypted }),
    head: Math.max(told.head, known.head),
    read_seq: Math.max(told.read_seq, known.read_seq),
    last: isLater ? told.last : known.last,
    unread,
    mentions,
  };
}

/** Adds the user's role to an answer that is about the room alone, such as the one to its creation. */
export function withRole(rooms: RoomMap, room: Room | MyRoom, me: Id): MyRoom {
  if ("role" in room) return room;
  const known = rooms.get(room.id);
  const role = known ? known.role : room.created_by === me ? "owner" : null;
  return { ...room, role, ...(known?.state && { state: known.state }) };
}

/** Applies new profiles of the other users in direct rooms and group conversations. */
export function applyProfiles(rooms: RoomMap, profiles: Profile[]): RoomMap {
  const news = new Map(profiles.map((profile) => [profile.id, profile]));
  const renewed = (known: Profile) => news.get(known.id) ?? known;
  const changed = [...rooms.values()].filter(({ peer, people = [] }) => (peer ? [peer] : people).some((known) => renewed(known) !== known));
  if (!changed.length) return rooms;
  const all = new Map(rooms);
  for (const room of changed)
    all.set(room.id, { ...room, ...(room.peer ? { peer: renewed(room.peer) } : { people: room.people!.map(renewed) }) });
  return all;
}

/** How many messages are unread, and how many of them mention the user. */
export interface Unread {
  unread: number;
  mentions: number;
}

/** Counts the unread messages after `read`. */
export function countUnread(entries: readonly Entry[], read: Seq, me: Id): Unread {
  const unread = entries.filter((entry) => entry.seq > read && entry.from !== me && !entry.masked && isSaid(entry) && !isImported(entry));
  return { unread: unread.length, mentions: unread.filter((entry) => isMentioned(me, entry)).length };
}

/** A room with a read mark that its counts may lack. `counted`: the messages after that mark, if they are known. */
export function withMark(room: ListedRoom, seq: Seq, counted?: Unread): ListedRoom {
  if (seq <= room.read_seq) return room;
  const { unread, mentions } = counted ?? { unread: Math.max(0, room.head - seq), mentions: Math.max(0, room.head - seq) };
  return { ...room, read_seq: seq, unread: Math.min(room.unread, unread), mentions: Math.min(room.mentions, mentions) };
}

/** The user has read up to `seq` on this device, and the server has not heard of it. */
export function applyRead(rooms: RoomMap, id: Id, seq: Seq): RoomMap {
  const room = rooms.get(id);
  return room ? new Map(rooms).set(id, withMark(room, seq)) : rooms;
}

/** Whether another user has joined, left, or was invited or removed. */
export function changesMembers(entry: Entry, me: Id): boolean {
  const body = bodyOf(entry, "membership");
  return !!body && body.user !== me && ["joined", "invited", "left", "kicked", "banned"].includes(body.change);
}

export function totalsOf(rooms: readonly ListedRoom[]): RoomTotals {
  const sum = (count: (room: ListedRoom) => number) => rooms.reduce((sum, room) => sum + (room.role ? count(room) : 0), 0);
  return {
    rooms: sum(() => 1),
    unread_rooms: sum(({ unread }) => Math.sign(unread)),
    unread: sum(({ unread }) => unread),
    mentions: sum(({ mentions }) => mentions),
  };
}

/** Newest first: by the last message, or else by the creation of the room. */
export function inOrder(rooms: RoomMap): ListedRoom[] {
  const moment = (room: ListedRoom) => room.last?.at ?? room.created_at;
  return [...rooms.values()].sort((a, b) => moment(b) - moment(a) || (a.id < b.id ? -1 : 1));
}
