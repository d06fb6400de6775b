<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import Avatar from "../parts/Avatar.svelte";

  /** The picture of a bot, with a name and a line about it. */
  let { bot, name, about }: { bot: Id; name: string; about: string } = $props();
</script>

<span class="line grow">
  <Avatar name={name.replace(/^\//, "")} colour={chat.colour(bot)} avatar={chat.profile(bot)?.avatar} />
  <span class="grow"><strong><bdi>{name}</bdi></strong><span class="soft tiny">{about}</span></span>
</span>

<style>
  .line {
    gap: var(--s3);
  }
  strong,
  .tiny {
    display: block;
    line-height: 1.35;
  }
  strong {
    font-weight: 600;
  }
</style>
