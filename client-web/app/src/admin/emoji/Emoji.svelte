<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { customEmoji, pictureUrl } from "../../team/emoji.svelte.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Page from "../parts/Page.svelte";
  import SearchField from "../parts/SearchField.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/team.js";
  import NewEmojiDialog from "./NewEmojiDialog.svelte";

  const loaded = new Loaded(() => customEmoji.list.load(0));
  let query = $state("");
  let isAdding = $state(false);
  const id = $props.id();

  const askDelete = (name: string) =>
    admin.ask({
      title: words.askDeleteEmoji(name),
      effects: words.deleteEmojiEffects,
      act: words.delete,
      isDangerous: true,
      run: () => api.deleteEmoji(name).then(() => loaded.load()),
    });
</script>

<Page title={common.sections.emoji} help={words.emojiHelp}>
  {#snippet actions()}<button class="button primary" type="button" onclick={() => (isAdding = true)}>
      <Icon name="plus" size={16} />{words.addEmoji}
    </button>{/snippet}
  <WhenLoaded {loaded}>
    {#snippet children({ items })}
      {@const shown = items.filter(({ name }) => `:${name}:`.includes(query.toLowerCase()))}
      {#if items.length}<SearchField label={t.searchEmoji} bind:query />{/if}
      {#if shown.length}
        <ul class="card rows">
          {#each shown as emoji (emoji.picture)}
            <li>
              <img src={pictureUrl(emoji)} alt="" width="36" height="36" loading="lazy" />
              <p class="grow title" id="{id}-{emoji.picture}">:{emoji.name}:</p>
              <button
                class="button small danger"
                type="button"
                aria-describedby="{id}-{emoji.picture}"
                onclick={() => askDelete(emoji.name)}
              >
                {words.delete}
              </button>
            </li>
          {/each}
        </ul>
      {:else}<p class="card empty">{items.length ? t.nothingFound : words.noEmoji}</p>{/if}
    {/snippet}
  </WhenLoaded>
</Page>
{#if isAdding}<NewEmojiDialog onadded={() => loaded.load()} onclose={() => (isAdding = false)} />{/if}

<style>
  img {
    flex: none;
    object-fit: contain;
  }
</style>
