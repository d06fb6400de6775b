/** Decides how and where a sign-in at a provider begins. Functions without side effects. */

/** What a browser remembers of earlier sessions. */
export interface EarlierSessions {
  /** Whether the browser can store anything. */
  isWritable: boolean;
  /** Whether a user has signed in here before. */
  isKnown: boolean;
  /** The device id of the last sign-in at a provider. A sign-out removes it, which works even in a full storage. */
  device: unknown;
}

/**
 * Whether the provider has to ask who the user is, although the browser may have a session there. In doubt it has to: that session may be
 * the previous user's. `stateOf` asks the server, because a device can be revoked while its page is closed.
 */
export async function needsReauthentication(
  { isWritable, isKnown, device }: EarlierSessions,
  stateOf: (device: string) => Promise<string>,
): Promise<boolean> {
  if (!isWritable) return true;
  if (typeof device !== "string") return isKnown;
  return stateOf(device).then(
    (state) => state === "revoked",
    () => true,
  );
}

/** The page to which providers return, unless that is `page`. Only a page that has begun a sign-in can complete it. */
export function otherReturnPage(returnUrl: string | undefined, page: string): string | undefined {
  const target = returnUrl && new URL(returnUrl.replace(/\/?$/, "/")).href;
  return target === new URL(".", page).href ? undefined : target;
}

/** The hash that makes that page begin the sign-in. It never has a link token: a stranger's would link the user to the stranger's account. */
export const beginHref = (provider: string, next: string): string => `#/sso/${provider}?${new URLSearchParams({ begin: next })}`;

/** The `next` in the query string of such a hash. Null for the response of a provider. */
export function beginningOf(query: string): string | null {
  const next = new URLSearchParams(query).get("begin");
  return next === null || /^#\/(?!sso\/)/.test(next) ? next : "#/";
}
