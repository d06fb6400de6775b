<script lang="ts">
  import { encryptionTexts as words } from "../texts/encryption.js";

  let { code = $bindable(), help }: { code: string; help: string } = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>{words.recoveryCode}</label>
  <!-- Some browsers send what they check for spelling to a server. -->
  <input
    class="input"
    {id}
    bind:value={code}
    maxlength="200"
    autocomplete="off"
    autocapitalize="characters"
    spellcheck="false"
    aria-describedby="{id}-help"
  />
  <small id="{id}-help">{help}</small>
</div>
