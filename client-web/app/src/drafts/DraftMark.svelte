<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
</script>

<span title={t.hasDraft}><Icon name="edit" size={13} /><span class="unseen">{t.hasDraft}</span></span>
