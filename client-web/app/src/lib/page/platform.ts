/** What the device is. */

/** Shortcuts have another key there. */
export const isMac = /Mac|iPhone|iPad/.test(navigator.userAgent);

/** One thing at a time fits on the screen. */
export const isNarrow = (): boolean => matchMedia("(max-width: 45em)").matches;
