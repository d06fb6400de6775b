/** Leads what the user types to a message field, wherever the focus is. */
import { isEmbedded } from "../page/host.js";
import { isShortcut } from "../input/keys.js";

/** Elements that use typed keys themselves. */
const TAKES_KEYS =
  "textarea, select, audio, video, [contenteditable], input:not([type=checkbox], [type=radio], [type=button], [type=file])";
/** While one of these is open, the keys belong to it. */
const ON_TOP = "dialog[open], [popover]";
/** The part of the page that a field belongs to: a room or a thread. */
const PANE = "[data-pane]";
const NAVIGATION = /^(?:Tab|Arrow\w+|Home|End)$/;

/** The field whose pane was used last comes last. */
let fields: HTMLTextAreaElement[] = [];
/** The focus is where a click has left it. The user did not move it there to press Space or Enter. */
let isFocusIncidental = false;

/** Attach it to a message field. */
export function takesTyping(field: HTMLTextAreaElement): () => void {
  fields.push(field);
  return () => void (fields = fields.filter((one) => one !== field));
}

const currentField = (): HTMLTextAreaElement | undefined => fields.findLast((one) => !one.disabled && !one.closest("[inert]"));

/** Focuses the field that typed keys would go to, except on a touch screen, whose keyboard would cover the messages. */
export function focusField(): void {
  if (!matchMedia("(pointer: coarse)").matches) currentField()?.focus({ preventScroll: true });
}

/** Finds a place for the focus if it was lost with a closed panel: `before`, the message field, or else a list. */
export function recoverFocus(before?: Element | null): void {
  if (matchMedia("(pointer: coarse)").matches) return;
  const lists = ["main [tabindex='0']", ".list-view", ".sidebar a.room", ".sidebar button"].map((selector) =>
    document.querySelector(selector),
  );
  for (const place of [before, currentField(), ...lists]) {
    if (document.activeElement === document.body && place instanceof HTMLElement) place.focus({ preventScroll: true });
  }
}

function used({ target }: Event): void {
  const field = fields.find((one) => one.closest(PANE)?.contains(target as Node));
  if (field) fields = [...fields.filter((one) => one !== field), field];
}

function isWriting(event: KeyboardEvent): boolean {
  const { key, ctrlKey, metaKey, altKey } = event;
  if (isShortcut(event, "v")) return true;
  // Windows reports AltGr as Ctrl and Alt.
  if (metaKey || (ctrlKey && !altKey)) return false;
  if (key === " ") return isFocusIncidental || event.target === document.body;
  // It would press a reaction again.
  if (key === "Enter") return isFocusIncidental && (event.target as Element).matches("[role=log] [aria-pressed]");
  return [...key].length === 1 || key === "Dead" || key === "Backspace";
}

function onkeydown(event: KeyboardEvent): void {
  if (NAVIGATION.test(event.key)) isFocusIncidental = false;
  const { target } = event;
  if (
    event.defaultPrevented ||
    !(target instanceof Element) ||
    target.closest(TAKES_KEYS) ||
    !isWriting(event) ||
    document.querySelector(ON_TOP)
  )
    return;
  const field = currentField();
  if (!field) return;
  // The browser gives the character to the element that has the focus after this event.
  field.focus({ preventScroll: true });
  if (event.key !== "Enter") return;
  event.preventDefault();
  field.form?.requestSubmit();
}

if (!isEmbedded) {
  addEventListener(
    "pointerdown",
    (event) => {
      isFocusIncidental = true;
      used(event);
    },
    { capture: true },
  );
  addEventListener("focusin", used);
  addEventListener("keydown", onkeydown);
}
