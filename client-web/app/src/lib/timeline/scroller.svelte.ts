/**
 * Decides about the scrolling of a long list, and renders only the lines near the screen.
 *
 * It remembers a place: a line and its distance from the upper edge, or the end of the list. Whatever changes (lines, their
 * heights, the size of the window), the place stays where it is. Only the user and `goTo` change it.
 *
 * While the user scrolls, it corrects the space above the lines instead of the scroll position: setting that would end the
 * movement of a wheel or finger. Once the list rests, both are made exact.
 */
import { flushSync } from "svelte";
import { Heights } from "./heights.js";

/** Lines are rendered this far beyond the screen, in pixels. */
const MARGIN = 1_000;
/** New lines are rendered when fewer pixels than this are left. A few at a time, so that no frame is late. */
const RESERVE = 800;
/** So near to the end, the list is there. */
const NEAR_END = 8;
/** Without scrolling for this long, the list rests. */
const REST_MS = 150;
/** Lines may turn out to be so low that more fit on the screen. Each turn renders them. */
const TURNS = 6;

interface Keyed {
  key: string;
}

/** `offset`: pixels from the upper edge of the list to the line; negative if the line begins above. */
export type Place = { key: string; offset: number } | "start" | "end";

export interface ScrollerOptions<T> {
  /** Where the list begins, and where it stays while the user is there. */
  home: "start" | "end";
  /** A list that does not fill the screen stands at its top, though its home is the end. */
  isTopAligned?: boolean;
  /** The height of a line that was never rendered. */
  estimate(line: T, width: number): number;
  /** Whether a line keeps its neighbours when others are added: only such a line can be a place. */
  steady(line: T): boolean;
  /** The key of the line that has replaced a line of the tail. It inherits the place and the height. */
  successorOf?(key: string): string | undefined;
  /** After every movement and change: the first and the last line that are on the screen with their end. */
  moved(first: number, last: number): void;
}

/** See the top of this file. */
export class Scroller<T extends Keyed> {
  rendered = $state.raw<T[]>([]);
  atEnd = $state(true);
  #lines: readonly T[] = [];
  #tail: readonly T[] = [];
  #heights = new Heights();
  #measured = new Map<string, number>();
  #place: Place;
  /** The line of the place, if nothing has moved it. */
  #index = 0;
  #range = { first: 0, last: 0 };
  /** Pixels between where a line is and where `#heights` has it. */
  #shift = 0;
  #resting = true;
  /** The last known scroll position: another one is a movement of the user. */
  #position = 0;
  /** The place was asked for, and not shown yet. */
  #chosen = false;
  #rest: ReturnType<typeof setTimeout> | undefined;
  /** Of the box. Known from the observer, because asking for it would lay out the page once more. */
  #height = 0;
  #width = 0;
  /** The space above and below the rendered lines. */
  #space = { above: -1, below: -1 };
  /** The end of the list is not the end of what there is: more lines may follow, and nothing has to stay there. */
  #open = false;
  #parts: { box: HTMLElement; before: HTMLElement; rows: HTMLElement; after: HTMLElement } | null = null;

  constructor(private readonly options: ScrollerOptions<T>) {
    this.#place = options.home;
  }

