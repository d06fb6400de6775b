<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import type { Snippet } from "svelte";
  import { adminHref } from "../../lib/navigation/route.svelte.js";
  import { handleOf } from "../../lib/people/profiles.js";
  import Avatar from "../../parts/Avatar.svelte";
  import AccountBadge from "../../parts/AccountBadge.svelte";
  import { nameOf } from "../format.js";
  import { words } from "../texts/people.js";

  /** A user's picture and names. `isLink`: to their page, which bots don't have. `children`: tags after the name, in place of the account's state. */
  let {
    user,
    isLink = false,
    more = "",
    children,
  }: { user: Profile; isLink?: boolean; more?: string | undefined; children?: Snippet } = $props();
</script>

<span class="person">
  <Avatar name={user.display_name} colour={user.colour} avatar={user.avatar} />
  <span class="grow">
    <span class="line wrap">
      {#if isLink && !user.bot}<a class="title cut" dir="auto" href={adminHref("people", user.id)}>{nameOf(user)}</a>
      {:else}<span class="title cut" dir="auto">{nameOf(user)}</span>{/if}
      <AccountBadge profile={user} withState={!children} />
      {@render children?.()}
    </span>
    <span class="cut soft tiny">{handleOf(user) || words.ofBackend}{more ? ` · ${more}` : ""}</span>
  </span>
</span>

<style>
  .person {
    display: flex;
    align-items: center;
    flex: 1;
    gap: var(--s3);
    min-width: 0;
  }
  .line {
    row-gap: 0;
  }
</style>
