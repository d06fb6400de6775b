<script lang="ts">
  import { onMount } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { gist } from "../lib/gist.js";
  import { t } from "../lib/language.svelte.js";
  import { FixedOrder } from "../lib/order.js";
  import { roomHref, router } from "../lib/route.svelte.js";
  import { settings } from "../lib/settings.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Icon from "../parts/Icon.svelte";

  let { onclose }: { onclose: () => void } = $props();
  const order = new FixedOrder<{ room: string; seq: number }>(({ room, seq }) => `${room} ${seq}`);
  const saved = $derived(order.of(settings.saved).flatMap(({ room, seq }) => {
    const listed = chat.room(room);
    return listed ? [{ room: listed, seq, message: chat.log(room).quotation(seq) }] : [];
  }));

  // Their rooms are not open, so nothing has told of edits.
  onMount(() => new Set(saved.map(({ room }) => room.id)).forEach((room) => chat.log(room).present.refresh()));

  function open(room: string, seq: number) {
    onclose();
    router.go(roomHref(room, seq));
  }
</script>

<Dialog title={t.savedMessages} {onclose} wide>
  <ul>
    {#each saved as { room, seq, message } (`${room.id} ${seq}`)}
      <li>
        <button class="item" type="button" onclick={() => open(room.id, seq)}>
          <span class="grow">
            <span class="soft tiny cut"><bdi>{chat.title(room)}</bdi>{#if message}{" · "}<bdi>{chat.author(message.from)}</bdi>{/if}</span>
            <span class="text" dir="auto">{message === undefined ? t.moment : !message ? t.messageGone : message.masked ? t.messageDeleted : gist(message.text, message.files)}</span>
          </span>
        </button>
        <button class="icon-button" type="button" aria-label={t.removeSaved} title={t.removeSaved} onclick={() => settings.toggleSaved(room.id, seq)}><Icon name="close" size={16} /></button>
      </li>
    {:else}<li class="soft">{t.nothingSaved}</li>{/each}
  </ul>
</Dialog>

<style>
  li { display: flex; align-items: center; gap: var(--s1); }
  .text { display: -webkit-box; overflow: hidden; font-size: var(--text-l); overflow-wrap: anywhere; -webkit-box-orient: vertical; -webkit-line-clamp: 2; line-clamp: 2; }
</style>
