/** Keeps what happens in the element from the page around it. */
import { guardInputMethods } from "../lib/input/keys.js";
import { router } from "../lib/navigation/route.svelte.js";

/** What the page has drawn in a message is outside the shadow root, and its events belong to the page. */
const isFromPage = ({ target, currentTarget }: Event): boolean => (currentTarget as ShadowRoot).host.contains(target as Node);

/** The page can't see that a key goes into a field of the shadow root, and would take a `/` for its shortcut. */
function keepKey(event: KeyboardEvent): void {
  const isForPage = event.key === "Escape" || event.key === "Tab" || event.metaKey || (event.ctrlKey && !event.altKey);
  if (!isFromPage(event) && (event.defaultPrevented || !isForPage)) event.stopPropagation();
}

/** Links to messages would change the page's address. */
function keepLink(event: MouseEvent): void {
  const href = (event.target as Element).closest("a")?.getAttribute("href");
  if (!href?.startsWith("#") || isFromPage(event)) return;
  event.preventDefault();
  event.stopPropagation();
  router.go(href);
}

/** Attach it to the outermost element in the shadow root. */
export function guarded(element: HTMLElement): () => void {
  const control = new AbortController();
  const { signal } = control;
  // Svelte calls its handlers from the shadow root, so events have to get that far.
  const root = element.getRootNode() as unknown as HTMLElement;
  guardInputMethods(element);
  for (const type of ["keydown", "keypress", "keyup"] as const) root.addEventListener(type, keepKey, { signal });
  for (const type of ["click", "auxclick"] as const) root.addEventListener(type, keepLink, { signal });
  return () => control.abort();
}
