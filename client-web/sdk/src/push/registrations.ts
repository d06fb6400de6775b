/**
 * Registers this browser or app for the push notifications of a backend's user, and unregisters it when that user leaves. A registration
 * is stored before it is sent, and until the server has removed it. So a sign-out without a network takes effect later, also after a restart.
 */
import { otherUser } from "../auth/auth.js";
import { backoff } from "../connection/backoff.js";
import { Refusal } from "../protocol/refusal.js";
import type { Id } from "../protocol/wire.js";
import type { Rookery } from "../rookery.js";
import { isTemporary } from "../runtime/retries.js";
import { awayWhenHidden } from "./away.js";

/** A browser's `PushSubscription`. */
export interface BrowserSubscription {
  toJSON(): { endpoint?: string; keys?: Record<string, string> };
}

/** This browser or app, as a receiver of push notifications. */
export interface PushDevice {
  /**
   * Sends the current user's notifications to this FCM token or subscription, instead of any that was registered here before. Call it
   * after each start and sign-in. Rejects with a `Refusal`, for example without a network.
   */
  register(target: string | BrowserSubscription): Promise<void>;
  /** Ends the notifications on this device. If that fails for now, it rejects, and the client keeps trying. */
  unregister(): Promise<void>;
}

/** One stored text. */
export interface Slot {
  get(): Promise<string | null>;
  set(text: string): Promise<void>;
}

/** What the server may know of this device. Its JSON is a stored format. */
interface Registration {
  user: Id;
  /** The FCM token, or the endpoint of the subscription. */
  address: string;
  /** Whether it has to be removed. */
  isOver: boolean;
}

const isSame = (one: Registration, other: Registration): boolean => one.user === other.user && one.address === other.address;

/** Returns a function that runs tasks one after the other. */
function inOrder(): <T>(task: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (task) => {
    const result = last.then(task);
    last = result.catch(() => {});
    return result;
  };
}

/** See the top of this file. */
export class Registrations implements PushDevice {
  /** Storage has its own order, so that a sign-out is stored while a request hangs. */
  #storing = inOrder();
  #sending = inOrder();
  #known: Registration[] = [];
  /** Whether the last write has failed, so that only `#known` is current. */
  #isUnsaved = false;
  /** Counts the calls of `register` and `unregister`, of which the last one wins. */
  #calls = 0;
  #failures = 0;
  #cancelRetry = (): void => {};
  #isPaused = false;
  #setVisible: (isVisible: boolean) => void;

  constructor(
    private readonly client: Rookery,
    private readonly slot: Slot,
  ) {
    const leave = (staying?: Id): void => void this.#end(staying).catch(() => {});
    client.auth.on("session", ({ user }) => leave(user.id));
    client.auth.on("signed_out", () => leave());
    // The product's user has signed out while this client was not running.
    client.auth.on("refresh_failed", ({ code }) => code === "signed_out" && leave());
    this.#setVisible = awayWhenHidden(client);
    if (client.me) leave(client.me);
    else this.resume();
  }

  async register(target: string | BrowserSubscription): Promise<void> {
    const { auth } = this.client;
    if (!auth.isExternal) throw new Refusal("unsupported", "only the users of a backend register devices: use `rest.subscribePush`", 0);
    if (typeof target !== "string" && typeof target?.toJSON !== "function")
      throw new TypeError("expected an FCM token or a PushSubscription");
    const [subscription, call] = [typeof target === "string" ? undefined : target.toJSON(), ++this.#calls];
    await auth.token();
    if (call !== this.#calls) return;
    const added = { user: this.client.me, address: subscription ? (subscription.endpoint ?? "") : String(target), isOver: false };
    const stored = this.#change((all) => [...all.filter((one) => !isSame(one, added)), added]);
    await this.#sending(async () => {
      await stored;
      if (this.client.me !== added.user) throw otherUser();
      await (subscription ? auth.request("PUT", "/v1/me/push", subscription) : auth.request("PUT", "/v1/me/push/fcm", { token: target }));
      // Only now, so that a refused address does not replace one that works.
      await this.#change((all) => all.map((one) => (call !== this.#calls || isSame(one, added) ? one : { ...one, isOver: true })));
    });
    this.#removeEnded().catch(() => {});
  }

  unregister(): Promise<void> {
    this.#calls++;
    return this.#end();
  }

  /** The server notifies no device of a user while one of their clients is connected and not away, whether that one is registered or not. */
  setVisible(isVisible: boolean): void {
    if (this.client.auth.isExternal) this.#setVisible(isVisible);
  }

  /** Continues the removals that have failed. */
  resume(): void {
    this.#isPaused = false;
    this.#removeEnded().catch(() => {});
  }

  /** Stops repeating them. */
  pause(): void {
    this.#isPaused = true;
    this.#cancelRetry();
  }

  #end(staying?: Id): Promise<void> {
    void this.#change((all) => all.map((one) => (one.user === staying ? one : { ...one, isOver: true })));
    return this.#removeEnded();
  }

  #removeEnded(): Promise<void> {
    return this.#sending(async () => {
      this.#cancelRetry();
      for (const ended of (await this.#change((all) => all)).filter(({ isOver }) => isOver)) {
        await this.client.auth
          .askAnonymously("POST", "/v1/push-removals", { user: ended.user, address: ended.address })
          .catch((error: unknown) => {
            // A permanent refusal would be the same next time.
            if (!isTemporary(error)) return;
            this.#retryLater(error);
            throw error;
          });
        await this.#change((all) => all.filter((one) => !(one.isOver && isSame(one, ended))));
      }
      this.#failures = 0;
    });
  }

  #retryLater({ retryAfterMs = 0 }: Refusal): void {
    if (this.#isPaused) return;
    const { platform } = this.client.connection;
    const timer = platform.clock.setTimeout(() => this.resume(), retryAfterMs + backoff(this.#failures++, platform.random));
    const offWake = platform.onWake(() => this.resume());
    this.#cancelRetry = () => {
      this.#cancelRetry = () => {};
      platform.clock.clearTimeout(timer);
      offWake();
    };
  }

  /** Never rejects. Reads storage each time, because other tabs share it. */
  #change(change: (all: Registration[]) => Registration[]): Promise<Registration[]> {
    return this.#storing(async () => {
      const stored: unknown = this.#isUnsaved
        ? null
        : await this.slot
            .get()
            .then((text) => JSON.parse(text ?? "null"))
            .catch(() => null);
      const before = Array.isArray(stored) ? (stored as Registration[]) : this.#known;
      const text = JSON.stringify((this.#known = change(before)));
      if (this.#isUnsaved || text !== JSON.stringify(before))
        this.#isUnsaved = await this.slot.set(text).then(
          () => false,
          () => true,
        );
      return this.#known;
    });
  }
}
