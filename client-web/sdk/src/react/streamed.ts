/** The hook for streamed messages. A page that does not use it does not bundle their code. */
import { useMemo, useSyncExternalStore } from "react";
import { streamedMessages, type StreamedMessage } from "../streamed/messages.js";
import { streamsOf } from "../streamed/streams.js";
import { useRookery } from "./provider.js";
import { useMessages, useOpenRoom, type RoomMessages } from "./rooms.js";
import { NONE } from "./snapshot.js";

export interface StreamedRoomMessages extends Omit<RoomMessages, "messages"> {
  /** Oldest first, and the unfinished ones last. A message keeps its `key` when it ends. */
  messages: readonly StreamedMessage[];
  /** Stops a message whose `unfinished.canStop` is true. Does nothing if it has ended. */
  stop(message: StreamedMessage): Promise<void>;
}

/** `useMessages` with the messages that a backend or bot is still writing. */
export function useStreamedMessages(room: string): StreamedRoomMessages {
  const rookery = useRookery();
  const id = useOpenRoom(rookery, room);
  const subscribe = useMemo(
    () => (changed: () => void) => {
      const offs = [streamsOf(rookery).on("unfinished", changed), rookery.on("messages", changed)];
      return () => offs.forEach((off) => off());
    },
    [rookery],
  );
  const stop = useMemo(
    () =>
      async ({ unfinished }: StreamedMessage) => {
        if (id && unfinished) await streamsOf(rookery).stop(id, unfinished.id);
      },
    [rookery, id],
  );
  return {
    ...useMessages(room),
    messages: useSyncExternalStore(
      subscribe,
      () => (id ? streamedMessages(rookery, id) : NONE),
      () => NONE,
    ),
    stop,
  };
}
