<script lang="ts">
  import { scheduledNoticeOf, type Entry } from "@rookery/sdk";
  import { roomHref, viewHref } from "../lib/navigation/route.svelte.js";
  import { words } from "../texts/later.js";
  import { later } from "./later.svelte.js";
  import Quoted from "./Quoted.svelte";
  import { whyNotSent } from "./wording.js";

  /** What follows the server's notice of a reminder or of an unsent message. `stop`: the `tabindex` of the links. */
  let { entry, stop }: { entry: Entry; stop: number } = $props();
  const notice = $derived(scheduledNoticeOf(entry));
  const seq = $derived(notice?.type === "reminder" ? notice.seq : undefined);
  const due = $derived(later.items?.find((item) => item.state === "due" && item.notice?.seq === entry.seq));
</script>

{#if notice}
  {#if notice.type === "not_sent"}<p>{whyNotSent(notice.code)}</p>{/if}
  {#if seq}<Quoted room={notice.room} {seq} />{/if}
  <p class="line">
    {#if due}<button class="button small" type="button" tabindex={stop} onclick={() => later.finish(due)}>
        {words.done}
      </button>{/if}
    {#if seq}<a class="button small" href={roomHref(notice.room, seq)} tabindex={stop}>{words.openMessage}</a>{/if}
    <a class="button small" href={viewHref("later")} tabindex={stop}>{words.showInLater}</a>
  </p>
{/if}

<style>
  .line {
    flex-wrap: wrap;
    margin-block: var(--s1);
  }
</style>
