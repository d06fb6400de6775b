/** The addresses of files. They end after some minutes, so that this asks for them when they are needed: for many at once. */
import { withOrigin } from "../connection/address.js";
import type { FileLink, FilePlace } from "./fileinfo.js";
import type { Clock } from "../runtime/platform.js";
import type { Rest } from "../rest/rest.js";
import type { Id, Millis } from "../protocol/wire.js";

/** Links of one request. */
const AT_ONCE = 100;
/** What is asked for within this time shares a request. */
const TOGETHER_MS = 10;
/** Links that end sooner are asked for again, so that there is time to use them. */
const LEFT_MS = 45_000;
/** Links that are remembered. The oldest ones have ended. */
const MOST = 2_000;

/** An address from an answer of this server, which may be only a path there. */
export const absoluteUrl = (server: string, url: string): string => new URL(url, withOrigin(server) || globalThis.location?.href).href;

interface Known {
  link: Promise<FileLink | null>;
  /** By the clock for durations. */
  ends: number;
}

interface Wish {
  place: FilePlace;
  resolve(link: FileLink | null): void;
  reject(error: unknown): void;
}

/** See the top of this file. */
export class FileLinks {
  #known = new Map<string, Known>();
  /** By their rooms. */
  #wishes = new Map<Id, Wish[]>();

  /** `serverTime`: the present time by the server's clock. */
  constructor(
    private readonly clock: Clock,
    private readonly sources: { server: string; rest: Rest },
    private readonly serverTime: () => Millis,
  ) {}

  /** The addresses of a file that work for a while. Null if the user can't read it now; rejects if the server can't be asked. */
  get(place: FilePlace): Promise<FileLink | null> {
    const key = `${place.room} ${place.seq} ${place.file}`;
    const known = this.#known.get(key);
    if (known && known.ends > this.clock.now() + LEFT_MS) return known.link;
    const link = new Promise<FileLink | null>((resolve, reject) => {
      if (!this.#wishes.size) this.clock.setTimeout(() => this.#askAll(), TOGETHER_MS);
      this.#wishes.set(place.room, [...(this.#wishes.get(place.room) ?? []), { place, resolve, reject }]);
    });
    const asked: Known = { link, ends: Infinity };
    // What can't be read now may be readable later.
    const end = (at: number) => void (asked.ends = at);
    link.then(
      (found) => end(found ? this.clock.now() + found.expires_at - this.serverTime() : 0),
      () => end(0),
    );
    this.#known.delete(key);
    this.#known.set(key, asked);
    if (this.#known.size > MOST) this.#known.delete(this.#known.keys().next().value!);
    return link;
  }

  #askAll(): void {
    for (const [room, wishes] of this.#wishes) while (wishes.length) void this.#askFor(room, wishes.splice(0, AT_ONCE));
    this.#wishes.clear();
  }

  async #askFor(room: Id, wishes: Wish[]): Promise<void> {
    try {
      const { links } = await this.sources.rest.fileLinks(
        room,
        wishes.map(({ place: { seq, file } }) => ({ seq, file })),
      );
      for (const { place, resolve } of wishes) {
        const link = links.find((one) => one.seq === place.seq && one.file === place.file);
        resolve(link ? this.#absolute(link) : null);
      }
    } catch (error) {
      for (const { reject } of wishes) reject(error);
    }
  }

  #absolute({ url, thumbnail_url, preview_url, animated, expires_at }: FileLink): FileLink {
    const resolve = (path: string) => absoluteUrl(this.sources.server, path);
    return {
      url: resolve(url),
      expires_at,
      ...(thumbnail_url && { thumbnail_url: resolve(thumbnail_url) }),
      ...(preview_url && { preview_url: resolve(preview_url) }),
      ...(animated && { animated }),
    };
  }
}
