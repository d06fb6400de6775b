<script lang="ts">
  import type { Id, Profile } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { Highlighted, inSight } from "../lib/highlighted.svelte.js";
  import { t } from "../lib/language.svelte.js";
  import Avatar from "./Avatar.svelte";
  import BotBadge from "./BotBadge.svelte";
  import Failure from "./Failure.svelte";

  /** `without`: people who are not listed. `full`: nobody else can be chosen. `ondone`: Enter in the empty field. */
  let { act, onchoose, ondone, without = [], full = false }: {
    act: string; onchoose: (profile: Profile) => void; ondone?: () => void; without?: Id[]; full?: boolean;
  } = $props();
  let prefix = $state("");
  let found = $state.raw<Profile[]>([]);
  let searched = $state("");
  let failure = $state.raw<unknown>(null);
  let field: HTMLInputElement;
  const shown = $derived(found.filter((profile) => !without.includes(profile.id)));
  const id = $props.id();
  const wanted = $derived(prefix.trim().replace(/^@/, "").toLowerCase());
  /** The answer to an earlier text has nobody whom Enter would take. */
  const highlighted = new Highlighted(() => (searched === wanted ? shown : []), ({ id }) => id);
  /** Enter came before the answer. */
  let isEntered = false;

  $effect(() => {
    isEntered = false;
    highlighted.goTo(null);
    if (!wanted) {
      found = [];
      searched = "";
      return;
    }
    const pause = setTimeout(() => void search(wanted), 200);
    return () => clearTimeout(pause);
  });

  /** For the next name. */
  export function clear() {
    prefix = "";
    field.focus();
  }

  function onkeydown(event: KeyboardEvent) {
    if (highlighted.onkeydown(event, onchoose) || event.key !== "Enter") return;
    event.preventDefault();
    if (wanted) isEntered = true;
    else ondone?.();
  }

  async function search(text: string) {
    try {
      const page = await chat.rookery.rest.findUsers(text);
      if (text !== wanted) return;
      found = page.items.filter((profile) => profile.id !== chat.me?.id);
      chat.rookery.people.learn(found);
      searched = text;
      failure = null;
      // Only where there is no doubt who was meant.
      const meant = shown.length === 1 ? shown[0] : shown.find(({ name }) => name === text);
      if (isEntered && meant) onchoose(meant);
    } catch (error) {
      failure = error;
    }
  }
</script>

<div class="field">
  <label for={id}>{t.name}</label>
  <!-- svelte-ignore a11y_autofocus -->
  <input class="input" {id} type="search" bind:this={field} disabled={full} bind:value={prefix} {onkeydown} placeholder={t.searchByName} autocomplete="off" autocapitalize="none" spellcheck="false" autofocus />
</div>
<Failure error={failure} />
<ul aria-live="polite">
  {#each shown as profile (profile.id)}
    <li>
      <button class="item" type="button" data-highlighted={highlighted.is(profile)} {@attach highlighted.is(profile) && inSight}
        onpointermove={() => highlighted.goTo(profile)} onfocus={() => highlighted.goTo(profile)} onclick={() => onchoose(profile)} aria-label="{act} {profile.display_name} (@{profile.name}){profile.bot ? `, ${t.bot}` : ""}">
        <Avatar name={profile.display_name} colour={profile.colour} avatar={profile.avatar} />
        <span class="grow"><span class="line"><span class="cut name" dir="auto">{profile.display_name}</span>{#if profile.bot}<BotBadge />{/if}</span><span class="soft tiny">@{profile.name}</span></span>
        <span class="soft tiny">{act}</span>
      </button>
    </li>
  {:else}
    {#if searched}<li class="soft">{t.nobodyFound}</li>{/if}
  {/each}
</ul>

<style>
  .item { min-height: 48px; }
  .name { font-size: var(--text-l); font-weight: 550; }
</style>
