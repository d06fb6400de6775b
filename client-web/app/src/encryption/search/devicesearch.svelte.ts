/**
 * The search of a user with encrypted rooms, as reactive values. In reading order: `words`, `query` and `names` (understand a query) ·
 * `roomindex` and `deviceindex` (load and keep messages) · `matching` and `hits` (find them) · `servergate` (what the server may be asked).
 */
import type { FoundMessage, Id } from "@rookery/sdk";
import { chat } from "../../lib/chat.svelte.js";
import { router } from "../../lib/navigation/route.svelte.js";
import { FOUND_AT_ONCE, type FoundOrder } from "../../lib/search/search.svelte.js";
import { account } from "../../lib/storage/account.js";
import { keys } from "../keys.svelte.js";
import { DeviceIndex, type Coverage } from "./deviceindex.js";
import { BEST_OF, bestFirst, findMessages, newestFirst, type Hits } from "./hits.js";
import { resolveNames, type ResolvedQuery } from "./names.js";
import { parseQuery, type Query, type QueryProblem } from "./query.js";
import { mayNameEncryptedRoom, ServerGate, type ServerUse } from "./servergate.js";

const NOTHING: Hits = { found: [], hasMore: false };
/** Stored in the browser, because the server could switch on a preference by itself. */
const ALWAYS = "search-while-typing";

export class DeviceSearch {
  hits = $state.raw(NOTHING);
  /** Null unless an encrypted room is searched. */
  coverage = $state.raw<Coverage | null>(null);
  isFull = $state(false);
  isLoading = $state(false);
  goesBack = $state(false);
  problem = $state<QueryProblem | null>(null);
  /** Why messages could not be loaded. */
  failure = $state.raw<unknown>(null);
  serverUse = $state<ServerUse>("on_request");
  /** Whether Enter sends the query. If it may name an encrypted room, only the button does. */
  isForEnter = $state(false);
  /** Whether the user lets the server receive general queries while they are typed. */
  isAlways = $state(false);
  /** The query, and the one that the server may receive: the same, or empty. */
  text = $state("");
  sendable = $state("");
  #order: FoundOrder = "newest";
  #query: Query | null = null;
  #terms = 0;
  #limit = FOUND_AT_ONCE;
  #gate = new ServerGate();
  /** Whether the index has to be brought up to date before hits are shown. */
  #isOutdated = false;
  #isStopped = false;
  readonly #index = new DeviceIndex(chat.rookery, {
    loaded: (room) => (chat.rookery.timelines.isOpen(room) ? chat.rookery.timeline(room).entries : []),
    onForget: () => this.#refresh(),
  });

  constructor() {
    keys.api.on("decrypted", ({ room }) => this.#index.forget(room));
    // `from:` may name them.
    chat.rookery.people.on("profiles", () => this.#query?.names.length && !this.isLoading && this.#show());
  }

  /** Call it for every change of the query or the order. */
  begin(text: string, order: FoundOrder): void {
    const parsed = parseQuery(text);
    [this.#query, this.problem] = typeof parsed === "string" ? [null, parsed] : [parsed, null];
    const route = router.current;
    const query = this.#resolve();
    this.isAlways = account.get(ALWAYS) === true;
    this.serverUse = this.#gate.decide(query, route.page === "room" && !!chat.room(route.room)?.encrypted, this.isAlways);
    this.isForEnter = this.serverUse === "on_request" && !!query && !mayNameEncryptedRoom(query);
    if (text !== this.sendable) this.sendable = this.serverUse === "while_typing" ? text : "";
    [this.text, this.#order, this.#limit] = [text, order, FOUND_AT_ONCE];
    this.#refresh();
  }

  /** The search is closed. The index stays for the next one. */
  end(): void {
    [this.#gate, this.#query, this.text, this.sendable] = [new ServerGate(), null, "", ""];
    this.stop();
    this.#show();
  }

  /** The user wants the server to receive the present query. */
  askServer(): void {
    this.sendable = this.text;
  }

  setAlways(isAlways: boolean): void {
    account.set(ALWAYS, isAlways || null);
    this.begin(this.text, this.#order);
  }

  more(): void {
    this.#limit += FOUND_AT_ONCE;
    this.#show();
  }

  goBack(): void {
    this.goesBack = true;
    this.#refresh();
  }

  /** Requests no further page. */
  stop(): void {
    [this.goesBack, this.#isStopped] = [false, true];
  }

  /** One list of the hits of both. The server's hits in encrypted rooms are left out: nothing proves them. */
  mergedWith({ found, hasMore }: Hits): FoundMessage[] {
    const isProven = (hit: FoundMessage) => !found.includes(hit) || !chat.room(hit.room)?.encrypted;
    const all =
      this.#order === "best" ? bestFirst([...this.hits.found, ...found], this.#terms) : newestFirst([this.hits, { found, hasMore }]);
    return all.filter(isProven);
  }

  #resolve(): ResolvedQuery | null {
    const { me, rooms } = chat.rookery;
    return this.#query && resolveNames(this.#query, { me, rooms, people: [...chat.profiles.values(), ...(chat.me ? [chat.me] : [])] });
  }

  /** The encrypted rooms that are searched. */
  #rooms(): Id[] {
    return this.text ? (this.#resolve()?.rooms ?? []).filter(({ encrypted }) => encrypted).map(({ id }) => id) : [];
  }

  #refresh(): void {
    [this.#isOutdated, this.#isStopped, this.failure] = [true, false, null];
    if (!this.isLoading) void this.#load();
  }

  async #load(): Promise<void> {
    this.isLoading = true;
    try {
      do {
        while (this.#isOutdated) {
          this.#isOutdated = false;
          await this.#index.update(this.#rooms());
        }
        this.#show();
      } while ((!this.#isStopped && (await this.#index.extend(this.#rooms(), this.goesBack))) || this.#isOutdated);
    } catch (error) {
      this.failure = error;
      this.#show();
    }
    this.isLoading = this.goesBack = false;
  }

  #show(): void {
    const [rooms, query] = [this.#rooms(), this.#resolve()];
    [this.coverage, this.isFull] = [rooms.length ? this.#index.coverage(rooms) : null, this.#index.isFull(rooms)];
    if (!query || !rooms.length) return void (this.hits = NOTHING);
    const isBest = this.#order === "best";
    const hits = findMessages(this.#index, query, chat.rookery.me, isBest ? Math.max(BEST_OF, this.#limit) : this.#limit);
    this.#terms = query.terms.length;
    this.hits = isBest
      ? { found: bestFirst(hits.found, this.#terms).slice(0, this.#limit), hasMore: hits.hasMore || hits.found.length > this.#limit }
      : hits;
  }
}
