<script lang="ts">
  import type { Id, Seq } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { gist } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";

  /** The message that a reminder is about, as it is now. */
  let { room, seq }: { room: Id; seq: Seq } = $props();
  const log = $derived(chat.log(room));
  const message = $derived(chat.room(room)?.role || chat.hasMoreRooms ? log.quotation(seq) : null);

  // The page does not hear all edits and deletions of a room that is not open.
  onMount(() => log.present.refresh());
</script>

<span class="quoted">
  {#if message && !message.masked}<strong><bdi>{chat.author(message.from)}</bdi></strong> <bdi>{gist(message.text, message.files)}</bdi>
  {:else}<span class="soft">{message === undefined ? t.moment : message ? t.messageDeleted : t.messageGone}</span>{/if}
</span>

<style>
  .quoted {
    display: -webkit-box; margin-block: 2px; padding-inline-start: var(--s2); overflow: hidden; border-inline-start: 2px solid var(--line-strong);
    overflow-wrap: anywhere; -webkit-box-orient: vertical; -webkit-line-clamp: 3; line-clamp: 3;
  }
</style>
