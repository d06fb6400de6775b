<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { layout } from "../lib/rooms/layout.svelte.js";
  import { markAllRead } from "../lib/rooms/unread.js";
  import Icon from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/list.js";
  import ArchivedDialog from "./ArchivedDialog.svelte";
  import MenuItem from "./MenuItem.svelte";
  import SectionDialog from "./SectionDialog.svelte";

  /** The filter and the menu of the room list. */
  let { onopen }: { onopen: (what: "keys") => void } = $props();
  let anchor = $state<HTMLElement | null>(null);
  let isCreating = $state(false);
  let showsArchived = $state(false);
  const onclose = () => (anchor = null);
</script>

<button
  class="icon-button small"
  type="button"
  aria-label={words.onlyUnread}
  title={words.onlyUnread}
  aria-pressed={layout.isUnreadOnly}
  onclick={() => layout.toggleFilter()}
>
  <Icon name="filter" size={16} />
</button>
<button
  class="icon-button small"
  type="button"
  aria-label={words.listOptions}
  title={words.listOptions}
  aria-haspopup="menu"
  aria-expanded={!!anchor}
  onclick={(event) => (anchor = anchor ? null : event.currentTarget)}
>
  <Icon name="more" size={16} />
</button>

{#if anchor}
  <Popover {anchor} label={words.listOptions} {onclose}>
    <MenuItem icon="check" text={words.markAllRead} {onclose} run={markAllRead} />
    <MenuItem
      icon={layout.isByActivity ? "hash" : "clock"}
      text={layout.isByActivity ? words.sortByName : words.sortByActivity}
      {onclose}
      run={() => layout.toggleOrder()}
    />
    <MenuItem icon="section" text={words.newSection} {onclose} run={() => (isCreating = true)} />
    <MenuItem icon="archive" text={words.archivedRooms} {onclose} run={() => (showsArchived = true)} />
    <MenuItem icon="keys" text={words.keys} {onclose} run={() => onopen("keys")} />
  </Popover>
{/if}
<!-- Before the start, the list is a copy of the last visit, and may lack rooms without knowing it. -->
{#if showsArchived && chat.started}<ArchivedDialog onclose={() => (showsArchived = false)} />{/if}
{#if isCreating}<SectionDialog onclose={() => (isCreating = false)} onsave={(name) => layout.create(name)} />{/if}

<style>
  [aria-pressed="true"] {
    background: var(--accent-wash);
  }
  @media (max-width: 45em) {
    .icon-button {
      width: var(--tap);
      height: var(--tap);
    }
  }
</style>
