/** Decides where a long text continues in the next message. Text that was sent can't be taken back, so it never looks ahead. */
import { byteLength } from "../sending/sendable.js";

/** The shares of a message's capacity from which it ends after a paragraph outside a code block, after a line, and after a word. */
const [PARAGRAPH, LINE, WORD] = [0.85, 0.95, 0.99];

export class Splitter {
  #capacity = 0;
  #used = 0;
  #line = "";
  #isAfterBlankLine = false;
  /** The marker that has opened the current code block. */
  #fence = "";

  /** Begins a message whose text may have `capacity` bytes as a JSON string. */
  begin(capacity: number): void {
    [this.#capacity, this.#used] = [capacity, 0];
  }

  /** The beginning of `text` that belongs to the current message. If that is not all of it, the message is full. */
  take(text: string): string {
    let length = 0;
    for (const character of text) {
      const escaped = JSON.stringify(character);
      const bytes = (character < "\x80" ? escaped.length : byteLength(escaped)) - 2;
      if (this.#used + bytes > this.#capacity || this.#endsBefore(character)) break;
      this.#used += bytes;
      length += character.length;
      if (character === "\n") this.#endLine();
      else this.#line += character;
    }
    return text.slice(0, length);
  }

  #endsBefore(character: string): boolean {
    const share = this.#used / this.#capacity;
    if (share < PARAGRAPH || "\r\n".includes(character)) return false;
    if (this.#line) return share >= WORD && this.#line.endsWith(" ") && character !== " ";
    return share >= LINE || (this.#isAfterBlankLine && !this.#fence && character !== " ");
  }

  #endLine(): void {
    const line = this.#line.trim();
    const marker = /^(`{3,}(?!.*`)|~{3,})/.exec(line)?.[0] ?? "";
    if (!this.#fence) this.#fence = marker;
    else if (line === marker && marker.startsWith(this.#fence)) this.#fence = "";
    [this.#line, this.#isAfterBlankLine] = ["", !line];
  }
}
