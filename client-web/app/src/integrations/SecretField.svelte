<script lang="ts">
  import { integrationTexts as words } from "../texts/integrations.js";
  import Field from "./Field.svelte";

  /** A signing secret that the receiver has already. It is no password field, so that browsers don't offer to store it. */
  let { value = $bindable() }: { value: string } = $props();
</script>

<Field
  label={words.existingSecret}
  help={words.existingSecretHelp}
  bind:value
  placeholder="whsec_"
  dir="ltr"
  autocapitalize="none"
  spellcheck="false"
/>
