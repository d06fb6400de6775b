<script lang="ts">
  import type { Id, Seq } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { gist } from "../lib/messages/gist.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";

  /** The message that a reminder is about, as it is now. */
  let { room, seq }: { room: Id; seq: Seq } = $props();
  const log = $derived(chat.log(room));
  const message = $derived(chat.room(room)?.role || chat.hasMoreRooms ? log.quotation(seq) : null);
  const author = $derived(message?.from);
</script>

<span class="quoted" {@attach !!author && watchOnScreen(author)}>
  {#if message && !message.masked}<strong><bdi>{chat.author(message.from)}</bdi></strong> <bdi>{gist(message.text, message.files)}</bdi>
  {:else}<span class="soft">
      {message === undefined ? (chat.looksConnected ? t.moment : t.messageOffline) : message ? t.messageDeleted : t.messageGone}
    </span>{/if}
</span>

<style>
  .quoted {
    display: -webkit-box;
    margin-block: 2px;
    padding-inline-start: var(--s2);
    overflow: hidden;
    border-inline-start: 2px solid var(--line-strong);
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 3;
    line-clamp: 3;
  }
</style>
