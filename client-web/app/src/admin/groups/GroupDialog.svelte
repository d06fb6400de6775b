<script lang="ts">
  import type { Id, Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import Field from "../../integrations/Field.svelte";
  import { chat } from "../../lib/chat.svelte.js";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { hasUserName, isActive } from "../../lib/people/profiles.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import Failure from "../../parts/Failure.svelte";
  import Icon from "../../parts/Icon.svelte";
  import { loadProfiles, userGroups, type UserGroup } from "../../team/groups.js";
  import { api } from "../api.js";
  import { whyRefused } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import Chip from "../parts/Chip.svelte";
  import ChoosePerson from "../parts/ChoosePerson.svelte";
  import { words } from "../texts/team.js";

  /** Creates, changes or renames a group. */
  let { group, onsaved, onclose }: { group: UserGroup; onsaved: () => Promise<void>; onclose: () => void } = $props();
  const MOST_MEMBERS = 200;
  const before = untrack(() => group);
  const id = $props.id();
  const attempt = new Attempt();
  const profiles = new Loaded(() => loadProfiles(before.members));
  /** Somebody may have got this user name after the group was created. */
  const namesakes = new Loaded(async () => (before.name ? (await chat.rookery.rest.findUsers(before.name)).items : []));
  let name = $state(before.name);
  let description = $state(before.description);
  let members = $state.raw(before.members);
  let added = $state.raw<Profile[]>([]);
  let takenName = $state<string | null>(null);
  let isChoosing = $state(false);
  let addButton = $state<HTMLElement>();
  const newName = $derived(name.toLowerCase().replace(/^@/, ""));

  function labelOf(member: Id): string {
    const profile = [...added, ...(profiles.value ?? [])].find(({ id }) => id === member);
    return !profile ? "…" : isActive(profile) ? profile.display_name : words.inactive(profile.display_name);
  }

  function remove(member: Id) {
    members = members.filter((one) => one !== member);
    addButton?.focus();
  }

  /** Applies the user's changes to the group as it is now, so that saving does not undo another administrator's changes. */
  async function save() {
    const { items } = await userGroups.load(0);
    if (newName !== before.name && items.some((one) => one.name === newName)) return void (takenName = newName);
    const current = items.find((one) => one.name === before.name);
    const kept = (current ?? before).members.filter((one) => members.includes(one) || !before.members.includes(one));
    await api.setUserGroup({ name: newName, description, members: [...kept, ...members.filter((one) => !before.members.includes(one))] });
    try {
      if (current && newName !== before.name) await api.deleteUserGroup(before.name);
    } finally {
      await onsaved();
    }
    onclose();
  }
</script>

<Dialog title={before.name ? words.editGroup(before.name) : words.newGroup} {onclose}>
  <form class="form" onsubmit={attempt.submit(save)}>
    <Field
      label={words.name}
      help={words.groupNameHelp}
      error={takenName === newName ? words.groupExists : ""}
      required
      autofocus
      autocapitalize="off"
      maxlength={33}
      pattern="@?[a-zA-Z0-9][a-zA-Z0-9_.\-]+[a-zA-Z0-9]"
      bind:value={name}
    />
    {#if namesakes.value?.some((user) => user.name === newName)}<p class="note warn">{words.namesake(newName)}</p>{/if}
    <Field label={words.description} maxlength={100} dir="auto" bind:value={description} />
    <div class="field" role="group" aria-labelledby={id}>
      <span class="label" {id}>{words.members}</span>
      <div class="line wrap">
        {#each members as member (member)}<Chip name={labelOf(member)} onremove={() => remove(member)} />{/each}
        <button
          class="button"
          type="button"
          bind:this={addButton}
          disabled={members.length >= MOST_MEMBERS}
          onclick={() => (isChoosing = true)}
        >
          <Icon name="plus" size={16} />{words.addMember}
        </button>
      </div>
      {#if members.length >= MOST_MEMBERS}<small>{words.mostMembers(MOST_MEMBERS)}</small>{/if}
    </div>
    <Failure error={attempt.failure ?? profiles.failure} why={whyRefused} />
    <div class="line end wrap">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" disabled={attempt.busy}>{t.save}</button>
    </div>
  </form>
</Dialog>
{#if isChoosing}
  <ChoosePerson
    title={words.addMember}
    accepts={(user) => isActive(user) && !user.bot && hasUserName(user) && !members.includes(user.id)}
    onchoose={(user) =>
      ([members, added] = [
        [...members, user.id],
        [...added, user],
      ])}
    onclose={() => (isChoosing = false)}
  />
{/if}

<style>
  form,
  .field {
    grid-template-columns: minmax(0, 1fr);
    overflow-wrap: anywhere;
  }
</style>
