/** Links that others have written: those to this application stay in its tab, and all others open a new one. */
import type { HTMLAnchorAttributes } from "svelte/elements";
import { isEmbedded } from "../page/host.js";
import { parseRoute, router } from "./route.svelte.js";

/** The hash of an address that leads to a room, a message or an invitation of this server. */
function ownHash(href: string): string | null {
  const page = (address: string) =>
    address
      .split(/[?#]/)[0]!
      .replace(/\/(?:index\.html)?$/, "")
      .toLowerCase();
  const hash = href.slice(href.indexOf("#"));
  return page(href) === page(location.href) && ["room", "invite"].includes(parseRoute(hash).page) ? hash : null;
}

/** The router also follows a link to the place that the address bar has already. */
export function follow(event: MouseEvent, hash: string): void {
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  router.go(hash);
}

/** The attributes of a link besides its `href`, which has been checked. */
export function opening(href: string): HTMLAnchorAttributes {
  const hash = !isEmbedded && ownHash(href);
  return {
    title: href,
    rel: "noopener noreferrer nofollow",
    ...(hash ? { onclick: (event) => follow(event, hash) } : { target: "_blank" }),
  };
}
