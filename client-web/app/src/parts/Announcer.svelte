<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { gistOf } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { notifier } from "../lib/notifications/notifier.svelte.js";
  import { words } from "../texts/attention.js";

  /** Tells screen readers what concerns the user outside the open room. */
  const text = $derived.by(() => {
    const { room: id, entry } = notifier.announced ?? {};
    const room = id && chat.room(id);
    if (!room) return "";
    if (!entry) return (room.role ? words.newReplyIn : words.invitationTo)(chat.title(room));
    const name = chat.author(entry.from);
    return `${room.peer ? name : t.nameInRoom(name, chat.title(room))}: ${gistOf(entry)}`;
  });
</script>

<!-- A new element, so that the same words are spoken again. -->
<div class="unseen" aria-live="polite" data-announcer>{#key notifier.announced}<p>{text}</p>{/key}</div>
