/** Finds the message that an event in a list of messages is about. */
import type { Seq } from "@rookery/sdk";

export const messageAt = (target: EventTarget | null): HTMLElement | null => (target instanceof Element ? target.closest<HTMLElement>("[data-seq]") : null);

export const seqAt = (target: EventTarget | null): Seq | null => Number(messageAt(target)?.dataset["seq"]) || null;

/** On a touch screen, a message has its buttons after a tap. */
export function focusTapped(event: MouseEvent): void {
  const target = event.target as Element;
  if (event instanceof PointerEvent && event.pointerType === "touch" && !target.closest("a, button")) messageAt(target)?.focus({ preventScroll: true });
}
