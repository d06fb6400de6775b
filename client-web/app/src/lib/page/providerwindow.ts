/**
 * A signed-in user visits a provider in a window of its own, so that the page keeps what they have typed. The server's
 * Cross-Origin-Opener-Policy cuts the link between the two windows, so the response returns through the browser's storage.
 */
import { router } from "../navigation/route.svelte.js";
import { browser } from "../storage/storage.js";

/** The name of a {@link Visit} in the storage. */
export const VISIT = "provider-visit";

/** The response is useless without the secret, which only the waiting page has. */
export interface Visit {
  state: string | null;
  response?: string;
}

/** The OAuth parameter that a response has in common with its request. */
export const stateOf = (query: string): string | null => new URLSearchParams(query).get("state");

/** If another page waits for the response in this window's URL, passes it on and closes the window. Returns whether it has. */
export function returnToOpener(): boolean {
  const route = router.current;
  const visit = browser.get(VISIT) as Visit | null;
  if (route.page !== "sso" || visit?.state !== stateOf(route.response)) return false;
  router.replace("#/");
  browser.set(VISIT, { ...visit, response: route.response });
  close();
  return true;
}