  /** Begins to scroll `box`, in which `before` and `after` take the place of what is not rendered in `rows`. */
  attach(box: HTMLElement, before: HTMLElement, rows: HTMLElement, after: HTMLElement): () => void {
    this.#parts = { box, before, rows, after };
    // Runs after the layout and before the screen is painted, so that nobody sees what it corrects. Rendering has to wait
    // for the next frame: it would change what is being observed.
    const observer = new ResizeObserver(() => {
      this.#takeSize();
      if (!this.#arrange(false, false)) requestAnimationFrame(() => this.#arrange());
    });
    observer.observe(box);
    observer.observe(rows);
    this.#takeSize();
    const onscroll = () => this.#scrolled();
    box.addEventListener("scroll", onscroll, { passive: true });
    return () => {
      observer.disconnect();
      box.removeEventListener("scroll", onscroll);
      clearTimeout(this.#rest);
      this.#parts = null;
    };
  }

  /** The lines have changed, from line `from` on. `tail` follows `lines`, and is short. `place` shows another place, as `goTo`. */
  update(lines: readonly T[], from: number, tail: readonly T[], open: boolean, place?: Place): void {
    for (const { key } of this.#tail) this.#passOn(key);
    const kept = Math.min(from, this.#lines === lines ? this.#heights.count : 0, Math.max(0, this.#heights.count - this.#tail.length));
    const fresh: number[] = [];
    for (let at = kept; at < lines.length; at++) fresh.push(this.#guess(lines[at]!));
    for (const line of tail) fresh.push(this.#guess(line));
    this.#heights.splice(kept, fresh);
    [this.#lines, this.#tail, this.#open] = [lines, tail, open];
    if (place) this.#choose(place);
    else this.#replaceLostPlace();
    this.#arrange(true);
  }

  #passOn(key: string): void {
    const [successor, height] = [this.options.successorOf?.(key), this.#measured.get(key)];
    if (!successor) return;
    if (height !== undefined) this.#measured.set(successor, height);
    if (typeof this.#place !== "string" && this.#place.key === key) this.#place = { ...this.#place, key: successor };
  }

  /** If the line of the place is gone, such as a deleted message, the next one that is left stays where it is. */
  #replaceLostPlace(): void {
    const place = this.#place;
    if (typeof place === "string" || this.#find(place.key, this.#index) >= 0) return;
    let { offset } = place;
    const lost = this.rendered.findIndex(({ key }) => key === place.key);
    for (const line of lost < 0 ? [] : this.rendered.slice(lost)) {
      if (this.options.steady(line) && this.#find(line.key, this.#index) >= 0) return void (this.#place = { key: line.key, offset });
      offset += this.#guess(line);
    }
  }

  get place(): Place {
    return this.#place;
  }

  /** Shows another place at once; the home of the list, if there is no such line. */
  goTo(place: Place): void {
    this.#choose(place);
    this.#arrange();
  }

  #choose(place: Place): void {
    this.#place = typeof place === "string" || this.#find(place.key, 0) >= 0 ? place : this.options.home;
    this.#resting = true;
    this.#chosen = true;
  }

  #takeSize(): void {
    const { box, rows } = this.#parts!;
    this.#height = box.clientHeight;
    if (rows.clientWidth !== this.#width) this.#measured.clear();
    this.#width = rows.clientWidth;
  }

  /** Reports what is on the screen again. */
  look(): void {
    this.#arrange();
  }

  /**
   * Lets `change` alter the heights of lines on the screen, while this line stays where it is; without one, the line in the middle.
   * A list that is at its start or end stays there.
   */
  hold(key: string | undefined, change: () => void): void {
    if (this.#parts && typeof this.#place !== "string") {
      const position = this.#parts.box.scrollTop - this.#shift;
      const found = key === undefined ? -1 : this.#find(key, this.#index);
      const offset = found < 0 ? -1 : this.#heights.top(found) - position;
      const isSeen = found >= 0 && offset > -this.#heights.height(found) && offset < this.#height;
      this.#keep(this.#parts.box.scrollTop, isSeen ? found : this.#heights.at(position + this.#height / 2));
    }
    flushSync(change);
    this.#arrange();
  }

  /** Whether nobody is scrolling. */
  get resting(): boolean {
    return this.#resting;
  }

  /** Scrolls just as far as needed to see a whole line. */
  reveal(key: string): void {
    if (!this.#parts) return;
    const { box } = this.#parts;
    const line = this.#find(key, 0);
    if (line < 0) return;
    const top = this.#heights.top(line) + this.#shift - box.scrollTop;
    const lowest = this.#height - this.#heights.height(line);
    if (top < 0 || top > lowest) this.goTo({ key, offset: top < 0 ? 0 : Math.max(0, lowest) });
  }

  #line(at: number): T | undefined {
    return at < this.#lines.length ? this.#lines[at] : this.#tail[at - this.#lines.length];
  }

  #guess(line: T): number {
    return this.#measured.get(line.key) ?? this.options.estimate(line, this.#width);
  }

  #find(key: string, near: number): number {
    if (this.#line(near)?.key === key) return near;
    const line = this.#lines.findIndex((one) => one.key === key);
    if (line >= 0) return line;
    const last = this.#tail.findIndex((one) => one.key === key);
    return last < 0 ? -1 : last + this.#lines.length;
  }

  #scrolled(): void {
    if (!this.#parts) return;
    const { box } = this.#parts;
    if (!this.#hasMoved(box)) return;
    this.#position = box.scrollTop;
    this.#resting = false;
    clearTimeout(this.#rest);
    this.#rest = setTimeout(() => {
      // Otherwise the event of a further movement is on its way.
      this.#resting = !this.#hasMoved(box);
      if (this.#resting) this.#arrange();
    }, REST_MS);
    this.#settle(box);
    this.#arrange();
  }

  /** From now on, the place is what is on the screen. */
  #settle(box: HTMLElement): void {
    const { home } = this.options;
    const left = home === "start" ? box.scrollTop : box.scrollHeight - box.clientHeight - box.scrollTop;
    if (left <= NEAR_END && !this.#open) this.#place = home;
    else this.#keep(box.scrollTop);
  }

  #hasMoved(box: HTMLElement): boolean {
    return Math.abs(box.scrollTop - this.#position) >= 1;
  }

  /** Makes the first steady line on the screen the place, or the first one from line `from` on. */
  #keep(scrollTop: number, from?: number): void {
    const position = scrollTop - this.#shift;
    this.#index = from ?? this.#heights.at(position);
    const end = this.#heights.at(position + this.#height);
    while (this.#index < end && !this.options.steady(this.#line(this.#index)!)) this.#index += 1;
    const line = this.#line(this.#index);
    if (line) this.#place = { key: line.key, offset: this.#heights.top(this.#index) - position };
  }

  /** Where the screen begins, so that the place is where it was. */
  #goal(height: number): number {
    const most = Math.max(0, this.#heights.total - height);
    if (this.#place === "end") return most;
    if (this.#place === "start") return 0;
    const line = this.#find(this.#place.key, this.#index);
    if (line < 0) return most;
    this.#index = line;
    return Math.min(most, Math.max(0, this.#heights.top(line) - this.#place.offset));
  }

  /**
   * Renders what is near the screen, measures it, and puts the place where it belongs. Without `render`, it only measures;
   * it returns false if there is something to render.
   */
  #arrange(changed = false, render = true): boolean {
    const height = this.#height;
    if (!this.#parts || this.#heights.count === 0 || height === 0) return true;
    const { box, rows } = this.#parts;
    let top = this.#goal(height);
    for (let turn = 0; turn < TURNS; turn++) {
      const moved = render && this.#render(top, height, changed && turn === 0);
      // Nothing has changed since the last turn has measured.
      if (turn > 0 && !moved) break;
      // Before the layout that measuring needs: mostly it is the last one.
      this.#reserve();
      this.#measure(rows);
      top = this.#goal(height);
    }
    // A short list stands where it begins.
    const lift = this.options.home === "start" || this.options.isTopAligned ? 0 : Math.max(0, height - this.#heights.total);
    const { first } = this.#range;
    const soft = box.scrollTop - top;
    const exact = this.#resting || typeof this.#place === "string" || first === 0 || this.#heights.top(first) + soft < 0;
    this.#shift = exact ? lift : soft;
    this.#reserve();
    if (exact && Math.abs(box.scrollTop - top) >= 1) box.scrollTop = top;
    if (exact) this.#position = box.scrollTop;
    if (this.#chosen && typeof this.#place !== "string") this.#settle(box);
    // A window that has grown shows the end.
    else if (this.options.home === "end" && this.#resting && !this.#open && top >= this.#heights.total - height) this.#place = "end";
    this.#chosen = false;
    this.atEnd = this.#place === "end" && !this.#open;
    const end = this.#heights.at(top + height - 1);
    this.options.moved(this.#heights.at(top + 1), this.#heights.top(end + 1) > top + height + 2 ? end - 1 : end);
    return this.#isEnough(top, height);
  }

  /** Keeps the space of the lines that are not rendered. */
  #reserve(): void {
    const { before, after } = this.#parts!;
    const { first, last } = this.#range;
    const above = this.#heights.top(first) + this.#shift;
    const below = this.#heights.total - this.#heights.top(last);
    // Less is a rounding error, and would lay out the page for nothing.
    const differs = (one: number, other: number) => Math.abs(one - other) >= 0.01;
    if (differs(above, this.#space.above)) before.style.height = `${(this.#space.above = above)}px`;
    if (differs(below, this.#space.below)) after.style.height = `${(this.#space.below = below)}px`;
  }

  /** Whether all lines on the screen are rendered, and some around it. */
  #isEnough(top: number, height: number): boolean {
    const { first, last } = this.#range;
    const { count } = this.#heights;
    return (
      last <= count &&
      (first === 0 || this.#heights.top(first) <= top - RESERVE) &&
      (last === count || this.#heights.top(last) >= top + height + RESERVE)
    );
  }

  /** Renders the lines from `top` on, if too few are. */
  #render(top: number, height: number, changed: boolean): boolean {
    const enough = this.#isEnough(top, height);
    if (enough && !changed) return false;
    if (!enough)
      this.#range = {
        first: this.#heights.at(top - MARGIN),
        last: Math.min(this.#heights.count, this.#heights.at(top + height + MARGIN) + 1),
      };
    const lines: T[] = [];
    for (let at = this.#range.first; at < this.#range.last; at++) lines.push(this.#line(at)!);
    flushSync(() => (this.rendered = lines));
    return true;
  }

  /** Measures new lines; all of them if the others are not as high together as they were. */
  #measure(rows: HTMLElement): void {
    const { first, last } = this.#range;
    this.#measureThose(rows, (line) => !this.#measured.has(line.key));
    const known = this.#heights.top(last) - this.#heights.top(first);
    if (Math.abs(rows.getBoundingClientRect().height - known) >= 0.5) this.#measureThose(rows, () => true);
  }

  #measureThose(rows: HTMLElement, wanted: (line: T) => boolean): void {
    const { first, last } = this.#range;
    for (let at = first; at < last; at++) {
      const [line, row] = [this.#line(at), rows.children[at - first]];
      if (!line || !row || !wanted(line)) continue;
      const { height } = row.getBoundingClientRect();
      this.#measured.set(line.key, height);
      this.#heights.set(at, height);
    }
  }
}
