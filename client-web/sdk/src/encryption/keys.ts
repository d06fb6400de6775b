/** The library and the storage of one sign-in, and the rooms that it has ever known as encrypted. */
import type { LiveSession, SignedOutReason } from "../auth/authtypes.js";
import { within } from "../runtime/deadline.js";
import { Refusal } from "../protocol/refusal.js";
import type { Id } from "../protocol/wire.js";
import type { Context } from "./context.js";
import { createDevice, type Device } from "./device.js";
import { isRevoked, storeOwner } from "./revocation.js";
import { REMOVALS, StorageFailure } from "./storage.js";

/** The record with the ids of the encrypted rooms. Reading it does not need the library. */
const ROOMS = "sdk-rooms";
/** Longest wait for it: some browsers never open a damaged database. */
const STORAGE_MS = 5_000;
/** Attempts of a request while the server limits the rate, and the longest wait between two. */
const ATTEMPTS = 10;
const AGAIN_MS = 5_000;

const storageFailed = (error: unknown): Promise<never> => Promise.reject(new StorageFailure(error));

/** See the top of this file. */
export class Keys {
  readonly rooms = new Set<Id>();
  /** Resolves when `rooms` has those of earlier pages and processes. */
  readonly restored: Promise<unknown>;
  #library: Promise<Device> | undefined;
  #loaded: Device | undefined;
  /** The end of the last call: they run in order. */
  #turn: Promise<unknown> = Promise.resolve();
  #hasEnded = false;
  #isOwnerStored = false;

  constructor(
    private readonly context: Context,
    readonly user: Id,
    readonly device: Id,
    private readonly isBot: boolean,
  ) {
    // Other rooms work without the storage. In encrypted ones, each call reports its failure.
    this.restored = within(context.platform.clock, STORAGE_MS, () => this.#loadRooms()).catch(() => {});
  }

  /** Calls the library. Fails with a {@link Refusal}. */
  async call<T>(work: (device: Device) => Promise<T>): Promise<T> {
    try {
      return await work(await (this.#library ??= this.#load()));
    } catch (error) {
      if (error instanceof Refusal) throw error;
      const { code, message } = error as Refusal;
      // Errors of the system have codes, too: numbers, or capitals.
      throw Object.assign(new Refusal(/^[a-z_]+$/.test(code ?? "") ? code : "unavailable", message, 0), { cause: error });
    }
  }

  /** Calls the library if it is loaded. Has no result if that fails: {@link call} says why. */
  tryCall<T>(work: (device: Device) => T): T | undefined {
    try {
      this.#checkSignedIn();
      return this.#loaded && work(this.#loaded);
    } catch {
      return undefined;
    }
  }

  /** From now on, the room is encrypted, whatever the server says. */
  remember(room: Id): void {
    if (!this.rooms.has(room)) {
      this.rooms.add(room);
      this.#exclusively(() => this.#storeRooms()).catch(() => {});
    }
    const listed = this.context.client.room(room);
    if (listed && !listed.encrypted) this.context.client.learnRoom({ ...listed, encrypted: true });
  }

  /**
   * The session has ended: calls that are running store nothing more. Unless it can be resumed, deletes the keys and the unsent messages
   * and files of encrypted rooms. Returns whether they stay.
   */
  async end(reason: SignedOutReason): Promise<boolean> {
    const {
      storage,
      platform: { store, files },
    } = this.context;
    this.#hasEnded = true;
    await this.restored;
    if (reason !== "asked" && storage.devices && !this.isBot && !(await isRevoked(this.context, this.device))) return true;
    await storage.clear(this.device);
    if (reason !== "ended") await storage.clear(this.user);
    const unsent = (await store.sends(this.user)).filter(({ room }) => this.rooms.has(room));
    await store.commit({ forget: unsent.map(({ local }) => local) });
    const unsentFiles = unsent.flatMap(({ uploads = [] }) => uploads.map(({ id }) => id));
    if (unsentFiles.length) await (await files?.())?.remove(unsentFiles);
    return false;
  }

  async #load(): Promise<Device> {
    try {
      this.#loaded = createDevice(
        await this.context.library(),
        {
          request: (method, path, body) => this.#request(method, path, body),
          load: (name) => this.context.storage.load(name === REMOVALS ? this.user : this.device, name).catch(storageFailed),
          store: (name, value) => this.#store(name, value),
          exclusively: (work) => this.#exclusively(work),
          cached: () => this.context.storage.cached?.(this.device),
        },
        this.user,
        this.device,
      );
      return this.#loaded;
    } catch (error) {
      this.#library = undefined;
      throw error;
    }
  }

  /** Returns how many are stored. */
  async #loadRooms(): Promise<number> {
    const stored = new TextDecoder().decode(await this.context.storage.load(this.device, ROOMS)).match(/\w+/g) ?? [];
    for (const room of stored) this.rooms.add(room);
    return stored.length;
  }

  async #storeRooms(): Promise<void> {
    if ((await this.#loadRooms()) < this.rooms.size) await this.#store(ROOMS, new TextEncoder().encode([...this.rooms].join("\n")));
  }

  async #storeOwner(): Promise<void> {
    if (this.#isOwnerStored || this.isBot || this.context.isOfOneServer) return;
    this.#checkSignedIn();
    // The keys can still be read if this fails. The next call tries again.
    this.#isOwnerStored = await storeOwner(this.context, this.device, this.user).then(
      () => true,
      () => false,
    );
  }

  async #store(name: string, value: Uint8Array): Promise<void> {
    this.#checkSignedIn();
    const { storage } = this.context;
    if (name === REMOVALS) await storage.exclusively(this.user, () => storage.store(this.user, name, value)).catch(storageFailed);
    else await storage.store(this.device, name, value).catch(storageFailed);
  }

  #exclusively<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(() => {
      this.#checkSignedIn();
      let hasLock = false;
      const withLock = async () => {
        hasLock = true;
        await this.#storeOwner();
        return work();
      };
      return this.context.storage
        .exclusively(this.device, withLock)
        .catch((error: unknown) => (hasLock ? Promise.reject(error) : storageFailed(error)));
    });
    this.#turn = done.catch(() => {});
    return done;
  }

  async #request(method: string, path: string, json: string | undefined): Promise<string> {
    const {
      client: { auth },
      platform: { clock },
    } = this.context;
    for (let attempt = 1; ; attempt++) {
      this.#checkSignedIn();
      try {
        const body = json ? new Blob([json], { type: "application/json" }) : undefined;
        return await auth.ask<string>(method, path, body, {
          read: (response, standard) => (response.ok ? response.text() : standard(response)),
        });
      } catch (error) {
        const { code, status, message, retryAfterMs = AGAIN_MS } = error as Refusal;
        if (status === 0 || status >= 500) throw new Refusal("unavailable", message, status);
        if (code !== "rate_limited" || attempt === ATTEMPTS || retryAfterMs > AGAIN_MS) throw error;
        await new Promise<void>((resolve) => clock.setTimeout(resolve, retryAfterMs));
      }
    }
  }

  #checkSignedIn(): void {
    const { session } = this.context.client.auth;
    if (this.#hasEnded || !session || deviceOf(session) !== this.device) throw new Refusal("unauthenticated", "the sign-in has ended", 401);
  }
}

/** The device of a bot is the id of its token: the second 16 of the token's 48 bytes. */
export function deviceOf({ device, access_token }: LiveSession): Id {
  // It names a folder.
  if (device) return device.replace(/\W/g, "");
  const bytes = atob(access_token.slice(-64).replaceAll("-", "+").replaceAll("_", "/")).slice(16, 32);
  return Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
}
