/** Knows whether an element is on the screen. */
import type { Attachment } from "svelte/attachments";

/** Calls `begin` whenever the element comes into sight, and what that returns when it leaves. */
export const whileOnScreen =
  (begin: () => () => void): Attachment =>
  (element) => {
    let end: (() => void) | null = null;
    const observer = new IntersectionObserver((changes) => {
      end?.();
      end = changes.at(-1)!.isIntersecting ? begin() : null;
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      end?.();
    };
  };
