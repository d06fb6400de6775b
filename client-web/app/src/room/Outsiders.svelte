<script lang="ts">
  import type { ListedRoom, Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { inviteUser } from "../lib/rooms/invite.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { RoomPeople } from "../lib/people/people.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { mayInvite } from "../lib/rooms/permissions.js";
  import Icon from "../parts/Icon.svelte";

  /** Says whom a message names in vain, and offers to invite them. */
  let { room, people, text }: { room: ListedRoom; people: RoomPeople; text: string } = $props();

  let outsiders = $state.raw<Profile[]>([]);

  $effect(() => {
    let isCurrent = true;
    outsiders = [];
    const sent = text;
    // Only another text starts a new lookup. The room object changes with every message.
    untrack(() => people.outsidersIn(sent)).then(
      (found) => {
        if (isCurrent) outsiders = found;
      },
      () => {},
    );
    return () => (isCurrent = false);
  });

  const dismiss = (profile: Profile) => (outsiders = outsiders.filter((one) => one !== profile));

  async function invite(profile: Profile) {
    await inviteUser(room.id, profile);
    chat.tell(t.wasInvited(isolated(profile.display_name)));
    dismiss(profile);
  }
</script>

<div role="status">
  {#each outsiders as profile (profile.id)}
    <div class="note line">
      <p class="grow">
        {t.notInRoom(isolated(profile.display_name))}{#if !mayInvite(room) && room.visibility === "private"}{` ${t.askAdministrator}`}{/if}
      </p>
      {#if mayInvite(room)}<button
          class="button small"
          type="button"
          aria-label={t.inviteNamed(profile.display_name)}
          onclick={() => invite(profile).catch(chat.tellError)}
        >
          {t.invite}
        </button>
      {:else if room.visibility === "public"}<button
          class="button small"
          type="button"
          onclick={() => chat.copy(`${location.origin}${location.pathname}${roomHref(room.id)}`, t.linkCopied)}
        >
          {t.copyRoomLink}
        </button>{/if}
      <button class="icon-button small" type="button" aria-label={t.close} title={t.close} onclick={() => dismiss(profile)}>
        <Icon name="close" size={16} />
      </button>
    </div>
  {/each}
</div>

<style>
  .note {
    margin-bottom: var(--s2);
    padding-block: var(--s1);
    padding-inline-end: var(--s1);
    background: var(--warn-wash);
    color: var(--warn);
    overflow-wrap: anywhere;
  }
</style>
