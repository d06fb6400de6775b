<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isActive } from "../lib/people/profiles.js";
  import { searchRooms } from "../lib/rooms/older.svelte.js";
  import { fold } from "../lib/search/fold.js";
  import { isolated } from "../lib/markup/direction.js";
  import { Highlighted, inSight } from "../lib/input/highlighted.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { mayPost } from "../lib/rooms/permissions.js";
  import Dialog from "../parts/Dialog.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { forwardTexts as words } from "../texts/forward.js";
  import ForwardForm from "./ForwardForm.svelte";

  /** `from`: the room of the message. */
  let { line, from, onclose }: { line: MessageLine; from: Id; onclose: () => void } = $props();
  let to = $state.raw<ListedRoom | null>(null);
  let comment = $state("");
  let text = $state("");
  const MOST = 50;
  const order = new FixedOrder<ListedRoom>(({ id }) => id);
  const found = $derived(
    order
      .of(chat.rooms)
      .filter((room) => mayPost(room) && isActive(chat.peerOf(room)) && fold(chat.title(room)).includes(fold(text.trim())))
      .slice(0, MOST),
  );
  const search = searchRooms(() => text);
  const highlighted = new Highlighted(
    () => found,
    ({ id }) => id,
  );

  async function choose(room: ListedRoom) {
    if (!chat.encryption || (await chat.encryption.mayForward(from, room))) to = room;
  }
</script>

<Dialog title={to ? words.title(isolated(chat.title(to))) : t.forwardTo} {onclose}>
  {#if to}<ForwardForm {line} {from} {to} bind:comment onback={() => (to = null)} {onclose} />
  {:else}
    <!-- svelte-ignore a11y_autofocus -->
    <input
      class="input"
      type="search"
      aria-label={t.searchRooms}
      placeholder={t.searchRooms}
      bind:value={text}
      autofocus
      autocomplete="off"
      {@attach (input) => input.focus()}
      oninput={() => highlighted.goTo(null)}
      onkeydown={(event) => highlighted.onkeydown(event, choose)}
    />
    <p class="unseen" role="status">{highlighted.item ? chat.title(highlighted.item) : ""}</p>
    <ul>
      {#each found as room (room.id)}
        <li>
          <button
            class="item"
            type="button"
            data-highlighted={highlighted.is(room)}
            {@attach highlighted.is(room) && inSight}
            onpointermove={() => highlighted.goTo(room)}
            onfocus={() => highlighted.goTo(room)}
            onclick={() => choose(room)}
          >
            <RoomSign {room} /><span class="cut" dir="auto">{chat.title(room)}</span>
          </button>
        </li>
      {:else}{#if !search.isPartial}<li class="soft">{t.nothingFound}</li>{/if}{/each}
    </ul>
    {#if search.isPartial || found.length === MOST}<p class="soft tiny">{t.typeForMore}</p>{/if}
  {/if}
</Dialog>

<style>
  ul {
    max-height: 320px;
    overflow-y: auto;
  }
</style>
