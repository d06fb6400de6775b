/** Signs in with a passkey or at a provider. */
import { SignInFlows, type ProviderResponse } from "@rookery/sdk/signin";
import { chat } from "../lib/chat.svelte.js";
import { stateOf } from "../lib/page/providerwindow.js";
import { isForServer, router, type ProviderRoute } from "../lib/navigation/route.svelte.js";
import { tab } from "../lib/storage/storage.js";

/** The name of a {@link Departure} in the tab's storage. */
const DEPARTURE = "provider-sign-in";

/** What this tab remembers while it shows the provider's pages. */
interface Departure {
  state: string | null;
  secret: string;
  /** The hash of the page that the user came for. */
  next: string;
}

export const signIn = new SignInFlows(chat.rookery);

export const signInWithPasskey = (): Promise<void> => chat.enter(() => signIn.withPasskey());

export async function goToProvider(provider: string): Promise<void> {
  const { url, secret } = await signIn.authorize(provider);
  const route = router.current;
  // The provider decides who gets an account, so an invitation to the server has no further use.
  const next = route.page === "invite" && isForServer(route.room) ? "" : location.hash;
  tab.set(DEPARTURE, { state: stateOf(new URL(url).search), secret, next: next || "#/" } satisfies Departure);
  location.assign(url);
}

/** Completes a response with what this tab has remembered, once. Null if the tab has not asked for this response. */
export function takeReturn({ provider, response }: ProviderRoute): { response: ProviderResponse; next: string } | null {
  const departure = tab.get(DEPARTURE) as Departure | null;
  if (departure?.state !== stateOf(response)) return null;
  tab.set(DEPARTURE, null);
  return { response: { provider, secret: departure.secret, response }, next: departure.next };
}
