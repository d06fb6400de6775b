/**
 * What the browser keeps for the person who is signed in. Each name begins with the id of the account, so nobody else finds it, and
 * all of it can be deleted without knowing what there is.
 */
import type { Id } from "@rookery/sdk";
import { takeEarlierData } from "./earlier.js";
import { browser } from "./storage.js";

/** Whose data the browser has. */
const OWNER = "owner";
const ALL = "account.";
/** What a person has written or chosen, and the server does not have. It waits for them when their session has ended by itself. */
export const UNSENT = "unsent.";
/** The name of a draft has this, and then its place. */
export const DRAFTS = `${UNSENT}draft.`;
/** The hash of the room that was open when the session ended by itself. */
export const INTERRUPTED_AT = `${UNSENT}interrupted-at`;

class Account {
  /** Null while nobody is signed in. */
  user = owner();
  readonly #onenter: (() => void)[] = [];

  get(name: string): unknown {
    return this.user && browser.get(this.#prefix + name);
  }

  /** Null removes it. */
  set(name: string, value: unknown): void {
    if (this.user) browser.set(this.#prefix + name, value);
  }

  names(prefix: string): string[] {
    return this.user ? browser.names(this.#prefix + prefix).map((name) => name.slice(this.#prefix.length)) : [];
  }

  /** Calls `load` now, and whenever the account is another one. */
  onenter(load: () => void): void {
    this.#onenter.push(load);
    load();
  }

  /** Hears what other tabs change. */
  onchange(listener: (name: string, value: unknown) => void): void {
    browser.onchange((name, value) => {
      if (this.user && name.startsWith(this.#prefix)) listener(name.slice(this.#prefix.length), value);
    });
  }

  /** Deletes what others have left. Returns who had the browser before, if that was somebody else. `isResumed`: without a new sign-in. */
  enter(user: Id, isResumed: boolean): Id | null {
    const earlier = takeEarlierData();
    const before = owner() ?? (isResumed ? user : earlier.owner);
    const isSame = user === this.user;
    this.user = user;
    browser.set(OWNER, user);
    for (const name of browser.names(ALL)) if (!name.startsWith(this.#prefix)) browser.set(name, null);
    const adopted = before === user ? Object.entries(earlier.values) : [];
    for (const [name, value] of adopted) this.set(UNSENT + name, value);
    if (!isSame || adopted.length) this.#onenter.forEach((load) => load());
    return before === user ? null : before;
  }

  /** Deletes the data of the account: all, or all but what is unsent. */
  leave(keepsUnsent: boolean): void {
    for (const name of this.names("")) if (!keepsUnsent || !name.startsWith(UNSENT)) this.set(name, null);
    if (!keepsUnsent && owner() === this.user) browser.set(OWNER, null);
    this.user = null;
    this.#onenter.forEach((load) => load());
  }

  /** Deletes what the last user has left, unless somebody is signed in. Returns who that was. */
  forgetLast(): Id | null {
    if (this.user) return null;
    for (const name of browser.names(ALL)) browser.set(name, null);
    return owner();
  }

  get #prefix(): string {
    return `${ALL}${this.user}.`;
  }
}

function owner(): Id | null {
  const user = browser.get(OWNER);
  return typeof user === "string" ? user : null;
}

export const account = new Account();
