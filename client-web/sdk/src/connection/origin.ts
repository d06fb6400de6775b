/** Whether a page and a server belong to the same site: only then do browsers send the server's cookies from that page. */
import { parseUrl } from "./address.js";

/** The page, as far as it matters here: `location` and `document`. */
export interface Page {
  location: { protocol: string; hostname: string };
  document: { cookie: string };
}

const PROBE = "rookery_site";

/** Whether pages here may keep their sign-in in a cookie of the server at this address, which is empty or a path for the page's own. */
export function sharesCookies(server: string, page: Page): boolean {
  if (server === "" || server.startsWith("/")) return true;
  const { protocol, hostname = "" } = parseUrl(server) ?? {};
  const { location, document } = page;
  if (protocol !== location.protocol) return false;
  return hostname === location.hostname || isSite(commonDomain(hostname, location.hostname), document);
}

/** The part that two names have in common at their end, such as `example.org`. */
function commonDomain(one: string, other: string): string {
  return !one || `.${other}`.endsWith(`.${one}`) ? one : commonDomain(one.replace(/[^.]*\.?/, ""), other);
}

/**
 * Whether a domain belongs to one owner, unlike `co.uk` or `github.io`. Browsers have the list of these, and show it in one
 * way only: they refuse cookies for them.
 */
function isSite(domain: string, document: Page["document"]): boolean {
  if (!domain.includes(".") || /^[\d.]+$/.test(domain)) return false;
  const cookie = `${PROBE}=1; Domain=${domain}; Path=/; SameSite=Strict`;
  try {
    document.cookie = cookie;
    const isAccepted = document.cookie.includes(`${PROBE}=1`);
    document.cookie = `${cookie}; Max-Age=0`;
    return isAccepted;
  } catch {
    // Pages in a sandbox have no cookies.
    return false;
  }
}
