/** A list that leads to pages of its items, and comes back to where the user left it. */
import type { Id } from "@rookery/sdk";
import type { Attachment } from "svelte/attachments";

/** See the top of this file. */
export class Returning {
  /** The item whose page was open last. */
  from: Id | undefined;

  /** For the row of an item: its link gets the keyboard back, which also scrolls to it. */
  row(id: Id): Attachment<HTMLElement> {
    return (row) => {
      if (id !== this.from) return;
      this.from = undefined;
      row.querySelector("a")?.focus();
    };
  }
}
