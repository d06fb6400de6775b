/** The blurred pictures that messages contain, until the real ones are loaded. */
import type { Attachment } from "svelte/attachments";
import { thumbHashToDataURL } from "thumbhash";

/** The same message is drawn again and again while the list scrolls. */
const made = new Map<string, string>();
const MOST = 500;

function addressOf(preview: string): string {
  const known = made.get(preview);
  if (known !== undefined) return known;
  let url = "";
  try {
    const bytes = atob(preview.replaceAll("-", "+").replaceAll("_", "/"));
    url = thumbHashToDataURL(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
  } catch {
    // Somebody has written something else there.
  }
  made.set(preview, url);
  if (made.size > MOST) made.delete(made.keys().next().value!);
  return url;
}

/** Paints the background of an element. Through the object model: the page's policy allows no style attributes. */
export const blurred =
  (preview: string | undefined): Attachment<HTMLElement> =>
  (element) => {
    const url = preview && addressOf(preview);
    element.style.backgroundImage = url ? `url("${url}")` : "";
  };
