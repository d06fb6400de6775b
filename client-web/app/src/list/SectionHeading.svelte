<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { layout } from "../lib/rooms/layout.svelte.js";
  import type { Section } from "../lib/rooms/sections.js";
  import { isUnread, markSectionRead } from "../lib/rooms/unread.js";
  import Icon from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/list.js";
  import MenuItem from "./MenuItem.svelte";
  import SectionDialog from "./SectionDialog.svelte";

  let { section, onopen }: { section: Section<ListedRoom>; onopen: (what: "new" | "direct") => void } = $props();
  let anchor = $state<HTMLElement | null>(null);
  let isRenaming = $state(false);
  const name = $derived(section.name === undefined ? t[section.id] : section.name);
  const isFolded = $derived(layout.isFolded(section.id));
  const hidesUnread = $derived(isFolded && section.rooms.some(isUnread));
  /** Among the user's own sections; -1 for a built-in one. */
  const place = $derived(layout.sections.findIndex(({ id }) => id === section.id));
  const onclose = () => (anchor = null);
</script>

{#snippet add(label: string, what: "new" | "direct")}
  <button class="icon-button small" type="button" aria-label={label} title={label} onclick={() => onopen(what)}>
    <Icon name="plus" size={16} />
  </button>
{/snippet}

<div class="heading">
  <h2 class="grow">
    <button class="fold" class:unread={hidesUnread} type="button" aria-expanded={!isFolded} onclick={() => layout.toggleFolded(section.id)}>
      <span class="arrow"><Icon name="right" size={14} /></span><span class="cut" dir="auto">{name}</span>
      {#if hidesUnread}<span class="dot"></span><span class="unseen">{t.unread}</span>{/if}
    </button>
  </h2>
  {#if section.id === "rooms" && chat.permissions.create_rooms}{@render add(t.createRoom, "new")}
  {:else if section.id === "directMessages" && !chat.isRestricted}{@render add(t.newMessage, "direct")}
  {:else if place >= 0}
    <button
      class="icon-button small"
      type="button"
      aria-label={words.optionsFor(name)}
      aria-haspopup="menu"
      aria-expanded={!!anchor}
      onclick={(event) => (anchor = anchor ? null : event.currentTarget)}
    >
      <Icon name="more" size={16} />
    </button>
  {/if}
</div>

{#if anchor}
  <Popover {anchor} label={words.optionsFor(name)} {onclose}>
    <MenuItem icon="check" text={words.markRead} {onclose} run={() => markSectionRead(() => section.rooms)} />
    <MenuItem icon="edit" text={words.rename} {onclose} run={() => (isRenaming = true)} />
    {#if place > 0}<MenuItem icon="up" text={words.moveUp} {onclose} run={() => layout.move(section.id, -1)} />{/if}
    {#if place < layout.sections.length - 1}<MenuItem
        icon="down"
        text={words.moveDown}
        {onclose}
        run={() => layout.move(section.id, 1)}
      />{/if}
    <MenuItem icon="trash" text={words.deleteSection} isDangerous {onclose} run={() => layout.remove(section.id)} />
  </Popover>
{/if}
{#if isRenaming}<SectionDialog {name} onclose={() => (isRenaming = false)} onsave={(name) => layout.rename(section.id, name)} />{/if}

<style>
  .heading {
    display: flex;
    align-items: center;
    margin-top: var(--s2);
    padding-inline-end: 2px;
    color: var(--soft);
  }
  h2 {
    font-size: var(--text-s);
    font-weight: 600;
  }
  .fold {
    display: flex;
    align-items: center;
    gap: var(--s2);
    width: 100%;
    min-height: calc(var(--row) - 4px);
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--radius);
    background: none;
  }
  .fold:hover,
  .unread {
    color: var(--ink);
  }
  .arrow {
    display: grid;
    place-items: center;
    flex: none;
    width: 22px;
    transition: rotate var(--quick);
  }
  [aria-expanded="true"] .arrow {
    rotate: 90deg;
  }
  .dot {
    flex: none;
    width: 6px;
    height: 6px;
    border-radius: 50%;
    background: currentColor;
    forced-color-adjust: none;
  }
</style>
