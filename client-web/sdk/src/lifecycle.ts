/** Starts and ends the client, and takes it from one user to the next. `Rookery` documents the public methods. */
import type { Session, SignedOutReason } from "./auth/authtypes.js";
import { ExternalUser } from "./auth/externaluser.js";
import type { Client, Events } from "./client.js";
import type { EncryptionSource } from "./encryption/loader.js";
import { ending, type Refusal } from "./protocol/refusal.js";
import type { ErrorCode, Id } from "./protocol/wire.js";
import type { Platform } from "./runtime/platform.js";
import type { Outgoing } from "./sending/outgoing.js";

interface Parts {
  events: Events;
  outgoing: Outgoing;
  encryption: EncryptionSource;
  /** Fails all waits, and later ones until this is called without an error. */
  endWaits(error?: Refusal): void;
  /** Forgets what is in memory. `announces`: with events for the rooms that were open. */
  clear(announces: boolean): void;
}

/** See the top of this file. */
export class Lifecycle {
  started: Promise<void> | null = null;
  /** The next `ready` does not follow `start` directly: it is a reconnect, or an attempt to connect has failed. */
  reloadsWhenReady = false;
  keysKept = Promise.resolve(false);
  /** Only with a `TokenSource`. */
  readonly externalUser: ExternalUser | undefined;
  /** Whether `restore` has begun the sender: then it outlasts a `start` that fails. */
  #isRestored = false;
  /** The user whose data is in memory. */
  #signedIn: Id = "";

  constructor(
    private readonly platform: Platform,
    private readonly client: Client,
    private readonly parts: Parts,
  ) {
    const { auth, connection } = client;
    if (auth.isExternal) this.externalUser = new ExternalUser(platform, auth, connection, (error) => this.#tokenFailed(error));
    auth.on("signed_out", ({ reason }) => void this.#signedOut(reason));
    connection.on("state", (event) => {
      if (event.state === "connecting") this.#end();
      if (event.state === "waiting") this.reloadsWhenReady = true;
      parts.events.emit("state", event);
      // Later, so that those who wait for this state get it.
      if (event.state === "stopped") queueMicrotask(() => connection.state === "stopped" && this.#end("stopped", event.reason));
    });
  }

  start(): Promise<void> {
    if (this.started) return this.started;
    this.#end();
    this.client.auth.open();
    const isCurrent = () => this.started === started;
    const load = () => this.#load(isCurrent);
    const started: Promise<void> = (this.externalUser?.start(load) ?? load().then(() => this.#connect(isCurrent))).catch((error) => {
      // The client was stopped and started again, as by React's strict mode, or has another user now.
      if (this.started && !isCurrent()) return this.started;
      if (isCurrent() && !this.#isRestored) this.#halt();
      if (isCurrent()) this.started = null;
      throw error;
    });
    return (this.started = started);
  }

  restore(user: Id): Promise<void> {
    const started = this.parts.outgoing.start(user);
    this.#isRestored = true;
    return started;
  }

  stop(): void {
    this.externalUser?.stop();
    this.#halt();
    this.#interrupt("stopped");
  }

  close(): void {
    this.externalUser?.stop();
    this.#halt();
    this.client.auth.close();
    this.#end("closed");
  }

  async signOut(): Promise<void> {
    const connected = this.client.connection.state !== "offline";
    this.client.connection.stop();
    try {
      await this.client.auth.signOut();
    } catch (error) {
      if (connected) this.client.connection.start();
      throw error;
    }
    this.externalUser?.stop();
  }

  /** Deletes the keys and unsent messages of the user whom a sign-in has replaced. Failures are faults, because the sign-in has succeeded. */
  async dismiss(session: Session, revoked: Promise<void>): Promise<void> {
    const deleteKeys = this.parts.encryption.hooks(this.platform.hasKeys?.())?.then((hooks) => hooks.dismiss(session));
    for (const step of await Promise.allSettled([revoked, deleteKeys, this.client.forgetUser(session.user.id)])) {
      if (step.status === "rejected") this.parts.events.emit("fault", { what: "sign-out", detail: step.reason });
    }
  }

  /** Follows a new or renewed session. */
  signedIn(): void {
    if (this.#signedIn && this.#signedIn !== this.client.me) this.#changeUser();
    this.#signedIn = this.client.me;
    if (this.externalUser?.isActive && !this.started) this.#restart();
  }

  async #load(isCurrent: () => boolean): Promise<void> {
    for (const step of [() => this.client.auth.token(), () => this.parts.outgoing.start(this.client.me), () => this.client.loadRooms()]) {
      await step();
      if (!isCurrent()) throw ending("stopped");
    }
  }

  #connect(isCurrent: () => boolean): void {
    if (!isCurrent()) throw ending("stopped");
    this.client.connection.start();
  }

  #halt(): void {
    // A caller that does not wait for `start` has no use for the error that says that it was stopped.
    this.started?.catch(() => {});
    this.client.connection.stop();
    this.parts.outgoing.stop();
    this.started = null;
    this.#isRestored = this.reloadsWhenReady = false;
  }

  /** Ends the present waits. */
  #interrupt(code: ErrorCode): void {
    this.#end(code);
    this.#end();
  }

  /** Ends all waits, and later ones until this is called without a code. */
  #end(code?: ErrorCode, reason?: string): void {
    this.parts.endWaits(code ? ending(code, reason) : undefined);
  }

  /** Stops, and forgets what is in memory. Unsent messages stay in storage, under their user. */
  #forgetAll(): void {
    this.#halt();
    this.#signedIn = "";
    // With a `TokenSource`, the page has not asked for this change, and may only draw what the events say.
    this.parts.clear(!!this.externalUser);
  }

  /** Another user has signed in, without a sign-out. */
  #changeUser(): void {
    const wasStarted = this.started;
    this.#forgetAll();
    this.#interrupt("signed_out");
    this.parts.events.emit("rooms", this.client.rooms);
    if (wasStarted) this.#restart();
  }

  #restart(): void {
    // The sender at once, so that `send` works as soon as `signIn` has returned.
    Promise.all([this.client.restore(this.client.me), this.client.start()]).catch((detail: unknown) =>
      this.parts.events.emit("fault", { what: "start", detail }),
    );
  }

  /** The client retries, so without a listener the developer would never learn what is wrong. */
  #tokenFailed(error: Refusal): void {
    if (this.parts.events.hasListeners("fault")) this.parts.events.emit("fault", { what: "token", detail: error });
    else console.error(error);
  }

  async #signedOut(reason: SignedOutReason): Promise<void> {
    const { user } = this.parts.outgoing;
    this.#forgetAll();
    if (this.externalUser) this.parts.events.emit("rooms", this.client.rooms);
    this.keysKept =
      this.parts.encryption
        .hooks(this.platform.hasKeys?.())
        ?.then((hooks) => hooks.signedOut(reason))
        .catch(() => false) ?? Promise.resolve(false);
    // Signing out deletes everything. After an expired sign-in the user may come back, and finds unsent messages.
    if (reason === "asked" && user) await this.client.forgetUser(user);
    await this.keysKept;
    this.parts.events.emit("signed_out", { reason });
    // Without a user, `start` has only found that nobody is signed in. Later, so that those who wait for `auth` get its event.
    if (user) queueMicrotask(() => this.#interrupt("signed_out"));
  }
}
