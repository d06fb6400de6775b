<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { badgeOf, listBadgeOf } from "../lib/messages/author.js";

  /** Says if an account is a bot, a guest or a backend. `withState`: also if it is suspended or disabled. */
  let { profile, withState = false }: { profile: Profile | undefined; withState?: boolean } = $props();
  const text = $derived(withState ? listBadgeOf(profile) : badgeOf(profile));
</script>

{#if text}<span class="badge">{text}</span>{/if}

<style>
  .badge {
    display: inline-block;
    flex: none;
    padding: 0 5px;
    border: 1px solid transparent;
    border-radius: 4px;
    background: var(--press);
    color: var(--soft);
    font-size: 0.6875rem;
    font-weight: 600;
    line-height: 14px;
    vertical-align: 1px;
  }
</style>
