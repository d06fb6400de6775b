<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { closeConversation } from "../lib/rooms/closed.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { layout } from "../lib/rooms/layout.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import { markRoomRead } from "../lib/rooms/unread.js";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/list.js";
  import MenuItem from "./MenuItem.svelte";

  let {
    room,
    anchor,
    onclose,
    onleave,
    onnewsection,
  }: {
    room: ListedRoom;
    anchor: HTMLElement;
    onclose: () => void;
    onleave: () => void;
    onnewsection: () => void;
  } = $props();
  const isMuted = $derived(notifications.isMuted(room.id));
  const isFavourite = $derived(settings.isFavourite(room.id));

  function toggleMuted() {
    const { level } = notifications.of(room.id);
    notifications.choose(room.id, isMuted ? { level: level === "nothing" ? null : level, muted_until: 0 } : { level: "nothing" });
  }
</script>

<Popover {anchor} label={words.optionsFor(chat.title(room))} {onclose}>
  {#if room.role}
    <MenuItem icon="check" text={words.markRead} {onclose} run={() => markRoomRead(room)} />
    <MenuItem icon={isMuted ? "bell" : "muted"} text={isMuted ? t.unmute : words.mute} {onclose} run={toggleMuted} />
    <MenuItem icon="star" text={isFavourite ? t.removeFavourite : t.addFavourite} {onclose} run={() => settings.toggleFavourite(room.id)} />
    {#each layout.sections as { id, name } (id)}
      {@const isInside = !isFavourite && layout.sectionOf.get(room.id) === id}
      <MenuItem
        icon="section"
        text={(isInside ? words.removeFrom : words.moveTo)(isolated(name))}
        {onclose}
        run={() => layout.assign(room.id, isInside ? null : id)}
      />
    {/each}
    <MenuItem icon="plus" text={words.moveToNew} {onclose} run={onnewsection} />
    {#if room.visibility === "direct"}<MenuItem icon="close" text={words.closeConversation} {onclose} run={() => closeConversation(room)} />
    {:else}<MenuItem icon="leave" text={t.leave} isDangerous {onclose} run={onleave} />{/if}
  {:else}
    <MenuItem icon="check" text={t.join} {onclose} run={() => chat.join(room.id).catch(chat.tellError)} />
    <MenuItem icon="close" text={t.decline} isDangerous {onclose} run={() => chat.leave(room.id).catch(chat.tellError)} />
  {/if}
</Popover>
