<script lang="ts">
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Page from "../parts/Page.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/settings.js";
  import SettingsForm from "./SettingsForm.svelte";

  const loaded = new Loaded(api.settings);
</script>

<Page title={common.sections.settings} help={words.help}>
  <WhenLoaded {loaded}>
    {#snippet children(settings)}<SettingsForm {settings} onsaved={(saved) => (loaded.value = saved)} />{/snippet}
  </WhenLoaded>
</Page>
