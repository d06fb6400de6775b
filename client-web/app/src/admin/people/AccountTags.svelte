<script lang="ts">
  import type { Account } from "../resources.js";
  import { words } from "../texts/people.js";

  let { account }: { account: Account } = $props();
</script>

{#if account.administration}<span class="tag accent">{words.roles[account.administration]}</span>{/if}
{#if account.erased}<span class="tag">{words.states[account.state]}</span>
{:else if account.user.disabled}<span class="tag danger">{words.states.disabled}</span>
{:else if account.user.suspended}<span class="tag warn">{words.states.suspended}</span>{/if}
