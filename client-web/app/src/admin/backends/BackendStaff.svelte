<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { isolated } from "../../lib/markup/direction.js";
  import { isActive } from "../../lib/people/profiles.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf } from "../format.js";
  import ChoosePerson from "../parts/ChoosePerson.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import type { Backend } from "../resources.js";
  import { words } from "../texts/backends.js";

  /** The accounts that a backend may add to its rooms. */
  let { backend, reload }: { backend: Backend; reload: () => Promise<void> } = $props();
  const { name, display_name, staff } = $derived(backend);
  const id = $props.id();
  let isChoosing = $state(false);

  const accepts = (user: Profile): boolean => isActive(user) && !user.bot && !user.external && !staff.some((one) => one.id === user.id);
  const askAdd = (user: Profile) =>
    admin.ask({
      title: words.askAddStaff(fullNameOf(user), isolated(display_name)),
      effects: words.addStaffEffects,
      act: words.addStaff,
      run: () => api.addStaff(name, user.id).then(reload),
    });
  const askRemove = (user: Profile) =>
    admin.ask({
      title: words.askRemoveStaff(fullNameOf(user), isolated(display_name)),
      effects: words.removeStaffEffects,
      act: words.removeStaff,
      isDangerous: true,
      run: () => api.removeStaff(name, user.id).then(reload),
    });
</script>

<div class="line">
  <div class="grow">
    <h3>{words.staff}</h3>
    <p class="help">{words.staffHelp}</p>
  </div>
  <button class="button small" type="button" onclick={() => (isChoosing = true)}>{words.addStaff}</button>
</div>
{#if staff.length}
  <ul class="card rows">
    {#each staff as user (user.id)}
      <li>
        <div class="grow" id="{id}-{user.id}"><PersonLabel {user} isLink /></div>
        <button class="button small danger" type="button" aria-describedby="{id}-{user.id}" onclick={() => askRemove(user)}>
          {words.removeStaff}
        </button>
      </li>
    {/each}
  </ul>
{/if}
{#if isChoosing}<ChoosePerson title={words.addStaff} {accepts} onchoose={askAdd} onclose={() => (isChoosing = false)} />{/if}
