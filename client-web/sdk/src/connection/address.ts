/** Addresses of the server. */

/** Null if the text is no URL. Safari 16 lacks `URL.canParse`. */
export function parseUrl(text: string, base?: string): URL | null {
  try {
    return new URL(text, base);
  } catch {
    return null;
  }
}

/**
 * The server's HTTP URL without a slash at the end. Accepts the URL of its WebSocket, too. Without a scheme it is `https`, and `http` on
 * this machine. Nothing and a path mean the page's own origin, and stay as they are.
 */
export function serverUrl(server: string): string {
  const text = server.trim().replace(/(\/v1\/socket)?\/*$/, "");
  if (/^(\/[^/]|$)/.test(text)) return text;
  const [, scheme, rest = ""] = /^(?:(?:([\w+.-]+):)?\/\/)?(.*)/.exec(text)!;
  const isLocal = /^(([\w.-]+\.)?localhost|127\.[\d.]+|\[::1\])([:/]|$)/.test(rest);
  const url = `${scheme?.toLowerCase().replace(/^ws/, "http") ?? (isLocal ? "http" : "https")}://${rest}`;
  // Without the value, which may contain a password.
  if (!/^https?:/.test(url)) throw new TypeError(`the server's URL must begin with https://, http://, wss:// or ws://, not ${scheme}://`);
  if (/[?#]|^[^/]*@/.test(rest)) throw new TypeError("the server's URL must not have a query, a fragment or a user name");
  if (!parseUrl(url) || /^[^/]*:(\/|$)/.test(rest))
    throw new TypeError(`"${server}" is not a server's URL, such as https://chat.example.org`);
  return url;
}

/** The server's URL, also if it is given as a path. Names in storage are made from the given form, and must not change. */
export const withOrigin = (server: string): string => (server.startsWith("/") ? (globalThis.location?.origin ?? "") + server : server);

/** The WebSocket URL of the server at this origin; without one, of the page's own server. */
export function socketUrl(server: string): string {
  const base = server || globalThis.location?.origin || "";
  return `${base.replace(/^http/, "ws")}/v1/socket`;
}

/**
 * Begins the names of what browsers keep for this server: storage, locks and channels belong to an origin, which has several
 * servers if they are under paths. Empty for a server that has its origin for itself.
 */
export function namespace(server: string): string {
  const path = parseUrl(server)?.pathname.replace(/\/$/, "") ?? "";
  // No path has a space, so no name begins with that of another server.
  return path && `${path}/ `;
}
