<script lang="ts">
  import type { MyRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { initials, painted } from "../lib/people/colour.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { iconOf, isNotices } from "../lib/rooms/conversations.js";
  import Avatar from "./Avatar.svelte";
  import AvatarImage from "./AvatarImage.svelte";
  import Icon from "./Icon.svelte";
  import Logo from "./Logo.svelte";

  /** What stands for a room beside its title: the people of a conversation, or a sign. */
  let { room, size = "small" }: { room: MyRoom; size?: "small" | "normal" | "large" } = $props();
  /** Of a group. */
  const FACES = 2;
  const WIDTHS = { small: 22, normal: 36, large: 64 };
  const peer = $derived(room.peer?.id);
</script>

{#if isNotices(room)}<Logo size={WIDTHS[size]} />
{:else if room.visibility === "direct"}
  <Avatar
    {size}
    attach={peer ? watchOnScreen(peer) : undefined}
    name={room.peer ? (chat.profiles.get(room.peer.id) ?? room.peer).display_name : chat.title(room)}
    colour={room.peer ? chat.colour(room.peer.id) : ""}
    avatar={(room.peer && (chat.profiles.get(room.peer.id) ?? room.peer).avatar) || undefined}
    status={room.peer ? (chat.presence.get(room.peer.id) ?? "offline") : undefined}
  />
{:else if room.avatar && !room.archived}
  <span class="own {size}" aria-hidden="true"><AvatarImage avatar={room.avatar} width={WIDTHS[size]} /></span>
{:else if room.people?.length}
  <span class="group {size}" aria-hidden="true">
    {#each room.people.slice(0, FACES) as one (one.id)}<span
        class="face"
        data-letters={initials(one.display_name.trim().split(/\s+/)[0] ?? "")}
        {@attach painted(one.colour)}
        {@attach watchOnScreen(one.id)}
      >
        <AvatarImage avatar={one.avatar} width={WIDTHS[size] / 2} />
      </span>{/each}
  </span>
{:else}
  <span class="sign {size}" aria-hidden="true"><Icon name={iconOf(room)} size={size === "small" ? 16 : 28} /></span>
{/if}

<style>
  .own {
    position: relative;
    flex: none;
    width: 36px;
    height: 36px;
    border-radius: 10px;
    background: var(--press);
  }
  .own.small {
    width: 22px;
    height: 22px;
    border-radius: 6px;
  }
  .own.large {
    width: 64px;
    height: 64px;
    border-radius: 16px;
  }
  .group {
    --face: 24px;
    position: relative;
    flex: none;
    width: 36px;
    height: 36px;
  }
  .face {
    position: absolute;
    display: grid;
    place-items: center;
    width: var(--face);
    height: var(--face);
    border-radius: 50%;
    box-shadow: 0 0 0 2px var(--under, var(--page));
    font-size: calc(var(--face) / 2);
    font-weight: 600;
    line-height: 1;
    user-select: none;
  }
  .face::before {
    content: attr(data-letters);
    content: attr(data-letters) / "";
  }
  .face:nth-child(2) {
    right: 0;
    bottom: 0;
  }
  .small {
    --face: 15px;
    width: 22px;
    height: 22px;
  }
  .large {
    --face: 42px;
    width: 64px;
    height: 64px;
  }
  .sign {
    display: grid;
    place-items: center;
    flex: none;
  }
  .sign.small {
    width: 22px;
  }
  .sign.large {
    width: 56px;
    height: 56px;
    border-radius: 16px;
    background: var(--accent-wash);
    color: var(--accent);
  }
</style>
