/** The time for what ends by itself, such as a pause or a status text. */
const EVERY_MS = 30_000;

class Clock {
  /** At most this much late. */
  now = $state(Date.now());

  constructor() {
    setInterval(() => (this.now = Date.now()), EVERY_MS);
  }
}

export const clock = new Clock();
