/** Lets the optional parts of the SDK ask for their frames. */
import type { Connection } from "./connection.js";

/** Adds a flag to each `identify`. A connection that has identified without it is replaced; not at once, because the caller may be rendering. */
export function askFor(connection: Connection, feature: string): void {
  const others = connection.features;
  let hasAsked = false;
  connection.features = () => ({ ...others?.(), [feature]: (hasAsked = true) });
  const reconnectIfNeeded = () => queueMicrotask(() => {
    if (hasAsked || connection.state !== "ready") return;
    connection.stop();
    connection.start();
  });
  connection.on("ready", reconnectIfNeeded);
  reconnectIfNeeded();
}
