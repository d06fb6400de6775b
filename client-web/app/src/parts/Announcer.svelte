<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { gistOf } from "../lib/messages/gist.js";
  import { modals } from "../lib/navigation/layers.js";
  import { announcements, type Announcement } from "../lib/notifications/announcements.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { words } from "../texts/attention.js";

  /** Tells screen readers what concerns the user outside the open room. */
  function textOf(announcement: Announcement): string {
    if ("more" in announcement) return words.moreForYou(announcement.more);
    const [room, { entry }] = [chat.room(announcement.room), announcement];
    if (!room) return "";
    if (!entry) return (room.role ? words.newReplyIn : words.invitationTo)(chat.title(room));
    const name = chat.author(entry.from);
    return `${room.peer ? name : t.nameInRoom(name, chat.title(room))}: ${gistOf(entry)}`;
  }

  let home: HTMLElement;
  let region: HTMLElement;
  // Screen readers ignore everything outside a modal dialog.
  $effect(() => {
    announcements.clear();
    ([...modals].at(-1) ?? home).append(region);
  });
</script>

<div bind:this={home}>
  <!-- A new element for each, so that the same words are spoken again. -->
  <div class="unseen" aria-live="polite" data-announcer bind:this={region}>
    {#each announcements.current as one (one)}<p>{textOf(one)}</p>{/each}
  </div>
</div>
