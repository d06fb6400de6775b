/** The user's rooms with their heads, unread counts and last messages. Functions without side effects. */
import { bodyOf, isImported, isMessage } from "../protocol/bodies.js";
import { defined } from "../runtime/defined.js";
import { applyChange } from "../messages/fold.js";
import { isMentioned } from "../protocol/mentions.js";
import type { MyRoom, Profile, Room } from "../rest/resources.js";
import { isOnlyInThread } from "../protocol/threads.js";
import type { Timeline } from "../messages/timeline.js";
import type { Entry, Head, Id, MembershipChange, PageOfLog, ReadMark, Role, RoomChange, RoomTotals, Seq } from "../protocol/wire.js";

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

/** Joined rooms with entries whose last message is not loaded. */
export const withoutLine = (rooms: RoomMap): Id[] =>
  [...rooms.values()].filter((room) => room.role && !room.last && room.head > 0).map((room) => room.id);

/** Whether a response says that a room has no message. The server also omits one that it can't read now, which unread messages reveal. */
export const hasNoMessage = ({ role, head, last, unread }: MyRoom): boolean => !!role && !!head && !last && !unread;

/** The entries after `seen` that the user has not read, if the list has them all: none, or only the last message. Otherwise null. */
export function unseenIn({ head, read_seq, last, encrypted }: ListedRoom, seen: Seq): Entry[] | null {
  const count = head - Math.max(seen, read_seq);
  if (count <= 0) return [];
  // The list has an encrypted message before it is decrypted.
  return count === 1 && last?.seq === head && !encrypted ? [last] : null;
}

/** Whether the last message of a room, or an edit of it, may be before this page of its newest entries. */
export function isLineBefore({ last }: ListedRoom, { entries, first }: PageOfLog): boolean {
  return !entries.some(isSaid) && (entries[0]?.seq ?? 0) > Math.max(first, (last?.seq ?? 0) + 1);
}

/** Whether `heads` hints at a new log: the head or the read mark has gone back. The frame may also just be late. */
export const mayHaveRestarted = (before: ListedRoom, after: ListedRoom): boolean =>
  after.head < before.head || after.read_seq < before.read_seq;

/** Merges a room from REST into the list. Positions never move back. */
export function listRoom(rooms: RoomMap, room: MyRoom): RoomMap {
  const known = rooms.get(room.id);
  const head = Math.max(room.head ?? 0, known?.head ?? 0);
  const read_seq = Math.max(room.read_seq ?? 0, known?.read_seq ?? 0);
  const told = room.last && isSaid(room.last) ? room.last : null;
  const isLate = (room.head ?? 0) < head && !!known?.last && !!told && isLaterVersion(known.last, told);
  const last = isLate ? known.last : newer(known?.last ?? null, told);
  const isCurrent = !known || (head === room.head && read_seq === room.read_seq);
  const { unread = 0, mentions = 0 } = isCurrent ? room : known;
  // A missing field means that the value is empty, not that it is unchanged.
  const bare = { name: null, topic: null, peer: known?.peer ?? null, ...(known?.people && { people: known.people }) };
  return new Map(rooms).set(room.id, {
    ...bare,
    ...room,
    ...(known?.encrypted && { encrypted: true }),
    head,
    read_seq,
    last,
    unread,
    mentions,
  });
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
  const isNews = (known: Profile) => (news.get(known.id) ?? known) !== known;
  return [...rooms.values()].reduce((all, { id, peer, people }) => {
    if (peer && isNews(peer)) return change(all, id, () => ({ peer: news.get(peer.id)! }));
    return people?.some(isNews) ? change(all, id, () => ({ people: people.map((one) => news.get(one.id) ?? one) })) : all;
  }, rooms);
}

/** Forgets the last message of a room. */
export const dropLine = (rooms: RoomMap, id: Id): RoomMap => change(rooms, id, () => ({ last: null }));

export function dropRoom(rooms: RoomMap, room: Id): RoomMap {
  const rest = new Map(rooms);
  rest.delete(room);
  return rest;
}

/** Applies `heads`. Ignores rooms that are not in the list. */
export function applyHeads(rooms: RoomMap, heads: Head[]): RoomMap {
  return heads.reduce(
    (all, { room, head, unread, mentions = 0 }) =>
      change(all, room, ({ durability, read_seq }) =>
        // An ephemeral room loses its read marks when it restarts. All its entries count, so the count says where the mark is.
        ({ head, unread, mentions, read_seq: durability === "ephemeral" ? head - unread : read_seq }),
      ),
    rooms,
  );
}

/** The log of a room has begun anew, and has reached `head`. */
export function applyReset(rooms: RoomMap, id: Id, head: Seq): RoomMap {
  return applyRead(
    change(rooms, id, (room) => ({ head, last: null, read_seq: Math.min(room.read_seq, head) })),
    id,
    0,
  );
}

/** How many messages are unread, and how many of them mention the user. */
export interface Unread {
  unread: number;
  mentions?: number;
}

/** Counts the unread messages of an open room among the entries that pass `counts`. Null if the timeline does not have all of them. */
export function unreadIn(
  { live, base, hole, entries }: Timeline,
  read: Seq,
  me: Id,
  counts: (entry: Entry) => boolean = () => true,
): Unread | null {
  if (!live || hole || base > read) return null;
  return countUnread(entries.slice(read - base).filter(counts), read, me);
}

