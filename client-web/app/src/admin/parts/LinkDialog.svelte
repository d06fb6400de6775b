<script lang="ts">
  import Secret from "../../integrations/Secret.svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import { onThisPage } from "../format.js";

  /** Shows a new link, which the server never returns again. */
  let { title, label, url, help, onclose }: { title: string; label: string; url: string; help: string; onclose: () => void } = $props();
</script>

<Dialog {title} {onclose} wide>
  <Secret values={[{ label, value: onThisPage(url), help }]} />
  <div class="line end"><button class="button primary" type="button" onclick={onclose}>{t.goOn}</button></div>
</Dialog>
