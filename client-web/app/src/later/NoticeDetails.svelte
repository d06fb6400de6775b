<script lang="ts">
  import { scheduledNoticeOf, type Entry } from "@rookery/sdk";
  import { roomHref, viewHref } from "../lib/navigation/route.svelte.js";
  import { words } from "../texts/later.js";
  import Quoted from "./Quoted.svelte";
  import { whyNotSent } from "./wording.js";

  /** What follows the server's notice of a reminder or of an unsent message. `stop`: the `tabindex` of the links. */
  let { entry, stop }: { entry: Entry; stop: number } = $props();
  const notice = $derived(scheduledNoticeOf(entry));
  const seq = $derived(notice?.type === "reminder" ? notice.seq : undefined);
</script>

{#if notice}
  {#if notice.type === "not_sent"}<p>{whyNotSent(notice.code)}</p>{/if}
  {#if seq}<Quoted room={notice.room} {seq} />{/if}
  <p class="line">
    {#if seq}<a class="button small" href={roomHref(notice.room, seq)} tabindex={stop}>{words.openMessage}</a>{/if}
    <a class="button small" href={viewHref("later")} tabindex={stop}>{words.showInLater}</a>
  </p>
{/if}

<style>
  .line { flex-wrap: wrap; margin-block: var(--s1); }
</style>
