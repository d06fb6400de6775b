/** What others see of the user: profile, status and typing. `Rookery` documents the public methods. */
import type { Client, Events } from "./client.js";
import type { Id, PresenceStatus, ServerFrame } from "./protocol/wire.js";
import type { Platform } from "./runtime/platform.js";
import { isEqual } from "./runtime/snapshots.js";
import type { ViewEvents } from "./view.js";

/** Interval between `typing` frames. Other clients stop showing it after five seconds. */
const TYPING_EVERY_MS = 3_000;

/** See the top of this file. */
export class Self {
  /** Sent again with each connection. */
  status: PresenceStatus = "online";
  readonly #typedAt = new Map<Id, number>();
  /** Whether the session, which has the profile, is from just before the next snapshot. */
  #isFresh = false;

  constructor(
    private readonly platform: Platform,
    private readonly client: Client,
    private readonly events: Events,
  ) {}

  typing(room: Id): void {
    const now = this.platform.clock.now();
    if (now - (this.#typedAt.get(room) ?? 0) < TYPING_EVERY_MS) return;
    if (this.client.connection.send({ type: "typing", room })) this.#typedAt.set(room, now);
  }

  /** After a message, the next key is announced at once. */
  stoppedTyping(room: Id): void {
    this.#typedAt.delete(room);
  }

  setStatus(status: PresenceStatus): void {
    this.status = status;
    this.client.connection.send({ type: "status", status });
  }

  async setAvatar(picture: Blob | null): Promise<void> {
    const avatar = picture ? (await this.client.rest.setAvatar(picture)).avatar : await this.client.rest.removeAvatar();
    const { avatar: _, ...user } = this.client.auth.session!.user;
    this.client.auth.profileChanged({ ...user, ...(avatar && { avatar }) });
  }

  /** `isLate`: the connection does not follow `start` directly, so the profile may have changed unheard. */
  connected(isLate: boolean): void {
    this.#isFresh = !isLate;
    if (isLate && !this.client.connection.welcome?.view) void this.#loadProfile();
    if (this.status !== "online") this.setStatus(this.status);
  }

  /** The view has only the public fields of the profile. */
  viewed({ before, isSnapshot }: ViewEvents["changed"]): void {
    if (!isSnapshot) return;
    const key = `users/${this.client.me}`;
    if (!this.#isFresh && !isEqual(before.get(key), this.client.view.get(key))) void this.#loadProfile();
    this.#isFresh = false;
  }

  heard(frame: ServerFrame): void {
    if (frame.type === "status") this.events.emit("status", { status: (this.status = frame.status) });
    else if (frame.type === "changed" && frame.profiles?.includes(this.client.me)) void this.#loadProfile();
  }

  async #loadProfile(): Promise<void> {
    const profile = await this.client.rest.me().catch(() => null);
    if (profile?.id === this.client.me) this.client.auth.profileChanged(profile);
  }
}
