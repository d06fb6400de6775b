<script lang="ts">
  import { threadOf, type Id, type Seq } from "@rookery/sdk";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/later.js";
  import { views } from "../views/views.svelte.js";
  import { later } from "./later.svelte.js";
  import { entryOf, obstacleOf } from "./messages.js";
  import { when } from "./wording.js";

  /** Says above a message field what is scheduled there, or has failed. */
  let { room, thread = null }: { room: Id; thread?: Seq | null } = $props();
  const here = $derived(
    later.items?.filter((item) => item.type === "message" && item.room === room && threadOf(entryOf(item)) === thread) ?? [],
  );
  const failed = $derived(here.filter(({ state }) => state === "failed").length);
  const obstacles = $derived(here.flatMap((item) => obstacleOf(item) ?? []));
  const warning = $derived(
    failed ? words.failedHere(failed) : obstacles[0] && `${words.blockedHere(obstacles.length)} ${words.blockedBy[obstacles[0]]}`,
  );
</script>

{#if here[0]}
  <p class="line soft" class:failed={!!warning}>
    <Icon name={warning ? "warn" : "clock"} size={15} />
    <span>
      {warning ?? words.scheduledHere(here.length, when(here[0].at))}
      <button class="link" type="button" onclick={() => views.open("later")}>{words.showInLater}</button>
    </span>
  </p>
{/if}

<style>
  p {
    flex: none;
    padding: var(--s2) var(--s4) 0;
    font-size: var(--text-m);
  }
  .failed {
    color: var(--danger);
  }
</style>
