<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { t } from "../lib/settings/language.svelte.js";
  import { archivedNote } from "../lib/rooms/archived.js";
  import Icon from "../parts/Icon.svelte";

  /** Stands in place of the composer, and says why nobody writes here. */
  let { room }: { room: ListedRoom } = $props();
</script>

<p class="soft" role="status"><Icon name={room.archived ? "archive" : "bell"} size={16} />{room.archived ? archivedNote(room) : t.noticesNote}</p>

<style>
  p {
    display: flex; align-items: center; justify-content: center; gap: var(--s2); flex: none; width: calc(100% - var(--s6));
    margin: var(--s2) auto 0; padding: var(--s3) var(--s4); border-radius: var(--radius-l); background: var(--side); font-size: var(--text-m);
  }
</style>
