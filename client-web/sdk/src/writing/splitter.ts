/** Decides where a long text continues in the next message. Text that was sent can't be taken back, so it never looks ahead. */
import { byteLength } from "../sending/sendable.js";

/** The shares of a message's capacity from which it ends after a paragraph outside a code block, after a line, and after a word. */
const [PARAGRAPH, LINE, WORD] = [0.85, 0.95, 0.99];

/** The marker of the code block that is open after `line`, given the one that was open before it. */
function fenceAfter(fence: string, line: string): string {
  const marker = /^(`{3,}(?!.*`)|~{3,})/.exec(line)?.[0] ?? "";
  if (!fence) return marker;
  return line === marker && marker.startsWith(fence) ? "" : fence;
}

/** The opening line of the code block in which a message ends, if any. The next message repeats it. */
export function openingLine(part = ""): string {
  let [fence, opening] = ["", ""];
  for (const line of part.split("\n")) {
    if (!fence) opening = line;
    fence = fenceAfter(fence, line.trim());
  }
  return fence && `${opening}\n`;
}

/** The text that was split into these messages, without the repeated lines. */
export function joinParts(parts: string[]): string {
  return parts
    .map((part, at) => {
      const opening = openingLine(parts[at - 1]);
      return part.startsWith(opening) ? part.slice(opening.length) : part;
    })
    .join("");
}

export class Splitter {
  #capacity = 0;
  #used = 0;
  #line = "";
  #isAfterBlankLine = false;
  /** The marker that has opened the current code block. */
  #fence = "";

  /** Begins a message whose text may have `capacity` bytes as a JSON string. */
  begin(capacity: number): void {
    [this.#capacity, this.#used, this.#line, this.#fence] = [capacity, 0, "", ""];
  }

  /** The bytes that the current message has left. */
  get free(): number {
    return this.#capacity - this.#used;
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
    this.#fence = fenceAfter(this.#fence, line);
    [this.#line, this.#isAfterBlankLine] = ["", !line];
  }
}
