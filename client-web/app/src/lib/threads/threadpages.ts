/** The pages of one thread. */
import type { Id, Rookery, Seq, Timeline, TimelinePage } from "@rookery/sdk";
import { Pages } from "../timeline/pages.svelte.js";
import type { Shown } from "../timeline/past.js";
import { showThread } from "./thread.js";

export class ThreadPages extends Pages {
  constructor(
    rookery: Rookery,
    room: Id,
    readonly root: Seq,
    private readonly onpage?: (page: TimelinePage) => void,
  ) {
    super(rookery, room, { thread: root });
  }

  shown(timeline: Timeline): Shown {
    return showThread(this.past, timeline);
  }

  protected loaded(page: TimelinePage): void {
    this.onpage?.(page);
  }
}
