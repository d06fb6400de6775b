/**
 * Keeps a client with a `TokenSource` signed in as the product's current user. That user may change at any time, so the client asks for a
 * token when the page wakes, and when another tab announces a different user. Tabs never share tokens: each trusts only its own source.
 */
import type { Auth } from "./auth.js";
import { backoff, BACKOFF_FIRST_MS } from "../connection/backoff.js";
import type { Connection } from "../connection/connection.js";
import type { Channel, Platform } from "../runtime/platform.js";
import { hasStatus, Refusal } from "../protocol/refusal.js";
import type { Id } from "../protocol/wire.js";

/** Whether another attempt would fail in the same way. */
const isPermanent = (error: unknown): boolean =>
  hasStatus(error, 401, 403) || (error instanceof Refusal && ["not_found", "invalid", "unsupported"].includes(error.code));

/** See the top of this file. */
export class ExternalUser {
  /** Runs before each attempt to connect, until it has succeeded. */
  prepare: (() => Promise<void>) | undefined;
  #channel: Channel | null = null;
  #offWake = () => {};
  #timer: unknown;
  #failures = 0;
  /** Empty if nobody is signed in. */
  #user: Id = "";
  /** Running checks that an announcement has caused. Their results are not announced, or tabs could prompt each other without end. */
  #prompted = 0;
  /** The message of the last failure since the last token. */
  #reported = "";

  constructor(
    private readonly platform: Platform,
    private readonly auth: Auth,
    private readonly connection: Connection,
    report: (error: Refusal) => void,
  ) {
    auth.on("session", ({ user }) => this.#found(user.id));
    auth.on("signed_out", () => this.#found(""));
    auth.on("refresh_failed", (error) => {
      if (!["unreachable", "signed_out"].includes(error.code) && error.message !== this.#reported) report(error);
      this.#reported = error.message;
    });
  }

  /** True from `start` to `stop`, also while nobody is signed in. */
  get isActive(): boolean {
    return !!this.#channel;
  }

  /** Connects after `load`, which the connection retries with its own backoff. Settles like `load`, except for temporary failures. */
  start(load: () => Promise<void>): Promise<void> {
    this.#listen();
    return new Promise((resolve, reject) => {
      let attempt: Promise<unknown> = Promise.resolve();
      const off = this.connection.on("state", ({ state }) => {
        if (state !== "offline") return;
        finish();
        // A running attempt may have a better explanation.
        void attempt.then(() => reject(new Refusal("stopped", "the client has ended: stopped", 0)));
      });
      const finish = () => {
        off();
        if (this.prepare === prepare) this.prepare = undefined;
      };
      const prepare = () => {
        const loaded = load();
        attempt = loaded.then(
          () => resolve(finish()),
          (error: unknown) => {
            if (!isPermanent(error)) return;
            reject(error);
            if (this.prepare === prepare) this.connection.stop();
          },
        );
        return loaded;
      };
      this.prepare = prepare;
      this.connection.start();
    });
  }

  stop(): void {
    this.#channel?.close();
    this.#channel = null;
    this.#offWake();
    this.platform.clock.clearTimeout(this.#timer);
  }

  /** Asks for a token now. After a temporary failure it resolves, and retries with backoff. */
  async check(): Promise<void> {
    const { clock, random } = this.platform;
    try {
      await this.auth.refreshAgain();
    } catch (error) {
      clock.clearTimeout(this.#timer);
      if (isPermanent(error) || !this.isActive) return;
      this.#timer = clock.setTimeout(() => void this.check(), BACKOFF_FIRST_MS + backoff(this.#failures++, random));
    }
  }

  #listen(): void {
    if (this.#channel) return;
    this.#channel = this.platform.channel("rookery-external-user");
    this.#channel.onmessage = (user) => {
      if (user === this.#user) return;
      this.#prompted++;
      void this.check().then(() => this.#prompted--);
    };
    this.#offWake = this.platform.onWake(() => void this.check());
    // The user may have changed while the client was stopped.
    this.auth.expire();
  }

  #found(user: Id): void {
    if (user !== this.#user && !this.#prompted) this.#channel?.post(user);
    this.#user = user;
    this.#failures = 0;
    this.#reported = "";
  }
}
