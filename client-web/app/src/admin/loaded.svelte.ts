/** A response that a component shows. It is requested at once. */
export class Loaded<T> {
  /** Null until it has arrived. */
  value = $state.raw<T | null>(null);
  failure = $state.raw<unknown>(null);
  #turn = 0;

  constructor(private readonly request: () => Promise<T>) {
    void this.load();
  }

  /** The old value stays until the new one arrives. A response that a later request has overtaken is dropped. */
  async load(): Promise<void> {
    const turn = ++this.#turn;
    try {
      const value = await this.request();
      if (turn === this.#turn) [this.value, this.failure] = [value, null];
    } catch (failure) {
      if (turn === this.#turn) this.failure = failure;
    }
  }
}
