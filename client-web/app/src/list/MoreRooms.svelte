<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { lacksUnread, loadUnread } from "../lib/rooms/older.svelte.js";
  import { words } from "../texts/list.js";

  /** Says that a list has only some of the user's rooms, and loads more. */
  let { isUnreadOnly = false }: { isUnreadOnly?: boolean } = $props();
  const { rooms, unread } = $derived(chat.roomTotals);
  let isBusy = $state(false);

  async function more() {
    if (isBusy) return;
    const { length } = chat.rooms;
    isBusy = true;
    await (isUnreadOnly ? loadUnread(() => chat.rooms.length > length) : chat.rookery.loadMoreRooms()).catch(chat.tellError);
    isBusy = false;
  }
</script>

{#if isUnreadOnly ? lacksUnread() : chat.hasMoreRooms}
  <p class="soft tiny">
    <button class="link" type="button" aria-busy={isBusy} onclick={more}>{words.olderRooms}</button><br />{words.inAllRooms(rooms, unread)}
  </p>
{/if}

<style>
  p {
    padding: var(--s2);
  }
</style>
