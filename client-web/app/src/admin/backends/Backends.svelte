<script lang="ts">
  import Icon from "../../parts/Icon.svelte";
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Page from "../parts/Page.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import type { ApiKey, Backend } from "../resources.js";
  import { words } from "../texts/backends.js";
  import { words as common } from "../texts/common.js";
  import BackendGroup from "./BackendGroup.svelte";
  import NewKeyDialog from "./NewKeyDialog.svelte";
  import ShownKeyDialog from "./ShownKeyDialog.svelte";

  const backends = new Loaded(api.backends);
  let creating = $state.raw<{ backend?: Backend; replaced?: ApiKey | undefined } | null>(null);
  let created = $state.raw<{ name: string; key: string } | null>(null);

  function oncreate(name: string, key: string) {
    created = { name, key };
    void backends.load();
  }
</script>

<Page title={common.sections.backends} help={words.help}>
  {#snippet actions()}
    <button class="button primary" type="button" disabled={!backends.value} onclick={() => (creating = {})}>
      <Icon name="plus" size={16} />{words.newBackend}
    </button>
  {/snippet}
  <WhenLoaded loaded={backends}>
    {#snippet children({ items })}
      {#each items as backend (backend.name)}
        <BackendGroup {backend} onnewkey={(replaced) => (creating = { backend, replaced })} reload={() => backends.load()} />
      {:else}<p class="card empty">{words.none}</p>{/each}
    {/snippet}
  </WhenLoaded>
</Page>

{#if creating}<NewKeyDialog
    {...creating}
    taken={backends.value?.items.map(({ name }) => name) ?? []}
    {oncreate}
    onclose={() => (creating = null)}
  />
{:else if created}<ShownKeyDialog {...created} onclose={() => (created = null)} />{/if}
