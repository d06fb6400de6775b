<script lang="ts">
  import { replacementOf, type Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Icon from "../parts/Icon.svelte";
  import { deliveryTexts as words } from "../texts/delivery.js";

  /** Under the user's own message: why a backend has changed it, and who has read it. */
  let { line, room, readers }: { line: MessageLine; room: Id; readers: Id[] | undefined } = $props();
  const reason = $derived(chat.room(room)?.external_id !== undefined && replacementOf(line.body)?.reason);
</script>

{#if reason}<p class="soft tiny" role="note"><Icon name="info" size={13} /><bdi>{reason}</bdi></p>{/if}
{#if readers}<p class="soft tiny">
    <Icon name="check" size={13} /><bdi>{words.readBy(readers.map((user) => isolated(chat.name(user))))}</bdi>
  </p>{/if}

<style>
  p {
    display: flex;
    align-items: center;
    gap: var(--s1);
    padding-block: 2px;
    overflow-wrap: anywhere;
    -webkit-user-select: none;
    user-select: none;
  }
</style>
