/** The state of this device's keys as reactive values, and which dialog about them is open. */
import type { Id, ListedRoom } from "@rookery/sdk";
import type { AccountStatus, Encryption, RoomStatus } from "@rookery/sdk/encryption";
import { SvelteMap } from "svelte/reactivity";
import { chat } from "../lib/chat.svelte.js";
import { entriesIn, withEntries } from "../lib/timeline/past.js";
import { preferences } from "../lib/settings/preferences.svelte.js";

/** The preference that tells the user's other devices that the recovery code is not saved. */
const CODE_UNSAVED = "recovery_code_unsaved";

export interface Question {
  title: string;
  text: string;
  /** The word on the button. */
  act: string;
}

class Keys {
  api!: Encryption;
  account = $state.raw<AccountStatus>();
  /** Why the account could not be loaded. */
  failure = $state.raw<unknown>(null);
  readonly rooms = new SvelteMap<Id, RoomStatus>();
  readonly isReady = $derived(this.account?.state === "ready");
  /** Until the user has saved it. */
  readonly recoveryCode = $derived(this.account?.state === "ready" ? this.account.recovery_code : null);
  /** The code is not saved, and only another device has it, if any. */
  readonly isCodeElsewhere = $derived(!this.recoveryCode && !!preferences.values[CODE_UNSAVED]);
  /** The user's devices that ask for the keys. */
  readonly requests = $derived(this.account?.state === "ready" ? this.account.requests : []);

  dialog = $state<"code" | "unlock" | null>(null);
  /** The room that the user is asked to encrypt, and the one whose details are shown. */
  offered = $state<Id | null>(null);
  detailed = $state<Id | null>(null);
  /** The room whose encryption the user is asked to restart. */
  restarting = $state<Id | null>(null);
  approving = $state<Id | null>(null);
  lost = $state.raw<{ device: Id; done(): void } | null>(null);
  question = $state.raw<(Question & { answer(isYes: boolean): void }) | null>(null);
  #isLoading = false;

  begin(api: Encryption): void {
    this.api = api;
    api.on("account", (account) => {
      // Otherwise a browser that lacks space may delete the keys. Some ask the user, so only when the keys have just come.
      if (this.account && !this.isReady && account.state === "ready") void navigator.storage?.persist?.().catch(() => {});
      this.account = account;
      if (this.recoveryCode && !preferences.values[CODE_UNSAVED]) preferences.change({ [CODE_UNSAVED]: true });
    });
    api.on("room", (status) => this.rooms.set(status.room, status));
    api.on("decrypted", ({ room }) => void this.#showDecrypted(room).catch(() => {}));
  }

  /** Whether this device lacks the room's newest key, so that a notice takes the place of the writing field. */
  isLocked({ id, encrypted }: ListedRoom): boolean {
    const access = this.rooms.get(id)?.access;
    return !!encrypted && !!this.account && (!this.isReady || access === "waiting" || access === "unconfirmed");
  }

  /** A locked room still shows its messages if the device has earlier keys. */
  hidesMessages(room: ListedRoom): boolean {
    return this.isLocked(room) && !chat.timelines.get(room.id)?.entries.some(({ encryption }) => encryption === "decrypted");
  }

  async codeSaved(): Promise<void> {
    await this.api.forgetRecoveryCode();
    preferences.change({ [CODE_UNSAVED]: null });
  }

  /** Loads the account now, when the window gets the focus, and at an interval while `isNeeded`. The returned function stops that. */
  poll(ms: number, isNeeded = () => true): () => void {
    const load = () => void this.#load();
    const timer = setInterval(() => isNeeded() && load(), ms);
    addEventListener("focus", load);
    queueMicrotask(load);
    return () => {
      clearInterval(timer);
      removeEventListener("focus", load);
    };
  }

  ask(question: Question): Promise<boolean> {
    return new Promise<boolean>((answer) => (this.question = { ...question, answer })).finally(() => (this.question = null));
  }

  async create(): Promise<void> {
    await this.api.createKeys();
    this.dialog = "code";
  }

  /** Makes new keys, if the user agrees. */
  async reset(question: Question): Promise<void> {
    if (!(await this.ask(question))) return;
    await this.api.resetKeys();
    this.dialog = "code";
  }

  /** Decrypts the loaded pages of a room whose keys have come since. */
  async decryptPages(room: Id): Promise<void> {
    const log = chat.log(room);
    for (const pages of [log, ...log.threads]) {
      const sealed = pages.past ? entriesIn(pages.past).filter((entry) => entry.sealed) : [];
      const now = await this.api.decryptAgain(room, sealed);
      const changed = new Map(sealed.flatMap((entry, at) => (entry === now[at] ? [] : [[entry, now[at]!]])));
      if (pages.past && changed.size)
        pages.past = { ...withEntries(pages.past, (entries) => entries.map((entry) => changed.get(entry) ?? entry)), first: 1 };
    }
  }

  async #showDecrypted(room: Id): Promise<void> {
    chat.messages.doubt(room);
    await Promise.all([this.decryptPages(room), chat.pins.of(room) && chat.pins.load(room)]);
  }

  async #load(): Promise<void> {
    if (this.#isLoading || document.hidden || chat.link.state !== "ready") return;
    this.#isLoading = true;
    this.failure = await this.api.loadAccount().then(
      () => null,
      (error: unknown) => error,
    );
    this.#isLoading = false;
  }
}

export const keys = new Keys();
