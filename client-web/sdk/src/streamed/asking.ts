/** Asks the server for the frames of unfinished messages. */
import type { Connection } from "../connection/connection.js";

/** Adds the flag `streamed` to each `identify`. A connection that has identified without it is replaced; not at once, because the caller may be rendering. */
export function askForStreams(connection: Connection): void {
  let hasAsked = false;
  connection.asksForStreams = () => (hasAsked = true);
  const reconnectIfNeeded = () =>
    queueMicrotask(() => {
      if (hasAsked || connection.state !== "ready") return;
      connection.stop();
      connection.start();
    });
  connection.on("ready", reconnectIfNeeded);
  reconnectIfNeeded();
}
