<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Popover from "../parts/Popover.svelte";

  /** Who has reacted to a message, and how. */
  let { line, anchor, onclose }: { line: MessageLine; anchor: HTMLElement; onclose: () => void } = $props();
  /** Names for each emoji. */
  const MOST = 100;
</script>

<Popover {anchor} label={t.reactions} role="dialog" {onclose}>
  <dl>
    {#each line.reactions as { emoji, users } (emoji)}
      <dt>{emoji}</dt>
      <dd>{#each users.slice(0, MOST) as user, at (user)}{at ? ", " : ""}<bdi>{chat.name(user)}</bdi>{/each}{#if users.length > MOST}{` ${t.andMore(users.length - MOST)}`}{/if}</dd>
    {/each}
  </dl>
</Popover>

<style>
  dl { display: grid; grid-template-columns: auto minmax(0, 1fr); align-items: baseline; gap: var(--s2) var(--s3); max-width: 320px; margin: 0; padding: var(--s2) var(--s3); }
  dt { font: var(--text-xl) var(--emoji), var(--font); }
  dd { margin: 0; font-size: var(--text-m); overflow-wrap: anywhere; }
</style>
