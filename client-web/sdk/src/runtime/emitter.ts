/** Typed events. All listeners are called, even if one throws. */
export class Emitter<Events extends object> {
  #listeners = new Map<keyof Events, Set<(event: never) => void>>();
  #waits = new Set<(error: Error) => void>();
  #ending: Error | undefined;

  /** Calls `listener` on every `name` until the returned function is called. */
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void {
    const set = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, set);
    set.add(listener as (event: never) => void);
    return () => void set.delete(listener as (event: never) => void);
  }

  /** Waits for the next `name` for which `accepts` returns true. Rejects when the client ends. */
  once<Name extends keyof Events>(name: Name, accepts: (event: Events[Name]) => boolean = () => true): Promise<Events[Name]> {
    return new Promise((resolve, reject) => {
      if (this.#ending) throw this.#ending;
      const finish = (error?: Error) => {
        off();
        this.#waits.delete(finish);
        if (error) reject(error);
      };
      const off = this.on(name, (event) => {
        if (!accepts(event)) return;
        finish();
        resolve(event);
      });
      this.#waits.add(finish);
    });
  }

  /** Fails the waits of `emitter`, and later ones until this is called without an error. */
  protected static end(emitter: Emitter<object>, error?: Error): void {
    emitter.#ending = error;
    if (error) for (const finish of emitter.#waits) finish(error);
  }

  /** Vue wraps only plain objects in proxies, through which private fields can't be read. It recognises them by this tag. */
  protected get [Symbol.toStringTag](): string {
    return "Emitter";
  }

  protected hasListeners(name: keyof Events): boolean {
    return !!this.#listeners.get(name)?.size;
  }

  protected emit<Name extends keyof Events>(name: Name, event: Events[Name]): void {
    for (const listener of [...(this.#listeners.get(name) ?? [])]) {
      try {
        (listener as (event: Events[Name]) => void)(event);
      } catch (error) {
        // An error in a listener must reach the console, but not interrupt the connection.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
