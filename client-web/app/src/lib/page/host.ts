/** The page that the code runs in: the web client's own, or that of another product, inside `<rookery-chat>`. See `embed/element.ts`. */
import type { TokenSource } from "@rookery/sdk";

/** Constant in each build. The address, history, keys and focus of another product's page are not ours to change. */
export const isEmbedded: boolean = import.meta.env.MODE === "embed";

/** The element names its tag in the URL with which it loads this code. */
export const isInbox: boolean = isEmbedded && new URL(import.meta.url).searchParams.get("tag") === "rookery-inbox";

/** Set by the element that uses this copy of the code. */
export const host: { token: TokenSource } = { token: () => null };

/** As `document.activeElement`, but also inside shadow roots. */
export function focusedElement(): Element | null {
  let element = document.activeElement;
  while (element?.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
  return element;
}
