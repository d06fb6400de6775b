<script lang="ts">
  import { clock } from "../lib/time/clock.svelte.js";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/later.js";
  import { presetsFor, timeOf } from "./times.js";
  import { timeOfDay } from "./wording.js";

  /** The usual times for a message or a reminder. */
  let {
    type,
    anchor,
    label,
    onchoose,
    oncustom,
    onclose,
  }: {
    type: "message" | "reminder";
    anchor: HTMLElement;
    label: string;
    onchoose: (at: number) => void;
    oncustom: () => void;
    onclose: () => void;
  } = $props();
  /** A menu that stays open must not offer a past time, which would send a message at once. */
  const now = $derived(Math.max(clock.now, Date.now()));
</script>

<Popover {anchor} {label} {onclose}>
  <p class="soft tiny" aria-hidden="true">{label}</p>
  {#each presetsFor(type, now) as preset (preset)}
    {@const at = timeOf(preset, now)}
    <button class="item" role="menuitem" type="button" onclick={() => onchoose(at)}>
      <span class="grow">{words.presets[preset]}</span> <span class="soft">{timeOfDay(at)}</span>
    </button>
  {/each}
  <hr />
  <button class="item" role="menuitem" type="button" onclick={oncustom}>{words.customTime}</button>
</Popover>

<style>
  p {
    min-width: 14rem;
    padding: var(--s1) var(--s3);
    font-weight: 600;
  }
</style>
