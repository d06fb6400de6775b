<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { t } from "../lib/settings/language.svelte.js";
  import { archivedNote } from "../lib/rooms/archived.js";
  import { isNotices } from "../lib/rooms/conversations.js";
  import { isEmbedded } from "../lib/page/host.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";

  /** Stands in place of the composer, and says why the user can't write here. */
  let { room }: { room: ListedRoom } = $props();
  const hasThreads = $derived(!isEmbedded && room.durability === "durable");
  const [icon, text] = $derived<[IconName, string]>(
    room.archived
      ? ["archive", archivedNote(room)]
      : isNotices(room)
        ? ["bell", t.noticesNote]
        : ["announce", hasThreads ? t.onlyAdminsPostWithThreads : t.onlyAdminsPost],
  );
</script>

<p class="soft" role="status"><Icon name={icon} size={16} />{text}</p>

<style>
  p {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: var(--s2);
    flex: none;
    width: calc(100% - var(--s6));
    margin: var(--s2) auto 0;
    padding: var(--s3) var(--s4);
    border-radius: var(--radius-l);
    background: var(--side);
    font-size: var(--text-m);
  }
</style>
