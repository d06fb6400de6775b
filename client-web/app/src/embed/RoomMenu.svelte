<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Icon from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import { blockTexts } from "../texts/blocks.js";
  import { words } from "../texts/embed.js";
  import BlockDialog from "../blocks/BlockDialog.svelte";
  import { blocked } from "../blocks/blocked.svelte.js";
  import BlockedRow from "../blocks/BlockedRow.svelte";
  import BlockItem from "../blocks/BlockItem.svelte";
  import { mutes } from "./mutes.svelte.js";
  import { parties } from "./parties.js";

  /** The menu in a conversation's header, after a sign if the conversation is muted. */
  let { room }: { room: ListedRoom } = $props();
  let button = $state<HTMLElement>();
  let opened = $state.raw<"menu" | "blocked" | { block: Id } | null>(null);
  const isMuted = $derived(mutes.has(room.id));
  $effect(() => (opened === "menu" ? untrack(() => parties.show(room.id)) : undefined));

  function toggleMuted() {
    mutes.set(room.id, !isMuted);
    opened = null;
  }

  const onclose = () => (opened = null);
</script>

<span class="line menu" part="menu">
  {#if isMuted}<span class="soft" role="img" aria-label={words.conversationMuted} title={words.conversationMuted}>
      <Icon name="muted" size={16} />
    </span>{/if}
  <button
    class="icon-button"
    type="button"
    aria-label={words.conversationMenu}
    title={words.conversationMenu}
    aria-haspopup="menu"
    aria-expanded={opened === "menu"}
    bind:this={button}
    onclick={() => (opened = opened ? null : "menu")}
  >
    <Icon name="more" />
  </button>
</span>
{#if opened === "menu"}
  <Popover anchor={button!} label={words.conversationMenu} {onclose}>
    <button class="item" role="menuitem" type="button" onclick={toggleMuted}>
      <Icon name={isMuted ? "bell" : "muted"} />{isMuted ? words.unmuteConversation : words.muteConversation}
    </button>
    {#if blocked.users.length}<button class="item" role="menuitem" type="button" onclick={() => (opened = "blocked")}>
        <Icon name="people" />{t.blockedPeople}
      </button>{/if}
    {#each parties.users.get(room.id) ?? [] as user (user)}<BlockItem {room} {user} onclick={() => (opened = { block: user })} />{/each}
  </Popover>
{:else if opened === "blocked"}
  <Dialog title={t.blockedPeople} {onclose}>
    {#each blocked.users as { id, display_name } (id)}<BlockedRow user={id} text={isolated(display_name)} />
    {:else}<p class="soft" role="status">{blockTexts.nobodyBlocked}</p>{/each}
  </Dialog>
{:else if opened}<BlockDialog user={opened.block} {onclose} />{/if}

<style>
  /* The header keeps the height of its texts. */
  .menu {
    flex: none;
    gap: var(--s1);
    margin-block: calc(-1 * var(--s2));
    margin-inline-end: calc(-1 * var(--s2));
  }
</style>
