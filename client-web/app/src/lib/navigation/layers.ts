/** On a phone, Back closes what is open on top: each layer is an entry of the browser's history. What fills the window does so everywhere. */
import { SvelteSet } from "svelte/reactivity";
import { focusedElement, isEmbedded } from "../page/host.js";
import { isNarrow } from "../page/platform.js";
import { router } from "./route.svelte.js";

/** Larger than the numbers before a reload, which the history still has. */
let last = Date.now();
const open = new Set<number>();
const topmost = (): number | undefined => (history.state as { layer?: number } | null)?.layer;

// A layer that another one has replaced leaves its entry behind: Back passes it.
if (!isEmbedded)
  addEventListener("popstate", () => {
    const id = topmost();
    if (id !== undefined && !open.has(id)) router.back();
  });

/** Adds an entry for something that has opened. Returns what has to be called when it has closed. `always`: in wide windows, too. */
export function layer(onback: () => void, always = false): () => void {
  if (isEmbedded || (!always && !isNarrow())) return () => {};
  if (router.isGoingBack) return layerAfterBack(onback, always);
  const id = ++last;
  const before = topmost();
  const state = { ...(history.state as object | null), layer: id };
  // A menu that has just closed leaves its entry to the dialog that it opens.
  if (before !== undefined && !open.has(before)) history.replaceState(state, "");
  else history.pushState(state, "");
  open.add(id);
  const listen = () => {
    // Later layers have larger numbers: this one stays open under them.
    if ((topmost() ?? 0) < id) onback();
  };
  addEventListener("popstate", listen);
  return () => {
    removeEventListener("popstate", listen);
    open.delete(id);
    // Later, because something else may open now. Another page has taken the place of the entry, if one was chosen inside.
    setTimeout(() => {
      if (topmost() === id) router.back();
    });
  };
}

/** The browser is still leaving the entry of another layer, and that step would close this one. */
function layerAfterBack(onback: () => void, always: boolean): () => void {
  const add = () => (closed = layer(onback, always));
  let closed = () => removeEventListener("popstate", add);
  addEventListener("popstate", add, { once: true });
  return () => closed();
}

/** The open dialogs, the topmost last. */
export const modals = new SvelteSet<HTMLDialogElement>();

/** Opens a dialog as a layer. Returns what has to be called when it has closed, which gives the keyboard back. */
export function modal(dialog: HTMLDialogElement, onback: () => void, always = false): () => void {
  const before = focusedElement();
  dialog.showModal();
  modals.add(dialog);
  const closed = layer(onback, always);
  return () => {
    closed();
    modals.delete(dialog);
    if (before instanceof HTMLElement && before.isConnected) before.focus({ preventScroll: true });
  };
}

/**
 * The `onclick` of a dialog. Its own box is only hit beside its content: on the backdrop. The second click of a double click does not
 * count, because the first one may have opened the dialog.
 */
export function closeOnBackdrop({ target, currentTarget, detail }: MouseEvent & { currentTarget: HTMLDialogElement }): void {
  if (target === currentTarget && detail < 2) currentTarget.close();
}
