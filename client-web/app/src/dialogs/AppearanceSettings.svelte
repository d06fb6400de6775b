<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { LANGUAGES, t } from "../lib/language.svelte.js";
  import { DENSITIES, settings, THEMES } from "../lib/settings.svelte.js";

  /** The user's settings, and the people who are blocked. */
  const { rest } = chat.rookery;
  let blocked = $state.raw<Profile[]>([]);
  const id = $props.id();

  $effect(() => void rest.blocks().then(({ items }) => (blocked = items), () => {}));

  async function unblock(profile: Profile) {
    await rest.unblock(profile.id);
    blocked = blocked.filter((one) => one.id !== profile.id);
  }
</script>

<section class="form part" aria-labelledby="{id}-settings">
  <h3 id="{id}-settings">{t.settings}</h3>
  <div class="grid">
    <div class="field">
      <label for="{id}-theme">{t.theme}</label>
      <select class="input" id="{id}-theme" value={settings.theme} onchange={(event) => settings.change({ theme: event.currentTarget.value })}>
        {#each THEMES as theme (theme)}<option value={theme}>{t.themes[theme]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-density">{t.density}</label>
      <select class="input" id="{id}-density" value={settings.density} onchange={(event) => settings.change({ density: event.currentTarget.value })}>
        {#each DENSITIES as density (density)}<option value={density}>{t.densities[density]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-language">{t.language}</label>
      <select class="input" id="{id}-language" value={settings.language} onchange={(event) => settings.change({ language: event.currentTarget.value })}>
        <option value="">{t.languageOfBrowser}</option>
        {#each Object.entries(LANGUAGES) as [code, { name }] (code)}<option value={code} lang={code}>{name}</option>{/each}
      </select>
    </div>
  </div>
  {#if blocked.length}
    <h3>{t.blockedPeople}</h3>
    <ul>
      {#each blocked as profile (profile.id)}<li class="line"><span class="grow cut" dir="auto">{profile.display_name} <span class="soft">@{profile.name}</span></span><button class="button small" type="button" onclick={() => unblock(profile).catch(chat.tellError)}>{t.unblock}</button></li>{/each}
    </ul>
  {/if}
</section>

<style>
  .grid { display: grid; grid-template-columns: repeat(auto-fit, minmax(140px, 1fr)); gap: var(--s3); }
</style>
