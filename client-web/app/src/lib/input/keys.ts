/** Keys on every keyboard: layouts without Latin letters, and input methods. */

/**
 * Hides the keys of an input method, such as the Enter that confirms a conversion, from the whole application. Safari ends the
 * composition before it reports that key, and marks it with the code 229 alone.
 */
export function guardInputMethods(root: Pick<Window, "addEventListener"> = window): void {
  root.addEventListener(
    "keydown",
    (event) => {
      if (!event.isComposing && event.keyCode !== 229) return;
      event.stopPropagation();
      // The browser itself would send a form, or close a dialog.
      if (!event.isComposing && (event.key === "Enter" || event.key === "Escape")) event.preventDefault();
    },
    { capture: true },
  );
}

/** The letter or digit of a shortcut, in lower case. Where the layout has no Latin one on a key, its place on the keyboard counts. */
export function shortcutKey({ key, code }: Pick<KeyboardEvent, "key" | "code">): string {
  if (/^[ -~]$/.test(key)) return key.toLowerCase();
  return /^(?:Key|Digit|Numpad)(.)$/.exec(code)?.[1]!.toLowerCase() ?? key;
}

/** Whether Ctrl or ⌘ is pressed with this letter, and nothing else. */
export const isShortcut = (event: KeyboardEvent, letter: string): boolean =>
  (event.ctrlKey || event.metaKey) && !event.altKey && !event.shiftKey && shortcutKey(event) === letter;
