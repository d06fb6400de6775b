/**
 * Asks for the link previews and bot pictures of the messages of one room that are on the screen. They are kept in memory only:
 * a preview may quote a room that the user can't read tomorrow.
 */
import { Refusal, type Auth, type Entry, type Id, type List, type Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { isEmbedded } from "../page/host.js";
import { onServer } from "../page/place.js";
import { steadyNow } from "../time/steady.js";
import { NOTHING, unfurledOf, type Unfurled } from "./unfurls.js";

/** Most messages of one request. */
const AT_ONCE = 20;
/** A page that answers slowly delays its request, but not those for other messages, up to this many. */
const REQUESTS_MOST = 3;
/** Messages that scroll by faster are not asked for. */
const GATHER_MS = 150;
/** A message that comes back to the screen after this time is asked for again: what it links to may be gone. */
const FRESH_MS = 60_000;
/** Pauses after failures in a row. After the last one, only what comes to the screen causes a request. */
const AGAIN_MS = [2_000, 10_000, 30_000];
/** Messages that are remembered. The oldest are asked for again. */
const KEPT_MOST = 1_000;

/** `subject`: all that the answer depends on, such as the text. */
interface Wish {
  seq: Seq;
  subject: string;
}

/** In another product's page, pictures need whole URLs, and no link can lead to another room. */
const forElement = ({ previews, pictures }: Unfurled): Unfurled => ({
  previews: previews.flatMap((one) => (one.type === "page" ? { ...one, picture: one.picture && onServer(one.picture) } : [])),
  pictures: new Map([...pictures].map(([url, path]) => [url, onServer(path)])),
});

/** See the top of this file. */
export class Unfurler {
  /** Shows what has arrived, by calling `show`. The message list replaces it, to keep its place meanwhile. */
  present: ((show: () => void) => Promise<void>) | null = null;
  /** Changes whenever something has arrived. */
  round = $state(0);
  readonly #known = new SvelteMap<Seq, Unfurled & { subject: string }>();
  readonly #asked = new Map<Seq, { subject: string; at: number }>();
  readonly #visible = new Set<Wish>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #requests = 0;
  #failures = 0;

  constructor(
    private readonly auth: Pick<Auth, "request">,
    private readonly room: Id,
  ) {}

  /** After an edit, the previews of the links that have stayed are shown until the server has answered again. */
  of(seq: Seq, subject: string): Unfurled {
    const known = this.#known.get(seq);
    if (!known || known.subject === subject) return known ?? NOTHING;
    return { pictures: known.pictures, previews: known.previews.filter(({ url }) => subject.includes(url)) };
  }

  /** A message is on the screen, until the returned function is called. */
  watch(seq: Seq, subject: string): () => void {
    const wish = { seq, subject };
    this.#visible.add(wish);
    if (steadyNow() - (this.#asked.get(seq)?.at ?? Infinity) >= FRESH_MS) this.#asked.delete(seq);
    this.#later(GATHER_MS);
    return () => void this.#visible.delete(wish);
  }

  /** Asks again, such as after a lost connection. What is known is shown until then. */
  refresh(): void {
    this.#asked.clear();
    this.#later(GATHER_MS);
  }

  /** Asks again for the previews of messages that have been edited or deleted in any room. */
  heard(room: Id, entries: readonly Entry[]): void {
    const changed = new Set(entries.flatMap(({ kind, target }) => (kind === "edit" || kind === "deletion" ? [target] : [])));
    if (!changed.size) return;
    for (const [seq, { previews }] of this.#known) {
      if (previews.some((one) => one.type === "message" && one.room === room && changed.has(one.seq))) this.#asked.delete(seq);
    }
    this.#later(GATHER_MS);
  }

  #later(ms: number): void {
    if (this.#visible.size) this.#timer ??= setTimeout(() => void this.#ask(), ms);
  }

  async #ask(): Promise<void> {
    this.#timer = undefined;
    if (this.#requests >= REQUESTS_MOST) return;
    // The room and a thread may show the same message.
    const all = new Map([...this.#visible].map(({ seq, subject }) => [seq, subject]));
    const wanted = [...all].filter(([seq, subject]) => this.#asked.get(seq)?.subject !== subject).slice(-AT_ONCE);
    if (!wanted.length) return;
    const marks = new Map(wanted.map(([seq, subject]) => [seq, { subject, at: steadyNow() }]));
    for (const [seq, mark] of marks) this.#asked.set(seq, mark);
    /** Without those that have been asked for again since. */
    const current = () => [...marks].filter(([seq, mark]) => this.#asked.get(seq) === mark);
    this.#requests += 1;
    this.#later(GATHER_MS);
    try {
      const { items } = await this.auth.request<List<{ seq: Seq }>>("POST", `/v1/rooms/${this.room}/previews`, { seqs: [...marks.keys()] });
      const show = () =>
        current().forEach(([seq, { subject }]) =>
          this.#keep(
            seq,
            subject,
            items.find((item) => item.seq === seq),
          ),
        );
      await (this.present ? this.present(show) : show());
      this.#failures = 0;
      this.#later(GATHER_MS);
    } catch (error) {
      if (error instanceof Refusal && [400, 403, 404, 422].includes(error.status)) return;
      for (const [seq] of current()) this.#asked.delete(seq);
      this.#retry(error);
    } finally {
      this.#requests -= 1;
    }
  }

  #retry(error: unknown): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const pause = AGAIN_MS[this.#failures++];
    if (pause) this.#later(Math.max(pause, (error instanceof Refusal && error.retryAfterMs) || 0));
  }

  #keep(seq: Seq, subject: string, item: unknown): void {
    if (item) this.#known.set(seq, { ...(isEmbedded ? forElement(unfurledOf(item)) : unfurledOf(item)), subject });
    else this.#known.delete(seq);
    for (const kept of [this.#known, this.#asked]) if (kept.size > KEPT_MOST) kept.delete(kept.keys().next().value!);
    this.round += 1;
  }
}
