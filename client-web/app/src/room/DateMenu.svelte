<script lang="ts">
  import { midnight } from "../lib/time/calendar.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Popover from "../parts/Popover.svelte";
  import { texts } from "../texts/dates.js";

  /** `at`: a time on the day that the field begins with. `onjump` gets the beginning of the chosen day. */
  let { anchor, at, onjump, onclose }: { anchor: HTMLElement; at: number; onjump: (time: number) => void; onclose: () => void } = $props();

  const now = Date.now();
  const choices = $derived<[name: string, time: number][]>([
    [t.today, midnight(now)],
    [t.yesterday, midnight(now, -1)],
    [texts.weekAgo, midnight(now, -7)],
    [texts.monthAgo, midnight(now, -30)],
    [texts.beginning, 0],
  ]);
  /** Such as `2025-03-09`, in the user's time zone. */
  const isoDate = (time: number): string => new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
  let date = $derived(isoDate(at));

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    // With a time of day, a date is read as local time.
    onjump(new Date(`${date}T00:00`).getTime());
  }
</script>

<Popover {anchor} label={t.jumpToDate} role="dialog" {onclose}>
  {#each choices as [name, time] (name)}<button class="item" type="button" onclick={() => onjump(time)}>{name}</button>{/each}
  <form class="line" {onsubmit}>
    <input class="input" type="date" aria-label={texts.date} required max={isoDate(now)} bind:value={date} />
    <button class="button primary">{texts.jump}</button>
  </form>
</Popover>

<style>
  form {
    margin-top: var(--s1);
    padding: var(--s2) var(--s1) var(--s1);
    border-top: 1px solid var(--line);
  }
  .button {
    flex: none;
  }
</style>
