/** Holds the calls of `send` and `prefill` until the element's user is signed in. Part of `chat.js`, so it shares no module with the client. */
import type { CallError, Client, Problem } from "./contract.js";

/** A call waits this long for the sign-in. */
const WAIT_MS = 30_000;
/** Calls that may wait at once. Further ones are rejected. */
const MOST_WAITING = 100;
/** The client tries again after these problems, so calls go on waiting. */
const TEMPORARY: readonly Problem["code"][] = ["unreachable", "no_token"];

const errorOf = ({ code, message }: Pick<CallError, "code" | "message">): CallError => Object.assign(new Error(message), { code });

interface Waiting {
  run(client: Client): void;
  reject(error: CallError): void;
  timer: ReturnType<typeof setTimeout>;
}

export class Calls {
  /** Set while its user is signed in. */
  #client: Client | null = null;
  #problem: Problem | null = null;
  /** Oldest first. */
  readonly #waiting = new Set<Waiting>();

  async run<T>(call: (client: Client) => Promise<T>): Promise<T> {
    if (this.#client) return call(this.#client);
    if (this.#problem && !TEMPORARY.includes(this.#problem.code)) throw errorOf(this.#problem);
    if (this.#waiting.size >= MOST_WAITING)
      throw errorOf({ code: "too_many", message: `${MOST_WAITING} calls are waiting for the sign-in` });
    return new Promise((resolve, reject) => {
      const giveUp = () => {
        this.#waiting.delete(waiting);
        reject(errorOf(this.#problem ?? { code: "unreachable", message: `the element has not connected within ${WAIT_MS / 1_000} s` }));
      };
      const waiting: Waiting = { run: (client) => resolve(call(client)), reject, timer: setTimeout(giveUp, WAIT_MS) };
      this.#waiting.add(waiting);
    });
  }

  signedIn(client: Client): void {
    [this.#client, this.#problem] = [client, null];
    for (const waiting of this.#take()) waiting.run(client);
  }

  failed(problem: Problem): void {
    // That is about the open room, and a call may name another one.
    if (problem.code === "no_room") return;
    this.#problem = problem;
    if (TEMPORARY.includes(problem.code)) return;
    this.#client = null;
    for (const waiting of this.#take()) waiting.reject(errorOf(problem));
  }

  /** Later calls wait for the next sign-in. */
  reset(): void {
    this.#client = this.#problem = null;
  }

  #take(): Waiting[] {
    const all = [...this.#waiting];
    this.#waiting.clear();
    for (const { timer } of all) clearTimeout(timer);
    return all;
  }
}
