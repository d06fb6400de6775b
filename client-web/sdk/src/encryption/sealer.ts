/** Encrypts what the user sends. */
import { Refusal } from "../protocol/refusal.js";
import { isEqual } from "../runtime/snapshots.js";
import type { Body, Entry, Id } from "../protocol/wire.js";
import type { Keys } from "./keys.js";
import type { Draft } from "./status.js";

/** How often a request is sealed while the keys of its room keep changing. */
const ATTEMPTS = 5;
/** Requests that can be repeated with the same bytes. An older one is sealed anew, which the server refuses as a `conflict` if it has it. */
const REPEATABLE = 200;

/** Whether a user has written the body of an entry. Only such bodies are encrypted. */
export const hasContent = ({ kind, body }: Pick<Entry, "kind" | "body">): boolean =>
  !!body && ["message", "reply", "edit", "reaction"].includes(kind);

/** See the top of this file. */
export class Sealer {
  #sent = new Map<string, { draft: Draft; sealed: Body }>();
  /** What was sealed last. */
  #newest: { room: Id; draft: Draft; sealed: Body } | undefined;

  constructor(private readonly keys: Keys) {}

  /** `refresh`: looks for new keys first. */
  async seal(room: Id, draft: Draft, refresh: boolean): Promise<Body> {
    this.keys.remember(room);
    if (draft.kind === "deletion") return {};
    if (!hasContent(draft)) throw new Refusal("unsupported", `entries of the kind ${draft.kind} can't be encrypted`, 0);
    const sealed = await this.keys.call((device) => device.seal(room, draft, refresh));
    this.#newest = { room, draft: structuredClone(draft), sealed };
    return sealed;
  }

  /** `seal`, if that succeeds without waiting. */
  trySeal(room: Id, draft: Draft): Body | undefined {
    const sealed = this.keys.tryCall((device) => device.trySeal(room, draft));
    if (sealed) this.#newest = { room, draft: structuredClone(draft), sealed };
    return sealed;
  }

  /** The body of an entry that is exactly what was sealed last, once: the user's message is shown without waiting for the library. */
  takeOwn(room: Id, { from, kind, target, body, edited_at }: Entry): Body | undefined {
    const own = this.#newest;
    if (
      !own ||
      !isEqual(
        [room, from, kind, target, body, edited_at],
        [own.room, this.keys.user, own.draft.kind, own.draft.target, own.sealed, undefined],
      )
    )
      return undefined;
    this.#newest = undefined;
    return own.draft.body;
  }

  /** See `Encryption.sendSealed`. */
  async send<T>(room: Id, draft: Draft, send: (body: Body) => Promise<T>): Promise<T> {
    const key = `${room} ${draft.id}`;
    for (let attempt = 1; ; attempt++) {
      const known = this.#sent.get(key);
      const sealed = known && isEqual(known.draft, draft) ? known.sealed : await this.seal(room, draft, attempt > 1);
      this.#sent.set(key, { draft, sealed });
      if (this.#sent.size > REPEATABLE) this.#sent.delete(this.#sent.keys().next().value!);
      try {
        return await send(sealed);
      } catch (error) {
        if ((error as Refusal).code !== "stale_keys" || attempt === ATTEMPTS) throw error;
        this.#sent.delete(key);
      }
    }
  }
}
