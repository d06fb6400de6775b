<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import type { InvitedRecipient } from "../resources.js";
  import { words } from "../texts/invitations.js";

  /** What has become of each entry of a pasted list. */
  let { recipients, onclose }: { recipients: InvitedRecipient[]; onclose: () => void } = $props();
  /** The look of each outcome. Those that need attention come first. */
  const TAGS = { invalid: "danger", rate_limited: "warn", has_account: "", already_invited: "", imported: "accent", invited: "accent" };
  const withOutcome = (wanted: string) => recipients.filter(({ outcome }) => outcome === wanted);
</script>

<Dialog title={words.mailed(withOutcome("invited").length + withOutcome("imported").length)} {onclose}>
  {#if withOutcome("rate_limited").length}<p class="note warn" role="alert">{words.sendAgain}</p>{/if}
  {#if withOutcome("has_account").length}<p class="note">{words.haveAccounts}</p>{/if}
  {#if withOutcome("imported").length}<p class="note">{words.wereImported}</p>{/if}
  <ul class="card rows">
    {#each Object.keys(TAGS).flatMap(withOutcome) as { recipient, outcome }}
      <li class="wrap"><bdi>{recipient}</bdi><span class="tag {TAGS[outcome]}">{words.outcomes[outcome]}</span></li>
    {/each}
  </ul>
  <div class="line end"><button class="button primary" type="button" onclick={onclose}>{t.goOn}</button></div>
</Dialog>

<style>
  bdi {
    flex: auto;
    overflow-wrap: anywhere;
  }
</style>
