/** Addresses of the server. */

/** Null if the text is no URL. Safari 16 lacks `URL.canParse`. */
export function parseUrl(text: string, base?: string): URL | null {
  try {
    return new URL(text, base);
  } catch {
    return null;
  }
}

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
