/** Conversations between people, which the list names after them: direct rooms and group conversations. Functions without side effects. */
import { bodyOf, NOTICES_BOT, type Entry, type Id, type MyRoom, type Seq } from "@rookery/sdk";

/** People in one group conversation, besides the user. */
export const MOST_OTHERS = 19;

export const isConversation = ({ visibility, people }: Pick<MyRoom, "visibility" | "people">): boolean =>
  visibility === "direct" || !!people;

/** Whether this is the direct room in which the server sends its notices. */
export const isNotices = (room: Pick<MyRoom, "peer"> | undefined): boolean => room?.peer?.id === NOTICES_BOT;

/** Whether this is the direct room of the user `me` with themselves. */
export const isOwnNotes = (room: Pick<MyRoom, "peer">, me: Id | undefined): boolean => !!me && room.peer?.id === me;

/** Whether a reminder is only a note. It is stored in the user's own conversation, but is not about that. */
export const isOnlyNote = (target: Seq | undefined, room: Pick<MyRoom, "peer"> | undefined, me: Id | undefined): boolean =>
  !target && !!room && isOwnNotes(room, me);

/** Whether the user can't write, react or change messages there. */
export const isReadOnly = (room: Pick<MyRoom, "peer" | "archived"> | undefined): boolean => !!room?.archived || isNotices(room);

/** Whether users can read a room before they join it. */
export const isReadable = (room: Pick<MyRoom, "visibility" | "durability" | "history">): boolean =>
  room.visibility === "public" && room.durability === "durable" && room.history === "all";

/** The sign of a room in lists without faces. The lock is for encrypted rooms alone. */
export const iconOf = (room: Pick<MyRoom, "visibility" | "people" | "archived">): "archive" | "people" | "message" | "door" | "hash" =>
  room.archived
    ? "archive"
    : room.people
      ? "people"
      : room.visibility === "direct"
        ? "message"
        : room.visibility === "private"
          ? "door"
          : "hash";

/**
 * The name that somebody has given to a group conversation; empty if nobody has. The server names each one after its first people,
 * for clients that don't know groups.
 */
export function chosenName({ name, people = [] }: Pick<MyRoom, "name" | "people">, me: string): string {
  const listed = [me, ...people.map((one) => one.display_name)].filter((one) => `, ${name}, `.includes(`, ${one}, `));
  return listed.length > 1 ? "" : (name ?? "");
}

/** The people who are invited in these entries, and have not answered. */
export function invitedIn(entries: readonly Entry[]): Id[] {
  const changes = new Map(entries.flatMap((entry) => bodyOf(entry, "membership") ?? []).map(({ user, change }) => [user, change]));
  return [...changes].flatMap(([user, change]) => (change === "invited" ? user : []));
}
