<script lang="ts">
  import { untrack, type Snippet } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/later.js";
  import type { Every } from "./reminders.js";
  import { FURTHEST_MS, instantOf, isSameWallTime, problemWith, timeOf, wallTimeOf } from "./times.js";
  import { whyNotCreated, withZone } from "./wording.js";

  /** Asks for a date and a time, below the fields in `children`. After a failure, it stays open with its input. */
  let {
    title,
    act,
    initial,
    every = $bindable(),
    disabled = false,
    why = whyNotCreated,
    onsave,
    onclose,
    children,
  }: {
    title: string;
    act: string;
    initial?: number | undefined;
    disabled?: boolean;
    why?: (error: unknown) => string;
    /** Undefined for what can't repeat. */
    every?: Every | undefined;
    onsave: (at: number) => Promise<void>;
    onclose: () => void;
    children?: Snippet;
  } = $props();

  const id = $props.id();
  let now = $state(Date.now());
  const first = untrack(() => initial ?? timeOf("tomorrow", now));
  const wall = $state(wallTimeOf(first));
  /** Unchanged fields keep the exact time, also in an hour that occurs twice. */
  const at = $derived(isSameWallTime(wall, wallTimeOf(first)) ? first : instantOf(wall, now));
  const problem = $derived(problemWith(at, now));
  const attempt = new Attempt(() => onclose());

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    now = Date.now();
    if (!disabled && !problem && !attempt.busy) void attempt.run(() => onsave(at));
  }
</script>

<Dialog {title} {onclose}>
  <form class="form" {onsubmit}>
    {@render children?.()}
    <div class="time">
      <div class="field">
        <label for="{id}-date">{words.date}</label>
        <input
          class="input"
          id="{id}-date"
          type="date"
          required
          min={wallTimeOf(now).date}
          max={wallTimeOf(now + FURTHEST_MS).date}
          aria-describedby={id}
          bind:value={wall.date}
        />
      </div>
      <div class="field">
        <label for="{id}-time">{words.time}</label>
        <input class="input" id="{id}-time" type="time" required aria-describedby={id} bind:value={wall.time} />
      </div>
      <p class="soft tiny" class:problem {id} role="status">{problem ? words.problems[problem] : withZone(at)}</p>
    </div>
    {#if every !== undefined}
      <div class="field">
        <label for="{id}-every">{words.repeat}</label>
        <select class="input" id="{id}-every" bind:value={every}>
          <option value="">{words.never}</option>
          {#each Object.entries(words.repeats) as [value, label] (value)}<option {value}>{label}</option>{/each}
        </select>
      </div>
    {/if}
    <Failure error={attempt.failure} {why} />
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" {disabled} aria-busy={attempt.busy}>{act}</button>
    </div>
  </form>
</Dialog>

<style>
  .time {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(9rem, 1fr));
    gap: var(--s2) var(--s3);
  }
  p {
    grid-column: 1 / -1;
  }
  .problem {
    color: var(--danger);
  }
</style>
