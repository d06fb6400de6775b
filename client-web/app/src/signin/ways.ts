/** Signs in with a passkey or at a provider. */
import { SignInFlows, type ProviderResponse } from "@rookery/sdk/signin";
import { chat } from "../lib/chat.svelte.js";
import { PROVIDER_DEVICE, session } from "../lib/state/session.svelte.js";
import { stateOf } from "../lib/page/providerwindow.js";
import { isForServer, parseRoute, router, type ProviderRoute } from "../lib/navigation/route.svelte.js";
import { browser, tab } from "../lib/storage/storage.js";
import { beginHref, needsReauthentication, otherReturnPage } from "./departure.js";
import { enterOrLink, linking } from "./linking.svelte.js";

/** The name of a {@link Departure} in the tab's storage. */
const DEPARTURE = "provider-sign-in";

/** What this tab remembers while it shows the provider's pages. */
export interface Departure {
  state: string | null;
  secret: string;
  /** The hash of the page that the user came for, which may be an invitation. */
  next: string;
  reauthenticate: boolean;
  linkToken?: string | undefined;
}

export const signIn = new SignInFlows(chat.rookery);

export const signInWithPasskey = (): Promise<void> => enterOrLink(() => signIn.withPasskey());

/** Begins a sign-in on the page to which the provider returns. */
export async function signInWithProvider(provider: string, returnUrl: string | undefined): Promise<void> {
  const page = otherReturnPage(returnUrl, location.href);
  if (page) location.assign(page + beginHref(provider, location.hash));
  else await goToProvider(provider);
}

const sessionState = async (device: string): Promise<string> =>
  (await chat.rookery.auth.askAnonymously<{ state: string }>("GET", `/v1/sessions/${device}/state`)).state;

/** Leaves this page, and returns to its present hash after the sign-in. */
export async function goToProvider(
  provider: string,
  options: Partial<Pick<Departure, "reauthenticate" | "linkToken">> = {},
): Promise<void> {
  const earlier = { isWritable: browser.isWritable, isKnown: session.isKnown, device: browser.get(PROVIDER_DEVICE) };
  const reauthenticate = options.reauthenticate ?? (await needsReauthentication(earlier, sessionState));
  const { url, secret } = await (reauthenticate ? signIn.reauthenticate(provider) : signIn.authorize(provider));
  tab.set(DEPARTURE, {
    ...options,
    state: stateOf(new URL(url).search),
    secret,
    next: location.hash || "#/",
    reauthenticate,
  } satisfies Departure);
  location.assign(url);
}

/** What this tab has remembered for a response, once. Null if the tab has not asked for this response. */
export function takeDeparture({ response }: ProviderRoute): Departure | null {
  const departure = tab.get(DEPARTURE) as Departure | null;
  if (departure?.state !== stateOf(response)) return null;
  tab.set(DEPARTURE, null);
  return departure;
}

export function invitationIn(hash: string): ProviderResponse["invite"] {
  const route = parseRoute(hash);
  return route.page === "invite" ? { room: route.room, secret: route.secret } : undefined;
}

/** Opens the page that the user came for. An invitation to the server was used by now, and leads to the user's first room. */
export function arriveAt(next: string): void {
  const isUsed = isForServer(invitationIn(next)?.room ?? "");
  router.replace(isUsed ? "#/" : next);
  if (isUsed) session.openFirstRoom();
}

export const completeSignIn = ({ provider, response }: ProviderRoute, { secret, next, linkToken }: Departure): Promise<void> =>
  session.enter(async () => {
    const { device } = await signIn.withProvider({ provider, response, secret, invite: invitationIn(next), link_token: linkToken });
    browser.set(PROVIDER_DEVICE, device);
    if (linking.provider?.name === provider) linking.setProvider(null);
  });
