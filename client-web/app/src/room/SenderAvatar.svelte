<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { initials } from "../lib/people/colour.js";
  import Avatar from "../parts/Avatar.svelte";

  /** The picture that a bot has chosen for one message, over that of its account. `picture`: a path on this server. */
  let { user, name, emoji, picture }: { user: Id; name: string; emoji: string; picture: string | undefined } = $props();
  let broken = $state("");
</script>

{#if picture && picture !== broken}<img
    class="face"
    src={picture}
    alt=""
    decoding="async"
    draggable="false"
    onerror={() => (broken = picture)}
  />
{:else if emoji}<span class="face" aria-hidden="true">{initials(emoji)}</span>
{:else}<Avatar {name} colour={chat.colour(user)} avatar={chat.profile(user)?.avatar} />{/if}

<style>
  .face {
    display: grid;
    place-items: center;
    width: var(--avatar);
    height: var(--avatar);
    border-radius: 50%;
    background: var(--press);
    font:
      1.25rem / 1 var(--emoji),
      var(--font);
    object-fit: cover;
  }
</style>
