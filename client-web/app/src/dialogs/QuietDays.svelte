<script lang="ts">
  import type { QuietDays } from "@rookery/sdk";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { formatTime } from "../lib/settings/language.svelte.js";
  import { deviceZone } from "../lib/time/zone.js";
  import Failure from "../parts/Failure.svelte";
  import { settingsTexts as words } from "../texts/settings.js";

  type Days = QuietDays["days"];
  const WEEK: Days = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
  const WEEKEND: Days = ["sat", "sun"];
  /** Shown until the server has answered. */
  let wanted = $state.raw<Days>();
  const days = $derived(wanted ?? notifications.quietDays?.days ?? []);
  let failure = $state.raw<unknown>(null);
  let saving = Promise.resolve();

  /** 1 January 2024 was a Monday. */
  const nameOf = (at: number): string => formatTime(new Date(2024, 0, 1 + at, 12).getTime(), { weekday: "short" });

  function choose(chosen: Days) {
    [wanted, failure] = [chosen, null];
    saving = saving.then(async () => {
      await notifications
        .changeSilence({ quiet_days: { days: chosen, time_zone: deviceZone() } })
        .catch((error: unknown) => (failure = error));
      if (wanted === chosen) wanted = undefined;
    });
  }
</script>

<label class="line">
  <input type="checkbox" bind:checked={() => days.length > 0, (isOn) => choose(isOn ? WEEKEND : [])} />{words.quietDays}
</label>
{#if days.length}
  <div class="days" role="group" aria-label={words.quietDays}>
    {#each WEEK as day, at (day)}
      <button
        class="button small"
        class:primary={days.includes(day)}
        type="button"
        aria-pressed={days.includes(day)}
        onclick={() => choose(WEEK.filter((one) => days.includes(one) !== (one === day)))}
      >
        {nameOf(at)}
      </button>
    {/each}
  </div>
{/if}
<Failure error={failure} />

<style>
  .days {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1);
  }
</style>
