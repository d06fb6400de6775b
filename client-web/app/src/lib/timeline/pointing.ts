/** Finds the message that an event in a list of messages is about. */
import type { Seq } from "@rookery/sdk";

/** Matches what the page around the element has drawn in a message. It handles its own keys and touches. */
export const PAGE_CONTENT = '[slot^="rookery-message-"]';

export const messageAt = (target: EventTarget | null): HTMLElement | null =>
  target instanceof Element ? (target.closest(PAGE_CONTENT)?.assignedSlot ?? target).closest<HTMLElement>("[data-seq]") : null;

export const seqAt = (target: EventTarget | null): Seq | null => Number(messageAt(target)?.dataset["seq"]) || null;

/** On a touch screen, a message has its buttons after a tap. */
export function focusTapped(event: MouseEvent): void {
  const target = event.target as Element;
  if (event instanceof PointerEvent && event.pointerType === "touch" && !target.closest(`a, button, ${PAGE_CONTENT}`))
    messageAt(target)?.focus({ preventScroll: true });
}
