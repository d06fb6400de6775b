<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { RoomQuery } from "../lib/rooms/roomquery.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { words } from "../texts/list.js";

  /** The user's archived rooms, page by page. */
  let { onclose }: { onclose: () => void } = $props();
  const query = new RoomQuery(chat.rookery, { archived: true });
  const order = new FixedOrder<ListedRoom>(({ id }) => id);
  const rooms = $derived(order.of(chat.rooms.filter(({ archived }) => archived)));
  let isComplete = $state(query.isComplete);
  let isBusy = $state(false);
  let failure = $state.raw<unknown>(null);

  async function more() {
    const { length } = rooms;
    [isBusy, failure] = [true, null];
    await query.load(() => rooms.length > length).catch((error: unknown) => (failure = error));
    [isBusy, isComplete] = [false, query.isComplete];
  }

  function open({ id }: ListedRoom) {
    router.go(roomHref(id));
    onclose();
  }

  onMount(more);
</script>

<Dialog title={words.archivedRooms} {onclose}>
  <ul>
    {#each rooms as room (room.id)}
      <li>
        <button class="item" type="button" onclick={() => open(room)}>
          <RoomSign {room} /><span class="cut" dir="auto">{chat.title(room)}</span>
        </button>
      </li>
    {:else}{#if isComplete}<li class="soft">{words.noneArchived}</li>{/if}{/each}
  </ul>
  <Failure error={failure} />
  {#if !isComplete}<button class="button" type="button" aria-busy={isBusy} onclick={more}>
      {isBusy ? t.moment : failure ? t.tryAgain : t.showMore}
    </button>{/if}
</Dialog>
