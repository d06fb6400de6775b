/** Something that the user has asked for in a form or dialog: whether it is running, and how it has ended. */
export class Attempt {
  busy = $state(false);
  /** The error of the last run; null without one. */
  failure = $state.raw<unknown>(null);
  /** What the last run has to tell the user of its success. */
  told = $state("");

  /** `onsuccess` follows each run that has not failed. */
  constructor(private readonly onsuccess?: () => void) {}

  async run(work: () => Promise<unknown>): Promise<void> {
    this.busy = true;
    this.failure = null;
    this.told = "";
    try {
      await work();
      this.onsuccess?.();
    } catch (error) {
      this.failure = error;
    } finally {
      this.busy = false;
    }
  }

  /** The `onsubmit` of a form that runs `work`. */
  submit(work: () => Promise<unknown>): (event: SubmitEvent) => void {
    return (event) => {
      event.preventDefault();
      void this.run(work);
    };
  }
}
