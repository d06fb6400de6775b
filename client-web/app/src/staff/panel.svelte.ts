import { MediaQuery } from "svelte/reactivity";

/** The user's choice holds for all rooms, until the page is loaded again. */
let isOpenBeside = $state(true);

/** Whether a backend's room shows its details. Where they would cover the messages, they open only on request. */
export class DetailsPanel {
  readonly covers = new MediaQuery("max-width: 62.5em");
  #isOpenAbove = $state(false);

  get isOpen(): boolean {
    return this.covers.current ? this.#isOpenAbove : isOpenBeside;
  }

  set isOpen(isOpen: boolean) {
    if (this.covers.current) this.#isOpenAbove = isOpen;
    else isOpenBeside = isOpen;
  }
}
