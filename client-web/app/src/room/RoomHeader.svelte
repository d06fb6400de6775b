<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { chosenName, isConversation, isNotices, isOwnNotes } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { searchIn, searchPanel } from "../lib/search/search.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import { archivedLabel } from "../lib/rooms/archived.js";
  import { mayInvite, mayPost } from "../lib/rooms/permissions.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { startCall } from "../team/calls.js";
  import { words as callTexts } from "../texts/calls.js";
  import { directoryTexts as words } from "../texts/directory.js";
  import BackLink from "./BackLink.svelte";

  let {
    room,
    showsMembers,
    showsDetails,
    onopen,
  }: {
    room: ListedRoom;
    showsMembers: boolean;
    showsDetails: boolean;
    onopen: (what: "pins" | "files" | "invite" | "members" | "details" | "room") => void;
  } = $props();

  interface Action {
    label: string;
    icon: IconName;
    run: () => void;
    isPressed?: boolean;
    isExpanded?: boolean;
  }

  let menu = $state<HTMLElement | null>(null);
  const conversation = $derived(isConversation(room));
  const isStored = $derived(room.durability === "durable");
  const isFavourite = $derived(settings.isFavourite(room.id));
  const mayCall = $derived(
    !!chat.server.calls && !chat.me?.external && mayPost(room) && !isNotices(room) && !isOwnNotes(room, chat.me?.id),
  );
  /** Buttons where there is room for them, and otherwise a menu. */
  const actions = $derived(
    (
      [
        mayCall && { label: callTexts.start, icon: "call", run: () => void startCall(room.id).catch(chat.tellError) },
        {
          label: isFavourite ? t.removeFavourite : t.addFavourite,
          icon: "star",
          isPressed: isFavourite,
          run: () => settings.toggleFavourite(room.id),
        },
        !!chat.pins.of(room.id)?.length && { label: t.pinnedMessages, icon: "pin", run: () => onopen("pins") },
        isStored && !isNotices(room) && { label: words.files, icon: "file", run: () => onopen("files") },
        !conversation && mayInvite(room) && !chat.isRestricted && { label: t.invitePeople, icon: "invite", run: () => onopen("invite") },
        !conversation && { label: t.memberList, icon: "people", isExpanded: showsMembers, run: () => onopen("members") },
        !!room.external_id && { label: t.customerDetails, icon: "info", isExpanded: showsDetails, run: () => onopen("details") },
        { label: conversation ? t.aboutConversation : t.aboutRoom, icon: "settings", run: () => onopen("room") },
      ] satisfies (Action | false)[] as (Action | false)[]
    ).filter((action) => action !== false),
  );

  const about = $derived.by(() => {
    const { people, peer, topic, visibility } = room;
    if (people)
      return chosenName(room, chat.me?.display_name ?? "")
        ? people.map((one) => one.display_name).join(", ")
        : t.peopleCount(people.length + 1);
    if (isNotices(room)) return t.aboutNotices;
    if (isOwnNotes(room, chat.me?.id)) return words.notes;
    if (visibility === "direct")
      return [t.status[(peer && chat.presence.get(peer.id)) ?? "offline"], peer && chat.statusText(peer.id)?.text]
        .filter(Boolean)
        .join(" · ");
    return topic || (visibility === "private" ? t.privateRoom : t.publicRoom);
  });

  const search = () => searchPanel.open("", searchIn(room));

  /** The dialog that follows returns the focus to where it was. */
  function choose({ run }: Action) {
    menu?.focus();
    menu = null;
    run();
  }
</script>

<header>
  <BackLink />
  {#if conversation || (room.avatar && !room.archived)}<span class="sign"><RoomSign {room} size="normal" /></span>{/if}
  <div class="grow">
    <h1 class="cut" dir="auto">{chat.title(room)}</h1>
    <p class="soft cut" dir="auto">
      {#if room.archived}<strong class="archived">{archivedLabel(room)}</strong>{/if}{@render chat.encryption?.headerLock(room)}{about}
    </p>
  </div>
  {#if isStored}<button class="icon-button" type="button" aria-label={t.searchRoom} title={t.searchRoom} onclick={search}>
      <Icon name="search" />
    </button>{/if}
  {#each actions as { label, icon, run, isPressed, isExpanded } (icon)}
    <button
      class="icon-button action"
      type="button"
      aria-label={label}
      title={label}
      aria-pressed={isPressed}
      aria-expanded={isExpanded}
      onclick={run}
    >
      <Icon name={icon} filled={!!isPressed} />
    </button>
  {/each}
  <button
    class="icon-button menu"
    type="button"
    aria-label={words.roomMenu}
    title={words.roomMenu}
    aria-haspopup="menu"
    aria-expanded={!!menu}
    onclick={(event) => (menu = menu ? null : event.currentTarget)}
  >
    <Icon name="more" />
  </button>
</header>
{#if menu}
  <Popover anchor={menu} label={words.roomMenu} onclose={() => (menu = null)}>
    {#each actions as action (action.icon)}
      <button class="item" role="menuitem" type="button" onclick={() => choose(action)}>
        <Icon name={action.icon} filled={!!action.isPressed} />{action.label}
      </button>
    {/each}
  </Popover>
{/if}

<style>
  header {
    container-type: inline-size;
    display: flex;
    align-items: center;
    gap: var(--s1);
    min-height: var(--head);
    flex: none;
    padding: 0 var(--s3) 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  .sign {
    display: flex;
    margin-inline-end: var(--s2);
  }
  h1 {
    font-size: var(--text-xl);
    letter-spacing: 0;
  }
  p {
    font-size: var(--text-m);
    line-height: 1.3;
  }
  .archived {
    margin-inline-end: var(--s2);
    padding: 0 6px;
    border-radius: 4px;
    background: var(--warn-wash);
    color: var(--warn);
    font-size: var(--text-s);
    font-weight: 600;
  }
  .menu {
    display: none;
  }
  @container (max-width: 30rem) {
    .action {
      display: none;
    }
    .menu {
      display: inline-grid;
    }
  }
  @container (max-width: 16rem) {
    .sign {
      display: none;
    }
  }
  @media (max-width: 45em) {
    header {
      gap: 0;
      padding: 0 var(--s1);
    }
    .action {
      display: none;
    }
    .menu {
      display: inline-grid;
    }
  }
</style>
