/** Where each line of a long list is, from heights that are measured or estimated. */

/** See the top of this file. Positions are in pixels from the top of the list. */
export class Heights {
  #heights: number[] = [];
  #tops = new Float64Array(1024);
  /** The positions up to this line are valid. */
  #valid = 0;

  get count(): number {
    return this.#heights.length;
  }

  get total(): number {
    return this.top(this.count);
  }

  /** Replaces the heights from line `from` on. */
  splice(from: number, heights: readonly number[]): void {
    this.#heights.length = from;
    for (const height of heights) this.#heights.push(height);
    this.#valid = Math.min(this.#valid, from);
  }

  /** Sets one height. Returns whether it has changed. Browsers lay out in 64ths of a pixel. */
  set(line: number, height: number): boolean {
    if (Math.abs(this.#heights[line]! - height) < 0.01) return false;
    this.#heights[line] = height;
    this.#valid = Math.min(this.#valid, line);
    return true;
  }

  height(line: number): number {
    return this.#heights[line] ?? 0;
  }

  /** Where a line begins; for `count`, where the last one ends. */
  top(line: number): number {
    if (this.#tops.length <= this.count) {
      const longer = new Float64Array(this.count * 2);
      longer.set(this.#tops);
      this.#tops = longer;
    }
    for (; this.#valid < line; this.#valid++) this.#tops[this.#valid + 1] = this.#tops[this.#valid]! + this.#heights[this.#valid]!;
    return this.#tops[line]!;
  }

  /** The line at a position; the first or last one for positions outside. */
  at(position: number): number {
    let [low, high] = [0, Math.max(0, this.count - 1)];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.top(middle) <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
