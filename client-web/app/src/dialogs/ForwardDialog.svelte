<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isReadOnly } from "../lib/conversations.js";
  import { fold } from "../lib/fold.js";
  import { Highlighted, inSight } from "../lib/highlighted.svelte.js";
  import { t } from "../lib/language.svelte.js";
  import type { MessageLine } from "../lib/lines.js";
  import { FixedOrder } from "../lib/order.js";
  import Dialog from "../parts/Dialog.svelte";
  import RoomSign from "../parts/RoomSign.svelte";

  /** `from`: the room of the message. */
  let { line, from, onclose }: { line: MessageLine; from: Id; onclose: () => void } = $props();
  let busy = $state(false);
  let text = $state("");
  const MOST = 50;
  const order = new FixedOrder<ListedRoom>(({ id }) => id);
  const found = $derived(order.of(chat.rooms).filter((room) => room.role && !isReadOnly(room) && fold(chat.title(room)).includes(fold(text.trim()))).slice(0, MOST));
  const highlighted = new Highlighted(() => found, ({ id }) => id);

  /** As a quotation with the name of its author. Files need a connection: the server makes them readable in the other room. */
  async function forward(room: ListedRoom) {
    if (busy || (chat.encryption && !(await chat.encryption.mayForward(from, room)))) return;
    busy = true;
    try {
      const files = await Promise.all(line.files.map(({ id }) => chat.rookery.rest.shareFile(room.id, { room: from, seq: line.seq, file: id })));
      const text = `**${chat.author(line.from)}**${line.text && `\n${line.text.replace(/^/gm, "> ")}`}`;
      chat.rookery.send(room.id, { text, ...(files.length && { files }) });
      chat.tell(t.forwarded(chat.title(room)));
    } catch (error) {
      chat.tellError(error);
    }
    onclose();
  }
</script>

<Dialog title={t.forwardTo} {onclose}>
  <!-- svelte-ignore a11y_autofocus -->
  <input class="input" type="search" aria-label={t.searchRooms} placeholder={t.searchRooms} bind:value={text} autofocus autocomplete="off"
    oninput={() => highlighted.goTo(null)} onkeydown={(event) => highlighted.onkeydown(event, forward)} />
  <p class="unseen" role="status">{highlighted.item ? chat.title(highlighted.item) : ""}</p>
  <ul>
    {#each found as room (room.id)}
      <li>
        <button class="item" type="button" disabled={busy} data-highlighted={highlighted.is(room)} {@attach highlighted.is(room) && inSight}
          onpointermove={() => highlighted.goTo(room)} onfocus={() => highlighted.goTo(room)} onclick={() => forward(room)}><RoomSign {room} /><span class="cut" dir="auto">{chat.title(room)}</span></button>
      </li>
    {:else}<li class="soft">{t.nothingFound}</li>{/each}
  </ul>
</Dialog>

<style>
  ul { max-height: 320px; overflow-y: auto; }
</style>
