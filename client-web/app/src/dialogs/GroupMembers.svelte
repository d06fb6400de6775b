<script lang="ts">
  import type { Id, ListedRoom, Profile } from "@rookery/sdk";
  import { tick } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Avatar from "../parts/Avatar.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Failure from "../parts/Failure.svelte";
  import WithoutOwner from "../parts/WithoutOwner.svelte";
  import ConfirmDialog from "./ConfirmDialog.svelte";

  /** The members of a group conversation. Each of them can remove a bot. */
  let { room }: { room: ListedRoom } = $props();
  const { rest } = chat.rookery;
  const attempt = new Attempt();
  const members = $derived([...(chat.me ? [chat.me] : []), ...(room.people ?? [])]);
  /** Changes only with the members. The room object changes with every message. */
  const roster = $derived(members.some(({ bot }) => bot) ? members.map(({ id }) => id).join() : "");
  const roomId = $derived(room.id);
  let withoutOwner = $state.raw<Id[]>([]);
  let removing = $state.raw<Profile | null>(null);
  let list = $state<HTMLElement>();

  $effect(() => {
    if (!roster) return;
    let isCurrent = true;
    rest.members(roomId).then(
      ({ items }) => {
        if (isCurrent) withoutOwner = items.filter((member) => member.without_owner).map(({ user }) => user.id);
      },
      () => {},
    );
    return () => (isCurrent = false);
  });

  const remove = ({ id }: Profile) =>
    attempt.run(async () => {
      removing = null;
      await rest.kick(roomId, id);
      chat.learnRoomNow(await rest.room(roomId));
      // The button that had the keyboard is gone.
      await tick();
      list?.focus();
    });
</script>

<ul tabindex="-1" aria-label={t.memberList} bind:this={list}>
  {#each members as one (one.id)}
    <li class="line">
      <Avatar size="small" name={one.display_name} colour={one.colour} avatar={one.avatar} />
      <span class="cut" dir="auto">{one.display_name}{one.id === chat.me?.id ? t.isYou : ""}</span><span class="soft tiny">
        @{one.name}
      </span>
      <AccountBadge profile={one} withState />
      {#if one.bot}
        {#if withoutOwner.includes(one.id)}<WithoutOwner />{/if}
        <button class="button small danger" type="button" aria-label={t.removeBot(one.display_name)} onclick={() => (removing = one)}>
          {t.remove}
        </button>
      {/if}
    </li>
  {/each}
</ul>
<Failure error={attempt.failure} />
{#if removing}
  <ConfirmDialog
    title={t.askRemove(removing.display_name)}
    text={t.askRemoveBotWhy}
    act={t.remove}
    onclose={() => (removing = null)}
    onconfirm={() => void remove(removing!)}
  />
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    outline: none;
  }
  li:has(button) {
    flex-wrap: wrap;
  }
  button {
    margin-inline-start: auto;
  }
</style>
