<script lang="ts">
  import { moment } from "../../lib/settings/language.svelte.js";
  import type { Account } from "../resources.js";
  import { words } from "../texts/people.js";

  let { account }: { account: Account } = $props();
</script>

{#if account.online}<span class="online">{words.online}</span>
{:else if account.last_visit}{moment(account.last_visit)}
{:else}<span class="soft">{words.noVisit}</span>{/if}

<style>
  .online::before {
    content: "";
    display: inline-block;
    width: 8px;
    height: 8px;
    margin-inline-end: 6px;
    border-radius: 50%;
    background: var(--online);
  }
</style>
