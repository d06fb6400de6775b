<script lang="ts">
  import { onMount, tick, untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/embed.js";
  import type { Owner } from "./contract.js";
  import Conversation from "./Conversation.svelte";
  import { messageDetail } from "./details.js";
  import { emitChanges } from "./events.svelte.js";
  import InboxList from "./InboxList.svelte";
  import { mutes } from "./mutes.svelte.js";
  import { options } from "./options.svelte.js";
  import Party from "./Party.svelte";
  import RoomMenu from "./RoomMenu.svelte";

  /** The user's conversations beside the open one. */
  let { owner, isHidden }: { owner: Owner; isHidden: boolean } = $props();

  /** Below this width in pixels, the open conversation covers the list. */
  const SIDE_BY_SIDE_FROM = 640;
  /** A conversation waits for it, because its field takes its height from the first layout. */
  let width = $state<number>();
  let list: HTMLElement;
  let back = $state<HTMLElement>();
  const isNarrow = $derived(width !== undefined && width < SIDE_BY_SIDE_FROM);

  // Messages that arrive in front of the user don't count for the moment until they are marked.
  const beingRead = $derived((!chat.hasMoreRooms && chat.room(chat.reading ?? "")?.unread) || 0);
  emitChanges(
    untrack(() => owner),
    "rookery-unread",
    () => ({ room: "", count: chat.roomTotals.unread - beingRead }),
  );

  // The open room reports its own messages.
  onMount(() =>
    chat.rookery.on("news", ({ room: id, entries }) => {
      const room = chat.rookery.room(id);
      if (room?.external_id === undefined || chat.rookery.timelines.isOpen(id)) return;
      for (const entry of entries) owner.emit("rookery-message", { ...messageDetail(room, entry), muted: mutes.has(id) });
    }),
  );

  /** In a narrow element, the button that was pressed disappears, so the keyboard moves to what replaces it. */
  async function open(room: string) {
    const row = list.querySelector<HTMLElement>("[aria-current]");
    owner.choose(room);
    await tick();
    (room ? back : row)?.focus({ preventScroll: true });
  }
</script>

<div class="inbox" class:narrow={isNarrow} bind:clientWidth={width}>
  <div class="list" part="list" class:covered={isNarrow && options.room} bind:this={list}>
    <InboxList current={options.room} onopen={open} />
    {#if !options.room}<ConnectionNote />{/if}
  </div>
  {#if options.room && width !== undefined}
    <div class="pane">
      {#key options.room}
        <Conversation name={options.room} {owner} {isHidden}>
          {#snippet header(room)}
            {#if room || isNarrow}
              <div class="header line" part="header">
                {#if isNarrow}<button
                    class="icon-button"
                    type="button"
                    aria-label={words.toConversations}
                    bind:this={back}
                    onclick={() => open("")}
                  >
                    <Icon name="back" />
                  </button>{/if}
                {#if room}
                  <Party {room}>
                    {#snippet children(title, subject)}
                      <div class="grow">
                        <p class="title cut"><bdi>{title}</bdi></p>
                        <p class="topic soft cut"><bdi>{[subject, room.topic].filter(Boolean).join(" · ")}</bdi></p>
                      </div>
                    {/snippet}
                  </Party>
                  <RoomMenu {room} />
                {/if}
              </div>
            {/if}
          {/snippet}
        </Conversation>
      {/key}
    </div>
  {:else if !isNarrow}
    <div class="instead soft">
      <span class="sign"><Icon name="message" size={24} /></span>{#if chat.rooms.length}<p>{words.chooseConversation}</p>{/if}
    </div>
  {/if}
</div>

<style>
  .inbox {
    display: flex;
    flex: 1;
    min-height: 0;
  }
  .list,
  .pane {
    display: flex;
    flex-direction: column;
    min-width: 0;
  }
  .list {
    flex: none;
    width: clamp(240px, 34%, 22rem);
    border-inline-end: 1px solid var(--line);
  }
  .pane {
    flex: 1;
  }
  .narrow .list {
    flex: 1;
    border: 0;
  }
  .narrow .pane {
    position: absolute;
    inset: 0;
  }
  /* Unlike `display: none`, this keeps the scroll position. */
  .covered {
    visibility: hidden;
  }
  .header {
    gap: var(--s3);
  }
  .icon-button {
    margin-inline: calc(-1 * var(--s2));
  }
  .icon-button:dir(rtl) {
    scale: -1 1;
  }
</style>