/** Counts the unread messages after `read`. */
export function countUnread(entries: readonly Entry[], read: Seq, me: Id): Required<Unread> {
  const unread = entries.filter((entry) => entry.seq > read && entry.from !== me && !entry.masked && isSaid(entry) && !isImported(entry));
  return { unread: unread.length, mentions: unread.filter((entry) => isMentioned(me, entry)).length };
}

/** Whether entries delete something that the user has not read. */
export const deletesUnread = ({ read_seq }: ListedRoom, entries: readonly Entry[]): boolean =>
  entries.some(({ kind, target = 0 }) => kind === "deletion" && target > read_seq);

/** Whether entries may delete an edit of the last message, which brings back an earlier text. */
export const mayUndoEdit = ({ last }: ListedRoom, entries: readonly Entry[]): boolean =>
  !!last?.edited_at && !last.masked && entries.some(({ kind, target = 0 }) => kind === "deletion" && target > last.seq);

/** Applies `read_mark`. `counted`: what is known here. The server's numbers may be older than entries that have arrived since. */
export function applyReadMark(rooms: RoomMap, mark: Pick<ReadMark, "room" | "seq"> & Unread, counted: Unread | null = null): RoomMap {
  const { unread, mentions = 0 } = counted ?? mark;
  return change(rooms, mark.room, (room) => (mark.seq >= room.read_seq ? { read_seq: mark.seq, unread, mentions } : {}));
}

/** Applies the role from `opened`. */
export function applyOpened(rooms: RoomMap, id: Id, role: Role): RoomMap {
  return change(rooms, id, () => ({ role }));
}

/** The user has read up to `seq` on this device; the server has not answered yet. `counted`: as above. */
export function applyRead(rooms: RoomMap, id: Id, seq: Seq, counted: Unread | null = null): RoomMap {
  return change(rooms, id, (room) => {
    const read_seq = Math.max(seq, room.read_seq);
    const most = Math.max(0, room.head - read_seq);
    const { unread, mentions = 0 } = counted ?? room;
    return { read_seq, unread: Math.min(unread, most), mentions: Math.min(mentions, most) };
  });
}

/** Applies entries of a room: its last message and, if they are live, also its head and unread counts. */
export function applyEntries(rooms: RoomMap, id: Id, entries: readonly Entry[], me: Id, live: boolean): RoomMap {
  return change(rooms, id, (room) => {
    const told = entries.reduce((known, entry) => ({ ...known, ...applyEntry(known, entry) }), room);
    const head = Math.max(room.head, entries.at(-1)?.seq ?? 0);
    if (!live) return told;
    // Earlier ones are part of the server's count.
    const { unread, mentions } = countUnread(entries, Math.max(room.head, room.read_seq), me);
    return { ...told, head, unread: room.unread + unread, mentions: room.mentions + mentions };
  });
}

/** Applies the settings and the user's role from entries that are newer than the room's description. */
export function applySettings(rooms: RoomMap, id: Id, entries: readonly Entry[], me: Id): RoomMap {
  const settings = settingsIn(entries, me);
  return Object.keys(settings).length ? change(rooms, id, () => settings) : rooms;
}

/** Whether entries may have changed a room's own data, which they don't contain. */
export const mayChangeData = ({ external_id }: Room, entries: readonly Entry[]): boolean =>
  !!external_id && entries.some(({ kind }) => kind === "room");

/** Whether another user has joined, left, or was invited or removed. */
export function changesMembers(entry: Entry, me: Id): boolean {
  const body = bodyOf(entry, "membership");
  return !!body && body.user !== me && ["joined", "invited", "left", "kicked", "banned"].includes(body.change);
}

function applyEntry(room: ListedRoom, entry: Entry): Partial<ListedRoom> {
  if (isSaid(entry)) return { last: newer(room.last, entry) };
  if (entry.kind === "commit") return { encrypted: true };
  return { last: room.last && applyChange(room.last, entry) };
}

/** The settings and the user's role that these entries set. */
export function settingsIn(entries: readonly Entry[], me: Id): Partial<ListedRoom> {
  return entries.reduce((settings, { kind, body }) => {
    if (kind === "room") return { ...settings, ...named(body as RoomChange | undefined) };
    return kind === "membership" ? { ...settings, ...roleOf(body as MembershipChange | undefined, me) } : settings;
  }, {});
}

function named(change: RoomChange | undefined): Partial<ListedRoom> {
  const { name, topic, visibility, history, slow_mode_s, avatar, archived, permissions } = change ?? {};
  return defined({ name, topic, visibility, history, slow_mode_s, avatar, archived, permissions }) as Partial<ListedRoom>;
}

function roleOf(change: MembershipChange | undefined, me: Id): Partial<ListedRoom> {
  return change?.user === me && change.role ? { role: change.role } : {};
}

/** Whether `a` is the message `b` after a deletion or a further edit. */
function isLaterVersion(a: Entry, b: Entry): boolean {
  return a.seq === b.seq && !b.masked && (!!a.masked || (a.edited_at ?? 0) > (b.edited_at ?? 0));
}

function newer(a: Entry | null, b: Entry | null): Entry | null {
  return !a || (b && b.seq >= a.seq) ? b : a;
}

function change(rooms: RoomMap, id: Id, make: (room: ListedRoom) => Partial<ListedRoom>): RoomMap {
  const room = rooms.get(id);
  return room ? new Map(rooms).set(id, { ...room, ...make(room) }) : rooms;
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
