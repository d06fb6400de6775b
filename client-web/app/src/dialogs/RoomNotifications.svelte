<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { LEVELS, levelOf, type Level } from "../lib/notifications/attention.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";

  let { room }: { room: ListedRoom } = $props();
  const PAUSES = [3_600, 28_800, 86_400, 604_800];
  const id = $props.id();
  const choice = $derived(notifications.of(room.id));
  const until = $derived(notifications.isPaused(room.id) ? choice.muted_until : 0);

  /** 0 seconds end the pause. */
  const pause = (seconds: number) => notifications.choose(room.id, { muted_until: seconds && Date.now() + seconds * 1000 });
</script>

<section class="form part" aria-labelledby="{id}-title">
  <h3 id="{id}-title">{t.notifications}</h3>
  <div class="grid">
    <div class="field">
      <label for="{id}-level">{t.notifyOf}</label>
      <select
        class="input"
        id="{id}-level"
        value={levelOf(room, choice)}
        onchange={(event) => notifications.choose(room.id, { level: event.currentTarget.value as Level })}
      >
        {#each LEVELS as level (level)}<option value={level}>{t.levels[level]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-pause">{t.pause}</label>
      <select class="input" id="{id}-pause" value={String(until)} onchange={(event) => pause(Number(event.currentTarget.value))}>
        {#if until}<option value={String(until)}>{t.pausedUntil(moment(until))}</option>{/if}
        <option value="0">{t.noPause}</option>
        {#each PAUSES as seconds (seconds)}<option value={String(seconds)}>{t.duration(seconds)}</option>{/each}
      </select>
    </div>
  </div>
</section>

<style>
  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(140px, 1fr));
    gap: var(--s3);
  }
</style>
