/** A finger that rests on something, in place of the pointer that a touch screen lacks. */
import type { Attachment } from "svelte/attachments";

const LONG_MS = 450;

/** Calls `onpress` after a long touch, and keeps the click that would follow from happening. `except`: a selector of what is inside and has its own use for it. */
export function longPress(onpress: (element: HTMLElement) => void, except?: string): Attachment<HTMLElement> {
  return (element) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isLong = false;
    const stopping = new AbortController();
    const on = (type: string, listener: (event: Event) => void) => element.addEventListener(type, listener, { signal: stopping.signal });
    const swallow = (event: Event) => {
      if (!isLong) return;
      event.preventDefault();
      event.stopPropagation();
    };
    on("pointerdown", (event) => {
      isLong = false;
      if ((event as PointerEvent).pointerType === "mouse" || (except && (event.target as Element).closest(except))) return;
      clearTimeout(timer);
      timer = setTimeout(() => {
        isLong = true;
        onpress(element);
      }, LONG_MS);
    });
    for (const type of ["pointerup", "pointercancel", "pointerleave"]) on(type, () => clearTimeout(timer));
    for (const type of ["touchend", "click", "contextmenu"]) on(type, swallow);
    on("keydown", () => (isLong = false));
    return () => {
      clearTimeout(timer);
      stopping.abort();
    };
  };
}
