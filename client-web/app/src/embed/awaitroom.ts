/** Loads the element's room, unless the list has it. */
import { Refusal, type Rookery } from "@rookery/sdk";

/** Least time between two requests. */
const AGAIN_MS = 1_000;
/** After a temporary failure. */
const RETRY_MS = 5_000;

/**
 * Requests the room with the backend's id `name` until it is in the list, or the returned function is called. If the user is no member,
 * it waits for a sign that they may have become one: a new connection, or the head of any room.
 */
export function awaitRoom(rookery: Rookery, name: string, onfailure: (error: unknown, isAbsent: boolean) => void): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isOver = false;
  const later = (ms = AGAIN_MS) => (timer ??= setTimeout(request, ms));

  function request(): void {
    timer = undefined;
    rookery.rest.externalRoom(name).then(
      (room) => rookery.learnRoom(room),
      (error: unknown) => {
        if (isOver) return;
        const isAbsent = error instanceof Refusal && error.status >= 400 && error.status < 429;
        if (!isAbsent) later(RETRY_MS);
        onfailure(error, isAbsent);
      },
    );
  }

  const stops = [rookery.connection.on("ready", () => later()), rookery.on("heads", () => later())];
  request();
  return () => {
    isOver = true;
    clearTimeout(timer);
    for (const stop of stops) stop();
  };
}
