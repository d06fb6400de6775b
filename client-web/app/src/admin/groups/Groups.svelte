<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { userGroups, type UserGroup } from "../../team/groups.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Page from "../parts/Page.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/team.js";
  import GroupDialog from "./GroupDialog.svelte";

  const loaded = new Loaded(() => userGroups.load(0));
  /** A new group has no name. */
  let edited = $state.raw<UserGroup | null>(null);
  const id = $props.id();

  const askDelete = ({ name }: UserGroup) =>
    admin.ask({
      title: words.askDeleteGroup(name),
      effects: words.deleteGroupEffects,
      act: words.delete,
      isDangerous: true,
      run: () => api.deleteUserGroup(name).then(() => loaded.load()),
    });
</script>

<Page title={common.sections.groups} help={words.groupsHelp}>
  {#snippet actions()}
    <button class="button primary" type="button" onclick={() => (edited = { name: "", description: "", members: [] })}>
      <Icon name="plus" size={16} />{words.newGroup}
    </button>
  {/snippet}
  <WhenLoaded {loaded}>
    {#snippet children({ items })}
      {#if items.length}
        <ul class="card rows">
          {#each items as group, at (group.name)}
            <li class="wrap">
              <div class="grow">
                <p class="title" id="{id}-{at}">@{group.name}</p>
                <p class="help">
                  {words.memberCount(group.members.length)}{#if group.description}{" · "}<bdi>{group.description}</bdi>{/if}
                </p>
              </div>
              <button class="button small" type="button" aria-describedby="{id}-{at}" onclick={() => (edited = group)}>{t.edit}</button>
              <button class="button small danger" type="button" aria-describedby="{id}-{at}" onclick={() => askDelete(group)}>
                {words.delete}
              </button>
            </li>
          {/each}
        </ul>
      {:else}<p class="card empty">{words.noGroups}</p>{/if}
    {/snippet}
  </WhenLoaded>
</Page>
{#if edited}<GroupDialog group={edited} onsaved={() => loaded.load()} onclose={() => (edited = null)} />{/if}

<style>
  .grow {
    flex: 1 1 12rem;
  }
</style>
