<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation, isNotices, isOwnNotes } from "../lib/rooms/conversations.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { mayInvite } from "../lib/rooms/permissions.js";
  import Icon from "../parts/Icon.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { directoryTexts as words } from "../texts/directory.js";

  /** The beginning of a room: what it is, and what to do first. */
  let { room, oninvite, onsettings }: { room: ListedRoom; oninvite: () => void; onsettings: () => void } = $props();
  const title = $derived(chat.title(room));
  const admin = $derived(!isConversation(room) && !room.archived && room.role !== "member");
  const invites = $derived(mayInvite(room) && !chat.isRestricted);
</script>

<div class="start">
  <RoomSign {room} size="large" />
  {#if isConversation(room)}
    <h2 dir="auto">{title}</h2>
    <p class="soft">
      {isNotices(room) ? t.aboutNotices : isOwnNotes(room, chat.me?.id) ? words.aboutNotes : t.startDirect(isolated(title))}
    </p>
  {:else}
    <h2>{room.external_id ? isolated(title) : t.startRoom(isolated(title))}</h2>
    <p class="soft" dir="auto">{room.topic || (admin && !chat.isRestricted ? t.startHelp : t.beginningOf(isolated(title)))}</p>
    {#if admin || invites}
      <div class="line">
        {#if invites}<button class="button" type="button" onclick={oninvite}><Icon name="invite" size={16} />{t.invitePeople}</button>{/if}
        {#if admin && !room.topic}<button class="button" type="button" onclick={onsettings}>
            <Icon name="edit" size={16} />{t.setTopic}
          </button>{/if}
      </div>
    {/if}
  {/if}
</div>

<style>
  .start {
    display: grid;
    justify-items: start;
    gap: var(--s2);
    padding: var(--s6) var(--s4) var(--s4);
  }
  h2 {
    font-size: var(--text-xxl);
    overflow-wrap: anywhere;
  }
  p {
    max-width: var(--measure);
    overflow-wrap: anywhere;
  }
  .line {
    flex-wrap: wrap;
    margin-top: var(--s2);
  }
</style>
