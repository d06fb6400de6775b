/** Changes a text area through the browser's editing commands, so that Undo works. */
import type { Selected } from "./selection.js";

export const selectedIn = ({ value, selectionStart, selectionEnd }: HTMLTextAreaElement): Selected => ({
  text: value,
  start: selectionStart,
  end: selectionEnd,
});

/** Replaces the selection. */
export function insertText(area: HTMLTextAreaElement, added: string): void {
  area.focus();
  if (document.execCommand(added ? "insertText" : "delete", false, added)) return;
  area.setRangeText(added, area.selectionStart, area.selectionEnd, "end");
  area.dispatchEvent(new InputEvent("input", { bubbles: true }));
}

/** Replaces the words that differ, as one step of Undo. Whole words, because browsers move a selection that ends within an emoji. */
export function rewrite(area: HTMLTextAreaElement, { text, start, end }: Selected): void {
  area.focus();
  const [before, after] = [area.value.split(/(\s)/), text.split(/(\s)/)];
  let [from, same] = [0, 0];
  while (same < before.length && before[same] === after[same]) from += before[same++]!.length;
  while (Math.min(before.length, after.length) > same && before.at(-1) === after.at(-1)) for (const words of [before, after]) words.pop();
  if (text !== area.value) {
    area.setSelectionRange(from, before.join("").length);
    insertText(area, after.slice(same).join(""));
  }
  area.setSelectionRange(start, end);
}
