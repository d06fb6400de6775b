<script lang="ts">
  import type { RestRoom } from "@rookery/sdk";
  import { iconOf } from "../../lib/rooms/conversations.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import { adminHref } from "../../lib/navigation/route.svelte.js";
  import AvatarImage from "../../parts/AvatarImage.svelte";
  import Icon from "../../parts/Icon.svelte";
  import { roomNameOf } from "../format.js";
  import { words } from "../texts/common.js";

  /** A room's sign, name and kind. `isLink`: to its page. */
  let { room, isLink = false }: { room: RestRoom; isLink?: boolean } = $props();
  const about = $derived(
    [room.visibility === "public" ? t.public : t.private, room.encrypted && words.encrypted, room.topic].filter(Boolean).join(" · "),
  );
</script>

<span class="room">
  <span class="emblem"><Icon name={iconOf(room)} /><AvatarImage avatar={room.avatar} width={36} /></span>
  <span class="grow">
    <span class="line">
      {#if isLink}<a class="title cut" dir="auto" href={adminHref("rooms", room.id)}>{roomNameOf(room)}</a>
      {:else}<span class="title cut" dir="auto">{roomNameOf(room)}</span>{/if}
      {#if room.archived}<span class="tag warn">{words.archived}</span>{/if}
    </span>
    <span class="cut soft tiny">{about}</span>
  </span>
</span>

<style>
  .room {
    display: flex;
    align-items: center;
    flex: 1;
    gap: var(--s3);
    min-width: 0;
  }
</style>
