<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { handleOf } from "../lib/people/profiles.js";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Avatar from "../parts/Avatar.svelte";

  /** The parent watches the user's presence. */
  let { user, onchoose }: { user: Profile; onchoose?: () => void } = $props();
  const status = $derived(user.bot ? undefined : user.id === chat.me?.id ? chat.status : (chat.presence.get(user.id) ?? "offline"));
</script>

<button type="button" onclick={onchoose ?? ((event) => chat.showProfile(user.id, event.currentTarget))}>
  <Avatar size="small" name={user.display_name} colour={user.colour} avatar={user.avatar} {status} />
  <span class="cut name" dir="auto">{user.display_name}</span>
  <span class="cut soft tiny">{handleOf(user)}</span>
  <AccountBadge profile={user} withState />
</button>

<style>
  button {
    display: flex;
    align-items: center;
    gap: var(--s2);
    width: 100%;
    height: var(--row);
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--radius);
    background: none;
    font-size: var(--text-m);
    text-align: start;
    outline-offset: -2px;
  }
  button:hover {
    background: var(--press);
  }
  .name {
    font-weight: 550;
  }
</style>
