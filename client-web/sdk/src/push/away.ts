/** Makes the user away while a page or app is hidden, because the server sends no push notifications to a user who is online. */
import type { PresenceStatus } from "../protocol/wire.js";
import type { Rookery } from "../rookery.js";

/** Returns the function that reports whether the page or app is visible. A status that the user has chosen stays. */
export function awayWhenHidden(client: Rookery): (isVisible: boolean) => void {
  let status: PresenceStatus = "online";
  let hasSetAway = false;
  client.on("status", (event) => (status = event.status));
  return (isVisible) => {
    const wasAway = hasSetAway;
    const mayChange = status === "online" || (wasAway && status === "away");
    hasSetAway = mayChange && !isVisible;
    if (mayChange && hasSetAway !== wasAway) client.setStatus((status = wasAway ? "online" : "away"));
  };
}

/** Reports the visibility of the page, now and after each change. */
export function followVisibility(setVisible: (isVisible: boolean) => void): void {
  const report = () => setVisible(!globalThis.document?.hidden);
  globalThis.document?.addEventListener("visibilitychange", report);
  report();
}
