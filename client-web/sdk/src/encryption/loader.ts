/** Loads the code for encrypted rooms when the client first needs it. This file is part of the main entry, so it imports only types from this folder. */
import { Refusal } from "../protocol/refusal.js";
import type { Entry } from "../protocol/wire.js";
import type { Room } from "../rest/resources.js";
import type { EncryptionHooks } from "./hooks.js";

/** Whether a frame or an answer has an encrypted room, or entries of one. */
export function showsEncryption(value: unknown): boolean {
  const {
    encrypted,
    kind,
    body,
    root,
    changes,
    entries = changes,
    items = entries,
  } = Object(value) as Partial<Room & Entry & Record<"root" | "changes" | "entries" | "items", unknown[]>>;
  return !!(
    encrypted ||
    kind === "commit" ||
    body?.["sealed"] ||
    Object.values(items ?? []).some(showsEncryption) ||
    (root && showsEncryption(root))
  );
}

/** The loader as the client's parts see it. */
export type EncryptionSource = Pick<EncryptionLoader<unknown>, "attached" | "hooks" | "needed">;

/** See the top of this file. */
export class EncryptionLoader<Module> {
  /** The hooks, once they are loaded. */
  attached: EncryptionHooks | undefined;
  /** Once this is set, all frames and REST requests pass through it. */
  #hooks: Promise<EncryptionHooks> | undefined;

  /** `load`: the option `encryption`. */
  constructor(
    private readonly load: (() => Promise<Module>) | undefined,
    private readonly attach: (module: Module) => EncryptionHooks,
  ) {}

  /** The hooks, if they are or were needed. */
  hooks(isNeeded?: unknown): Promise<EncryptionHooks> | undefined {
    if (isNeeded) {
      this.#hooks ??= this.load?.().then(
        (module) => (this.attached = this.attach(module)),
        () => Promise.reject(new Refusal("unreachable", "the code for encrypted rooms cannot be loaded", 0)),
      );
    }
    return this.#hooks;
  }

  /** The hooks. Rejects with `encrypted` without the option `encryption`. */
  needed(): Promise<EncryptionHooks> {
    return this.hooks(true) ?? Promise.reject(new Refusal("encrypted", "the option `encryption` is missing", 0));
  }
}
