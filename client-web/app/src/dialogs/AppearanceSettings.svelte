<script lang="ts">
  import { LANGUAGES, t } from "../lib/settings/language.svelte.js";
  import { DENSITIES, settings, TEXT_SIZES, THEMES } from "../lib/settings/settings.svelte.js";
  import { settingsTexts as words } from "../texts/settings.js";

  const id = $props.id();
</script>

<section class="form part" aria-labelledby="{id}-settings">
  <h3 id="{id}-settings">{words.appearance}</h3>
  <div class="grid">
    <div class="field">
      <label for="{id}-theme">{t.theme}</label>
      <select
        class="input"
        id="{id}-theme"
        value={settings.theme}
        onchange={(event) => settings.change({ theme: event.currentTarget.value })}
      >
        {#each THEMES as theme (theme)}<option value={theme}>{t.themes[theme]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-density">{t.density}</label>
      <select
        class="input"
        id="{id}-density"
        value={settings.density}
        onchange={(event) => settings.change({ density: event.currentTarget.value })}
      >
        {#each DENSITIES as density (density)}<option value={density}>{t.densities[density]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-size">{words.textSize}</label>
      <select
        class="input"
        id="{id}-size"
        value={settings.textSize}
        onchange={(event) => settings.change({ text_size: event.currentTarget.value })}
      >
        {#each TEXT_SIZES as size (size)}<option value={size}>{words.textSizes[size]}</option>{/each}
      </select>
    </div>
    <div class="field">
      <label for="{id}-language">{t.language}</label>
      <select
        class="input"
        id="{id}-language"
        value={settings.language}
        onchange={(event) => settings.change({ language: event.currentTarget.value })}
      >
        <option value="">{t.languageOfBrowser}</option>
        {#each Object.entries(LANGUAGES) as [code, { name }] (code)}<option value={code} lang={code}>{name}</option>{/each}
      </select>
    </div>
  </div>
</section>

<style>
  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(11rem, 100%), 1fr));
    gap: var(--s3);
  }
</style>
