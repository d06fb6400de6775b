/** Hooks for rooms and their messages. `room` is the product's id of a room, or the server's. */
import { useEffect, useMemo } from "react";
import { defined } from "../runtime/defined.js";
import type { Message } from "../messages/messages.js";
import type { DataOf } from "../protocol/owndata.js";
import type { Rookery } from "../rookery.js";
import type { ListedRoom } from "../rooms/roomlist.js";
import type { Id, Seq } from "../protocol/wire.js";
import { useRookery } from "./provider.js";
import { NONE, useSnapshot } from "./snapshot.js";

export interface RoomMessages {
  /** Oldest first, with those that are being sent. */
  messages: readonly Message[];
  /** The room is open, and new messages arrive. False while it loads, without a connection, and unless the user is a member. */
  isLive: boolean;
  hasOlder: boolean;
  /** Resolves with false if there is no older page, or if it could not be loaded. */
  loadOlder(): Promise<boolean>;
  /** Marks everything that is loaded as read. */
  markRead(): void;
}

export interface RoomSender {
  /** False until the room is in the user's list. It stays true without a connection. */
  canSend: boolean;
  /** Queues a message, and returns its `local` id. Throws unless `canSend`, and if the user has changed since this render. */
  send(text: string, options?: { data?: DataOf<"message">; replyTo?: Seq }): string;
  /** Tells the room that the user is typing. Call it for every key. */
  typing(): void;
}

/** For each client and room, the number of components that keep the room open. */
const holders = new WeakMap<Rookery, Map<Id, number>>();

const find = (rookery: Rookery, room: string) => rookery.externalRoom(room) ?? rookery.room(room);

/** Opens a room until the returned function is called. A room that the application has opened stays open. */
function hold(rookery: Rookery, room: Id): () => void {
  const counts = holders.get(rookery) ?? new Map<Id, number>();
  holders.set(rookery, counts);
  if (!counts.has(room) && rookery.timelines.isOpen(room)) return () => {};
  counts.set(room, (counts.get(room) ?? 0) + 1);
  rookery.open(room);
  return () => {
    const left = counts.get(room)! - 1;
    if (left) return void counts.set(room, left);
    counts.delete(room);
    rookery.closeRoom(room);
  };
}

/** The server's id of a room that the user has joined, and the user. Unlike the room, they don't change with each message. */
export function useMembership(rookery: Rookery, room: string): { id: Id | undefined; me: Id } {
  const joined = (listed?: ListedRoom) => (listed?.role ? listed.id : undefined);
  return { id: useSnapshot(rookery, [], () => joined(find(rookery, room)), undefined), me: useSnapshot(rookery, [], () => rookery.me, "") };
}

/** Keeps a room open while the component is mounted, and returns the server's id of it. */
export function useOpenRoom(rookery: Rookery, room: string): Id | undefined {
  const { id, me } = useMembership(rookery, room);
  useEffect(() => (id ? hold(rookery, id) : undefined), [rookery, id, me]);
  return id;
}

/** The user's rooms, newest first, with their unread counts and last messages. */
export function useRooms(): readonly ListedRoom[] {
  const rookery = useRookery();
  return useSnapshot<readonly ListedRoom[]>(rookery, [], () => rookery.rooms, NONE);
}

/** Undefined until the list is loaded, and while the user is not in the room. */
export function useRoom(room: string): ListedRoom | undefined {
  const rookery = useRookery();
  return useSnapshot(rookery, [], () => find(rookery, room), undefined);
}

/** Keeps the room open while the component is mounted. */
export function useMessages(room: string): RoomMessages {
  const rookery = useRookery();
  const id = useOpenRoom(rookery, room);
  const actions = useMemo(
    () => ({
      loadOlder: async () => !!id && rookery.loadOlderMessages(id).catch(() => false),
      markRead: () => void (id && rookery.markRead(id, rookery.timeline(id).entries.at(-1)?.seq ?? 0)),
    }),
    [rookery, id],
  );
  return {
    messages: useSnapshot(rookery, ["messages"], () => (id ? rookery.messages(id) : NONE), NONE),
    isLive: useSnapshot(
      rookery,
      ["timeline"],
      () => !!id && (rookery.timeline(id).live || (rookery.timelines.isParked(id) && rookery.connection.state === "ready")),
      false,
    ),
    hasOlder: useSnapshot(rookery, ["messages"], () => !!id && rookery.hasOlderMessages(id), false),
    ...actions,
  };
}

export function useSend(room: string): RoomSender {
  const rookery = useRookery();
  const { id, me } = useMembership(rookery, room);
  return useMemo(
    (): RoomSender => ({
      canSend: !!id,
      send(text, { data, replyTo } = {}) {
        if (me !== rookery.me) throw new Error("the user has changed");
        if (!id) throw new Error(`the room ${room} is not in the user's list: check canSend`);
        return rookery.send(id, text, { data, ...defined({ target: replyTo }) });
      },
      typing: () => void (id && rookery.typing(id)),
    }),
    [rookery, room, id, me],
  );
}
