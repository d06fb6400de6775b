/** The URL of an invitation to the server, as colleagues can open it. Functions without side effects. */

/** Whether only this computer can open the URL. */
export const isLocal = (url: string): boolean => /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(new URL(url).hostname);

/** Prefers the address of the page, because the server may know itself by another name; but not if that address is local. */
export function teamLink(fromServer: string, page: string): string {
  const { origin, pathname } = new URL(page);
  return isLocal(page) && !isLocal(fromServer) ? fromServer : origin + pathname + new URL(fromServer).hash;
}
