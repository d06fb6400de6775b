/** The members of a room in one state, or those whom a search finds. Pages are added at the end, and the room's entries keep them current. */
import { bodyOf, type Entry, type Id, type Member, type MembershipChange } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { withChanges } from "./memberships.js";

const PAGE = 100;
/** The requests of one step. A search may return empty pages; after these, the user decides whether it goes on. */
const MOST_PAGES = 5;
/** After so many changes, the list is loaded again. */
const MOST_CHANGES = 1_000;

export class MemberList {
  isLoading = $state(true);
  failure = $state.raw<unknown>(null);
  /** Those since the first page was requested. */
  changes = $state.raw<readonly MembershipChange[]>([]);
  #loaded = $state.raw<readonly Member[]>([]);
  /** Undefined before the first page, and null after the last. */
  #next = $state<string | null>();
  #least = 1;
  /** Only the newest step may change the list. */
  #step = 0;

  readonly members = $derived.by(() =>
    withChanges(this.#loaded, this.state, this.changes, (user) => chat.profile(user)).map((member) => ({
      ...member,
      user: chat.profiles.get(member.user.id) ?? member.user,
    })),
  );

  /** `compare` sorts each page. */
  constructor(
    private readonly room: Id,
    private readonly state: Member["state"],
    private readonly q: string,
    private readonly compare: (a: Member, b: Member) => number,
  ) {}

  get hasMore(): boolean {
    return !!this.#next;
  }

  get isComplete(): boolean {
    return this.#next === null;
  }

  /** Loads at least so many members after a delay, and follows the room. Returns the function that stops both. */
  start(least: number, delayMs = 0): () => void {
    const { timelines } = chat.rookery;
    this.#least = least;
    const timer = setTimeout(() => this.reload(), delayMs);
    const offs = [
      timelines.on("entries", ({ room, entries, live }) => room === this.room && this.#heard(entries, live)),
      ...(["skipped", "reset"] as const).map((event) => timelines.on(event, ({ room }) => room === this.room && void this.reload())),
    ];
    return () => {
      this.#step++;
      clearTimeout(timer);
      for (const off of offs) off();
    };
  }

  async more(): Promise<void> {
    if (!this.isLoading) await (this.#next ? this.#load(this.#next, 1) : this.reload());
  }

  /** The list stays as it is until the new one has arrived. */
  reload(): Promise<void> {
    return this.#load(null, this.#least);
  }

  #heard(entries: readonly Entry[], isInOrder: boolean): void {
    // As in the server's list, only administrators see who else is muted.
    const isShown = ({ change, user }: MembershipChange) =>
      change !== "muted" || user === chat.me?.id || chat.room(this.room)?.role !== "member";
    const changes = entries.flatMap((entry) => bodyOf(entry, "membership") ?? []).filter(isShown);
    if (!changes.length) return;
    // What is shown of a bot depends on its owner, whom only the server knows.
    const mayChangeBot =
      this.isComplete &&
      this.#loaded.length <= this.#least &&
      this.members.some(({ user, without_owner }) => without_owner || (user.bot && changes.some(({ change }) => change === "role")));
    if (isInOrder) this.changes = [...this.changes, ...changes];
    if (!isInOrder || mayChangeBot || (this.changes.length > MOST_CHANGES && !this.isLoading)) void this.reload();
  }

  async #load(from: string | null, least: number): Promise<void> {
    const [step, included, found] = [++this.#step, this.changes.length, [] as Member[]];
    this.isLoading = true;
    try {
      let cursor = from;
      for (let pages = 0; pages === 0 || (cursor && found.length < least && pages < MOST_PAGES); pages++) {
        const { items, next = null } = await chat.rookery.rest.findMembers(this.room, {
          limit: PAGE,
          state: this.state,
          cursor,
          ...(this.q && { q: this.q }),
        });
        if (step !== this.#step) return;
        chat.rookery.people.learn(items.map(({ user }) => user));
        found.push(...[...items].sort(this.compare));
        cursor = next;
      }
      if (!from) this.changes = this.changes.slice(included);
      [this.#loaded, this.#next, this.failure] = [from ? [...this.#loaded, ...found] : found, cursor, null];
    } catch (error) {
      if (step !== this.#step) return;
      this.failure = error;
    }
    this.isLoading = false;
  }
}
