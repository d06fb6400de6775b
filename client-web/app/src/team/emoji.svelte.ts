/** The team's custom emoji. Their list is loaded for the picker, for suggestions, and when a name is shown that it lacks. */
import type { List } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { likes, type Emoji } from "../lib/composer/emoji.svelte.js";
import { isEmbedded } from "../lib/page/host.js";
import { server } from "../lib/page/place.js";
import { asReaction, isCode } from "./emojinames.js";
import { OnDemand } from "./ondemand.svelte.js";

export interface CustomEmoji {
  name: string;
  picture: string;
}

/** Unknown names cause at most one request in this time, because any sender can write them. */
const PAUSE_MS = 5_000;
/** Unknown names that are remembered. Further ones cause no request. */
const MOST_UNKNOWN = 1_000;

export const pictureUrl = ({ picture }: CustomEmoji): string => `${server}/v1/emoji-pictures/${encodeURIComponent(picture)}`;

class CustomEmojis {
  readonly list = new OnDemand<List<CustomEmoji>>("/v1/emoji", { items: [] }, () => !isEmbedded && !chat.me?.external);
  readonly #byCode = $derived(
    new Map(
      this.list.value?.items.flatMap(
        (one) =>
          [
            [asReaction(`:${one.name}:`), one],
            [`:${one.name}:`, one],
          ] as const,
      ),
    ),
  );
  readonly #isOnline = $derived(chat.link.state === "ready");
  /** What has already caused a request. */
  readonly #asked = new Set<string>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #nextAt = 0;

  /** The emoji for `:name:`, also in the shortened form of a reaction. An unknown name may be new, so the list is loaded once more. */
  find(code: string): CustomEmoji | undefined {
    if (!isCode(code)) return undefined;
    const found = this.#byCode.get(code.toLowerCase());
    if (!found && this.#isOnline) this.reloadFor(code);
    return found;
  }

  /** Loads the list soon, unless `cause` has already done that. */
  reloadFor(cause: string): void {
    if (this.#asked.has(cause) || this.#asked.size >= MOST_UNKNOWN) return;
    this.#asked.add(cause);
    this.#timer ??= setTimeout(() => {
      [this.#timer, this.#nextAt] = [undefined, performance.now() + PAUSE_MS];
      this.list.load(0).catch(() => this.#asked.clear());
    }, this.#nextAt - performance.now());
  }

  /** The loaded ones, in the form of the standard emoji. */
  readonly choices: Emoji[] = $derived(
    this.list.value?.items.map(({ name }) => ({
      emoji: `:${name}:`,
      name,
      codes: [name],
      words: name.replace(/[_-]/g, " "),
      toned: false,
    })) ?? [],
  );
}

export const customEmoji = new CustomEmojis();

/** The user's usual emoji, without custom ones that can't be shown. */
export const quickEmoji = (): string[] => likes.quick.filter((emoji) => !isCode(emoji) || customEmoji.find(emoji));
