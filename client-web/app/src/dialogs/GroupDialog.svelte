<script lang="ts">
  import type { ListedRoom, Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { chosenName, MOST_OTHERS } from "../lib/rooms/conversations.js";
  import { inviteUser } from "../lib/rooms/invite.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import PeopleSearch from "../parts/PeopleSearch.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { roomTexts } from "../texts/rooms.js";
  import AvatarField from "./AvatarField.svelte";
  import GroupMembers from "./GroupMembers.svelte";
  import RoomIntegrations from "./RoomIntegrations.svelte";
  import RoomNotifications from "./RoomNotifications.svelte";

  /** The people of a group conversation, and what each of them can do. */
  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
  const { rest } = chat.rookery;
  const people = $derived(room.people ?? []);
  let name = $state(untrack(() => chosenName(room, chat.me?.display_name ?? "")));
  let adding = $state(false);
  let added = $state.raw<Profile | null>(null);
  let leaving = $state(false);
  const attempt = new Attempt(() => onclose());

  const rename = attempt.submit(async () =>
    chat.rookery.learnRoom({ ...room, ...(await rest.changeRoom(room.id, { name: name.trim() })), role: room.role }),
  );
  const addHere = (profile: Profile) =>
    attempt.run(async () => {
      await inviteUser(room.id, profile);
      chat.rookery.learnRoom(await rest.room(room.id));
    });
  const beginAnew = ({ id }: Profile) =>
    attempt.run(async () => {
      const { encrypted } = room;
      const next = await chat.writeToGroup([...people.map((one) => one.id), id]);
      if (encrypted) chat.encryption?.offer(next);
    });
  const leave = () => attempt.run(() => chat.leave(room.id));
</script>

<Dialog title={t.about(chat.title(room))} {onclose}>
  <section class="form" aria-label={t.people}>
    <GroupMembers {room} />
    {#if added}
      <div class="note form" role="group" aria-label={roomTexts.addNamed(added.display_name)}>
        <p>{roomTexts.howToAdd(added.display_name)}</p>
        <button class="choice" type="button" onclick={() => beginAnew(added!)}>
          <strong>{roomTexts.beginAnew}</strong><span class="soft tiny">{roomTexts.beginAnewHelp(added.display_name)}</span>
        </button>
        <button class="choice" type="button" onclick={() => addHere(added!)}>
          <strong>{roomTexts.addHere}</strong><span class="soft tiny">{roomTexts.addHereHelp(added.display_name)}</span>
        </button>
        <div class="line end"><button class="button" type="button" onclick={() => (added = null)}>{t.cancel}</button></div>
      </div>
    {:else if adding}<PeopleSearch act={t.add} without={people.map(({ id }) => id)} onchoose={(profile) => (added = profile)} />
    {:else if people.length < MOST_OTHERS && !chat.isRestricted}
      <div>
        <button class="button" type="button" onclick={() => (adding = true)}><Icon name="invite" size={16} />{t.addSomebody}</button>
      </div>
    {/if}
  </section>
  {#if room.role !== "member"}<div class="line part">
      <RoomSign {room} size="large" /><AvatarField isSet={!!room.avatar} onsave={(picture) => chat.setRoomAvatar(room, picture)} />
    </div>{/if}
  <form class="line part" onsubmit={rename}>
    <div class="field grow">
      <label for="group-name">{roomTexts.conversationName} <span class="soft">{t.optional}</span></label><input
        class="input"
        id="group-name"
        bind:value={name}
        maxlength="64"
        autocomplete="off"
      />
    </div>
    <button class="button low" disabled={!name.trim()}>{t.save}</button>
  </form>
  <RoomNotifications {room} />
  {#if room.role !== "member"}<RoomIntegrations {room} />{/if}
  <Failure error={attempt.failure} />
  {#if leaving}
    <div class="note danger form">
      <p>{t.askLeaveGroup}</p>
      <div class="line end">
        <button class="button" type="button" onclick={() => (leaving = false)}>{t.cancel}</button>
        <button class="button danger" type="button" onclick={leave}>{t.leave}</button>
      </div>
    </div>
  {:else}<div>
      <button class="button danger" type="button" onclick={() => (leaving = true)}><Icon name="leave" size={18} />{t.leave}</button>
    </div>{/if}
</Dialog>

<style>
  .choice {
    display: grid;
    gap: 2px;
    padding: var(--s2) var(--s3);
    border: 1px solid var(--line-strong);
    border-radius: var(--radius);
    background: var(--raised);
    text-align: start;
  }
  .choice:hover {
    border-color: var(--accent);
  }
  .low {
    align-self: flex-end;
  }
</style>
