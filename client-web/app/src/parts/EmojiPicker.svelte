<script lang="ts">
  import { emojiGroups, findEmoji, likes, type Emoji } from "../lib/composer/emoji.svelte.js";
  import { focusedElement, isEmbedded } from "../lib/page/host.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { update } from "../lib/page/update.svelte.js";
  import { customEmoji, quickEmoji } from "../team/emoji.svelte.js";
  import EmojiSign from "../team/EmojiSign.svelte";
  import { words } from "../texts/team.js";
  import Popover from "./Popover.svelte";

  let { anchor, label, onclose, onpick }: { anchor: HTMLElement; label: string; onclose: () => void; onpick: (emoji: string) => void } =
    $props();

  const FOUND = 80;
  const SIGNS = ["😀", "👋", "🐻", "🍏", "🚗", "⚽", "💡", "💜", "🏁"];
  const COLUMNS = 9;
  let groups = $state.raw<Emoji[][]>([]);
  let failed = $state(false);
  let text = $state("");
  /** Then Enter takes the first one that was found. */
  let isTyping = $state(true);
  let group = $state(0);
  let grid = $state<HTMLElement>();
  /** The team's emoji are a further group, and are found first. */
  const custom = $derived(customEmoji.choices);
  const signs = $derived(custom[0] ? [...SIGNS, custom[0].emoji] : SIGNS);
  const groupName = (at: number) => t.emojiGroupNames[at] ?? words.customEmoji;
  const shown = $derived(
    text.trim() ? findEmoji([custom, ...groups], text, FOUND) : group === SIGNS.length ? custom : (groups[group] ?? []),
  );

  emojiGroups().then(
    (all) => (groups = all),
    () => (failed = true),
  );
  void customEmoji.list.loadOrKeep();

  /** Browsers repeat a failed import only after a reload. */
  function reload(event: Event) {
    event.preventDefault();
    location.reload();
  }

  function pick(emoji: string) {
    likes.used(emoji);
    onpick(emoji);
  }

  function onkeydown(event: KeyboardEvent) {
    const buttons = [...(grid?.querySelectorAll("button") ?? [])];
    const at = buttons.indexOf(focusedElement() as HTMLButtonElement);
    if (event.key === "Enter" && event.target instanceof HTMLInputElement && shown[0] && text.trim()) {
      event.preventDefault();
      return pick(likes.toned(shown[0]));
    }
    const by = { ArrowDown: COLUMNS, ArrowUp: -COLUMNS, ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (by === undefined || (at < 0 && event.key !== "ArrowDown")) return;
    event.preventDefault();
    const next = buttons[at < 0 ? 0 : at + by];
    if (next) next.focus();
    else if (at + by < 0) grid?.closest(".picker")?.querySelector("input")?.focus();
  }
</script>

{#snippet choice(emoji: string, name: string, stop: boolean)}
  <button
    type="button"
    tabindex={stop ? 0 : -1}
    data-highlighted={stop && isTyping && !!text.trim()}
    aria-label={name}
    title={name}
    onclick={() => pick(emoji)}
  >
    <EmojiSign {emoji} />
  </button>
{/snippet}

<Popover {anchor} {label} role="dialog" {onclose}>
  <!-- The arrow keys go from emoji to emoji. -->
  <!-- svelte-ignore a11y_no_static_element_interactions -->
  <div class="picker" {onkeydown}>
    <!-- svelte-ignore a11y_autofocus -->
    <input
      class="input"
      type="search"
      aria-label={t.searchEmoji}
      placeholder={t.searchEmoji}
      bind:value={text}
      autofocus
      autocomplete="off"
      spellcheck="false"
      onfocus={() => (isTyping = true)}
      onblur={() => (isTyping = false)}
    />
    {#if !text.trim()}
      <div class="recent" role="group" aria-label={t.recentEmoji}>
        {#each quickEmoji() as emoji (emoji)}{@render choice(emoji, emoji, true)}{/each}
      </div>
      <div class="tabs" role="group" aria-label={t.emojiGroups}>
        {#each signs as sign, at (sign)}<button
            type="button"
            aria-label={groupName(at)}
            title={groupName(at)}
            aria-pressed={group === at}
            onclick={() => (group = at)}
          >
            <EmojiSign emoji={sign} />
          </button>{/each}
      </div>
    {/if}
    <div class="grid" bind:this={grid} role="group" aria-label={text.trim() ? t.searchEmoji : groupName(group)}>
      {#each shown as emoji, at (emoji.emoji)}{@render choice(likes.toned(emoji), emoji.name, at === 0)}{/each}
      {#if text.trim() && shown.length === FOUND}<p class="soft tiny">{t.typeForMore}</p>{/if}
      {#if failed}<p class="soft tiny">
          {update.ready ? t.newVersion : t.somethingWrong}
          {#if !isEmbedded}<a href={location.href} onclick={reload}>{t.reload}</a>{/if}
        </p>{:else if text.trim() && groups.length && !shown.length}<p class="soft tiny">{t.nothingFound}</p>{/if}
    </div>
    <div class="tones" role="group" aria-label={t.skinTone}>
      {#each ["✋", "✋🏻", "✋🏼", "✋🏽", "✋🏾", "✋🏿"] as hand, tone (hand)}<button
          type="button"
          aria-label="{t.skinTone} {tone + 1}"
          aria-pressed={likes.tone === tone}
          onclick={() => likes.choose(tone)}
        >
          {hand}
        </button>{/each}
    </div>
  </div>
</Popover>

<style>
  .picker {
    display: grid;
    gap: var(--s2);
    width: min(342px, calc(100vw - 24px));
    padding: var(--s2);
  }
  .grid {
    display: grid;
    grid-template-columns: repeat(9, 1fr);
    align-content: start;
    height: 220px;
    overflow-y: auto;
  }
  .grid p {
    grid-column: 1 / -1;
    padding: var(--s3);
  }
  .recent,
  .tabs,
  .tones {
    display: flex;
    justify-content: space-between;
  }
  .tabs {
    border-block: 1px solid var(--line);
    padding: 2px 0;
  }
  .tones {
    justify-content: flex-end;
  }
  button {
    display: grid;
    place-items: center;
    min-width: 34px;
    height: 34px;
    padding: 0;
    border: 0;
    border-radius: var(--radius);
    background: none;
    font:
      1.25rem / 1 var(--emoji),
      var(--font);
  }
  button:hover {
    background: var(--press);
  }
  button[data-highlighted="true"] {
    background: var(--accent-wash);
  }
  .tabs button,
  .tones button {
    font-size: var(--text-l);
    filter: grayscale(0.7);
  }
  .tabs button {
    min-width: 28px;
    flex: 1;
  }
  .tones button {
    min-width: 28px;
    height: 28px;
  }
  .tabs button[aria-pressed="true"],
  .tones button[aria-pressed="true"] {
    background: var(--accent-wash);
    filter: none;
  }
</style>
