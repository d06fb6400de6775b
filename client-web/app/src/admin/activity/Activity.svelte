<script lang="ts">
  import { admin } from "../admin.svelte.js";
  import Page from "../parts/Page.svelte";
  import { words } from "../texts/activity.js";
  import { words as common } from "../texts/common.js";
  import ActivityLog from "./ActivityLog.svelte";
  import Errors from "./Errors.svelte";

  let showsErrors = $state(false);
  $effect(() => () => (admin.activity = {}));
</script>

<Page title={common.sections.activity} help={showsErrors ? words.errorsHelp : words.help}>
  {#snippet actions()}
    {#if admin.isFull}
      <div class="switcher">
        <button type="button" aria-pressed={!showsErrors} onclick={() => (showsErrors = false)}>{words.log}</button>
        <button type="button" aria-pressed={showsErrors} onclick={() => (showsErrors = true)}>{words.errors}</button>
      </div>
    {/if}
  {/snippet}
  {#if showsErrors && admin.isFull}<Errors />{:else}<ActivityLog />{/if}
</Page>
