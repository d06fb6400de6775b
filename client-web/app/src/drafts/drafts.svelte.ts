/**
 * What was written and not sent, for each writing field, and what it answers or corrects. It survives a reload, and all tabs have it.
 * `drafts/sync.ts` takes it to other devices.
 */
import type { Body, FileInfo, Id, Mentions, Millis, Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import type { Synced } from "./sync.js";
import { account, DRAFTS } from "../lib/storage/account.js";
import { steadyNow } from "../lib/time/steady.js";

/** For this long after a key, another tab does not replace the text. */
const TYPING_MS = 3_000;

/** A message that is being corrected. */
export interface Edit {
  seq: Seq;
  text: string;
  /** Those that it keeps. */
  files: readonly FileInfo[];
  /** Its link previews are hidden, and stay so. */
  hidesPreviews?: boolean;
  /** A product's own data, which stays. */
  data?: unknown;
  /** What marks its call, poll and user groups. */
  conventions?: Body;
  before: { text: string; files: number; mentions: Mentions };
}

export interface Draft {
  /** Of the new message. It stays while another one is corrected. */
  text: string;
  reply?: { seq: Seq; from: Id } | undefined;
  edit?: Edit | undefined;
  /** When it was last changed. */
  at?: Millis | undefined;
  /** Stored with the text, so that no tab or clean-up can separate the two. */
  synced?: Synced | undefined;
}

type WriteListener = (place: string, isInOtherTab: boolean) => void;

/** `sent`: the text of the message that has just left this field. */
type Stored = Draft & { sent?: string };

const NONE: Draft = { text: "" };
const isEmpty = ({ text, reply, edit, synced }: Draft): boolean => !text && !reply && !edit && !synced;

class Drafts {
  readonly #drafts = new SvelteMap<string, Draft>();
  readonly #changedAt = new Map<string, number>();
  readonly #listeners = new Set<WriteListener>();

  constructor() {
    account.onenter(() => {
      this.#drafts.clear();
      for (const name of account.names(DRAFTS)) this.#put(name.slice(DRAFTS.length), account.get(name) as Stored | null);
    });
    account.onchange((name, value) => {
      if (name.startsWith(DRAFTS)) this.#heard(name.slice(DRAFTS.length), value as Stored | null);
    });
  }

  get(place: string): Draft {
    return this.#drafts.get(place) ?? NONE;
  }

  /** Takes the stored draft. This tab has missed another tab's change if it was suspended, or if the user had just typed here. */
  reload(place: string): void {
    this.#changedAt.delete(place);
    this.#put(place, account.get(DRAFTS + place) as Stored | null);
  }

  /** Whether the user has begun something there. */
  has(place: string): boolean {
    const { text, edit } = this.get(place);
    return !!text.trim() || !!edit;
  }

  /** The places for which `has` is true. */
  get places(): string[] {
    return [...this.#drafts.keys()].filter((place) => this.has(place));
  }

  change(place: string, change: Partial<Draft>): void {
    const before = this.get(place);
    this.#changedAt.set(place, steadyNow());
    this.#write(place, { ...before, ...change, at: Date.now() });
    this.#announce(place, before, false);
  }

  /** Hears when the user changes the text of a new message, or what it answers. Returns a function that stops that. */
  onwrite(listener: WriteListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  get storedPlaces(): string[] {
    return account.names(DRAFTS).map((name) => name.slice(DRAFTS.length));
  }

  /** The newest draft of all tabs. Unlike `get`, it is not reactive, and is current in a tab that was suspended. */
  stored(place: string): Draft {
    const stored = account.get(DRAFTS + place) as Stored | null;
    return typeof stored?.text === "string" ? stored : NONE;
  }

  /** A change that is not the user's. */
  store(place: string, change: Partial<Draft>): void {
    this.#write(place, { ...this.stored(place), ...change });
  }

  /** The text of a field has become a message, or a correction. */
  sent(place: string): void {
    const { text, edit } = this.get(place);
    const left: Partial<Draft> = edit ? { edit: undefined } : { text: "", reply: undefined };
    account.set(DRAFTS + place, { ...this.get(place), ...left, sent: edit?.text ?? text } satisfies Stored);
    this.change(place, left);
  }

  #heard(place: string, stored: Stored | null): void {
    const before = this.get(place);
    const { text, edit } = before;
    const isTyping = steadyNow() - (this.#changedAt.get(place) ?? -Infinity) < TYPING_MS;
    if (!isTyping || stored?.sent?.startsWith(edit?.text ?? text)) this.#put(place, stored);
    else if (stored) this.#keepTyped(place, stored);
    this.#announce(place, before, true);
  }

  /** A tab that notes the server's version also stores the text, which is an older one if it had not yet heard of the last key. */
  #keepTyped(place: string, { at = 0, synced }: Stored): void {
    const typed = { ...this.get(place), synced };
    if (at < (typed.at ?? 0)) this.#write(place, typed);
    else this.#put(place, typed);
  }

  #announce(place: string, before: Draft, isInOtherTab: boolean): void {
    const { text, reply } = this.get(place);
    if (text !== before.text || reply?.seq !== before.reply?.seq) for (const listener of this.#listeners) listener(place, isInOtherTab);
  }

  #write(place: string, draft: Draft): void {
    this.#put(place, draft);
    account.set(DRAFTS + place, isEmpty(draft) ? null : draft);
  }

  #put(place: string, stored: Stored | null): void {
    const { text, reply, edit, at, synced } = stored ?? NONE;
    if (typeof text !== "string" || isEmpty({ text, reply, edit, synced })) this.#drafts.delete(place);
    else this.#drafts.set(place, { text, reply, edit, at, synced });
  }
}

export const drafts = new Drafts();
