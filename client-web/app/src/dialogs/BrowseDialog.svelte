<script lang="ts">
  import type { RestRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { needRooms } from "../lib/rooms/older.svelte.js";
  import { isReadable } from "../lib/rooms/conversations.js";
  import { Highlighted, inSight } from "../lib/input/highlighted.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { directoryTexts as words } from "../texts/directory.js";
  import AvatarImage from "../parts/AvatarImage.svelte";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";

  let { onclose, oncreate }: { onclose: () => void; oncreate: () => void } = $props();
  const PAUSE_MS = 150;
  let text = $state("");
  let found = $state.raw<RestRoom[]>([]);
  let next = $state<string | null>(null);
  /** The text that `found` is for; null before the first answer. */
  let searched = $state<string | null>(null);
  const highlighted = new Highlighted(
    () => (searched && searched === text.trim() ? found : []),
    ({ id }) => id,
  );
  let failure = $state.raw<unknown>(null);

  $effect(() => {
    const wanted = text.trim();
    highlighted.goTo(null);
    const pause = setTimeout(() => void search(wanted), wanted ? PAUSE_MS : 0);
    return () => clearTimeout(pause);
  });

  async function search(wanted: string, cursor?: string) {
    try {
      const page = await chat.rookery.rest.publicRooms(wanted, cursor);
      if (wanted !== text.trim()) return;
      found = cursor ? [...found, ...page.items] : page.items;
      next = page.next ?? null;
      searched = wanted;
      failure = null;
    } catch (error) {
      failure = error;
    }
  }

  function preview({ id }: RestRoom) {
    router.go(roomHref(id));
    onclose();
  }

  async function open(room: RestRoom) {
    try {
      if (chat.room(room.id)?.role) router.go(roomHref(room.id));
      else await chat.join(room.id);
      onclose();
    } catch (error) {
      failure = error;
    }
  }

  needRooms(() => found.map(({ id }) => id));
</script>

<Dialog title={t.browseRooms} {onclose} wide>
  <!-- svelte-ignore a11y_autofocus -->
  <input
    class="input"
    type="search"
    aria-label={t.searchRooms}
    placeholder={t.searchByNameOrTopic}
    bind:value={text}
    autofocus
    autocomplete="off"
    spellcheck="false"
    onkeydown={(event) => highlighted.onkeydown(event, open)}
  />
  <Failure error={failure} />
  <ul aria-live="polite">
    {#each found as room (room.id)}
      {@const member = !!chat.room(room.id)?.role}
      <li data-highlighted={highlighted.is(room)} {@attach highlighted.is(room) && inSight}>
        <span class="sign"><Icon name="hash" size={20} /><AvatarImage avatar={room.avatar} width={36} /></span>
        <span class="grow">
          <strong class="cut" dir="auto">{room.name}</strong>
          <span class="topic soft" dir="auto">{room.topic || t.noTopic}</span>
          <span class="soft tiny">{t.members(room.member_count ?? 0)}</span>
        </span>
        {#if !member && isReadable(room)}<button
            class="button small"
            type="button"
            onclick={() => preview(room)}
            aria-label={words.previewOf(room.name ?? "")}
          >
            {words.preview}
          </button>{/if}
        <button
          class="button small"
          class:primary={!member}
          type="button"
          onclick={() => open(room)}
          aria-label={member ? t.openNamed(room.name ?? "") : t.joinNamed(room.name ?? "")}
        >
          {member ? t.open : t.join}
        </button>
      </li>
    {:else}
      {#if searched !== null}<li class="soft">
          {t.nothingFound}
          {#if chat.permissions.create_rooms}<button type="button" class="button small" onclick={oncreate}>
              {t.createRoom}
            </button>{:else}{t.administratorsCreateRooms}{/if}
        </li>{/if}
    {/each}
  </ul>
  {#if next}<button class="button" type="button" onclick={() => search(text.trim(), next!)}>{t.showMore}</button>{/if}
</Dialog>

<style>
  li {
    display: flex;
    align-items: center;
    gap: var(--s3);
    padding: var(--s3) var(--s2);
    border-bottom: 1px solid var(--line);
  }
  li[data-highlighted="true"] {
    border-radius: var(--radius);
    background: var(--accent-wash);
  }
  li:last-child {
    border: 0;
  }
  .sign {
    position: relative;
    display: grid;
    place-items: center;
    width: 36px;
    height: 36px;
    flex: none;
    border-radius: var(--radius);
    background: var(--side);
    color: var(--soft);
  }
  strong {
    font-weight: 600;
  }
  .topic {
    display: block;
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
</style>
