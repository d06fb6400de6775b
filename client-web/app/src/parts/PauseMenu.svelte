<script lang="ts">
  import { timeOf } from "../later/times.js";
  import { chat } from "../lib/chat.svelte.js";
  import { chooseStatus, pauseUntil } from "../lib/people/dnd.svelte.js";
  import { clockTime, t } from "../lib/settings/language.svelte.js";
  import { clock } from "../lib/time/clock.svelte.js";
  import { settingsTexts as words } from "../texts/settings.js";
  import Popover from "./Popover.svelte";

  /** Asks how long "do not disturb" lasts. */
  let { anchor, onclose }: { anchor: HTMLElement; onclose: () => void } = $props();
  const SECONDS = [1_800, 3_600, 7_200];
  const now = $derived(Math.max(clock.now, Date.now()));
  const ends = $derived(
    [
      ...SECONDS.map((seconds) => ({ label: t.duration(seconds), at: now + seconds * 1_000 })),
      ...(["thisMorning", "tomorrow", "monday"] as const).map((preset) => ({ label: words.pauseEnds[preset], at: timeOf(preset, now) })),
    ].filter(({ at }, index, all) => all.slice(0, index).every((earlier) => earlier.at < at)),
  );

  function finish(change: Promise<void>) {
    change.catch(chat.tellError);
    onclose();
  }
</script>

<Popover {anchor} label={t.statusChoices["dnd"]!} {onclose}>
  <p class="soft tiny" aria-hidden="true">{t.statusChoices["dnd"]}</p>
  {#each ends as { label, at } (label)}
    <button class="item" role="menuitem" type="button" onclick={() => finish(pauseUntil(at))}>
      <span class="grow">{label}</span> <span class="soft">{clockTime(at)}</span>
    </button>
  {/each}
  <hr />
  <button class="item" role="menuitem" type="button" onclick={() => finish(chooseStatus("dnd"))}>{words.withoutEnd}</button>
</Popover>

<style>
  p {
    min-width: 14rem;
    padding: var(--s1) var(--s3);
    font-weight: 600;
  }
</style>
