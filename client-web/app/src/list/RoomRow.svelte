<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { attachments } from "../lib/files/attachments.svelte.js";
  import { levelOf } from "../lib/notifications/attention.js";
  import { chat } from "../lib/chat.svelte.js";
  import { absenceOf } from "../lib/people/profiles.js";
  import { isolated } from "../lib/markup/direction.js";
  import { drafts } from "../drafts/drafts.svelte.js";
  import { gistOf } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { longPress } from "../lib/input/press.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { hasUnreadReplies, isUnread, mutedMentions, mutedThreadMentions } from "../lib/rooms/unread.js";
  import { archivedLabel } from "../lib/rooms/archived.js";
  import { threadDrafts } from "../drafts/threads.svelte.js";
  import DraftMark from "../drafts/DraftMark.svelte";
  import Icon from "../parts/Icon.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { words } from "../texts/list.js";
  import { views } from "../views/views.svelte.js";
  import Count from "./Count.svelte";

  let {
    room,
    isCurrent,
    hasMenu,
    onmenu,
    onkeydown,
  }: {
    room: ListedRoom;
    isCurrent: boolean;
    hasMenu: boolean;
    onmenu: (anchor: HTMLElement) => void;
    onkeydown: (event: KeyboardEvent) => void;
  } = $props();

  const title = $derived(chat.title(room));
  const unread = $derived(chat.unreadOf(room));
  const forMe = $derived(chat.highlightsOf(room) + mutedMentions(room));
  const mentions = $derived(forMe + mutedThreadMentions(room));
  const threads = $derived(chat.unreadThreadsIn(room));
  const isMuted = $derived(notifications.isMuted(room.id));
  const countsAll = $derived(!isMuted && levelOf(room, notifications.of(room.id)) === "all");
  const doing = $derived(room.peer && chat.statusText(room.peer.id));
  const absence = $derived(absenceOf(chat.peerOf(room)));
  /** Shown on desktops, too. */
  const remark = $derived(
    room.archived
      ? archivedLabel(room)
      : absence
        ? t.absences[absence]
        : !room.role && room.invited_by
          ? t.invitedBy(isolated(chat.person(room.invited_by).display_name))
          : "",
  );
  const preview = $derived.by(() => {
    if (chat.typing.get(room.id)?.some((user) => user !== chat.me?.id)) return t.isTyping;
    const { last } = room;
    if (!last || last.sealed) return "";
    const text = last.masked ? t.messageDeleted : gistOf(last);
    return last.from === chat.me?.id ? `${t.you}: ${isolated(text)}` : text;
  });

  function onclick({ ctrlKey, metaKey, shiftKey, defaultPrevented }: MouseEvent) {
    if (views.current && !ctrlKey && !metaKey && !shiftKey && !defaultPrevented) views.closeAt(roomHref(room.id));
  }

  function oncontextmenu(event: MouseEvent & { currentTarget: HTMLElement }) {
    event.preventDefault();
    onmenu(event.currentTarget);
  }
</script>

<div class="row" class:open={hasMenu}>
  <a
    href={roomHref(room.id)}
    class="room"
    class:unread={isUnread(room)}
    aria-current={isCurrent && !views.current ? "page" : undefined}
    data-for-me={mentions + threads || undefined}
    draggable="false"
    {onclick}
    {onkeydown}
    {oncontextmenu}
    {@attach longPress((link) => onmenu(link))}
  >
    <RoomSign {room} />
    <span class="grow">
      <span class="name cut" dir="auto">
        {title}{#if doing}<span class="doing">{` · ${doing.text}`}</span>{/if}
      </span>
      <span class="last cut" class:remark dir="auto">{remark || preview}</span>
    </span>
    {#if (!isCurrent && (drafts.has(room.id) || attachments.of(room.id).length)) || threadDrafts.has(room.id)}<DraftMark />{/if}
    {@render chat.encryption?.listMark(room)}
    {#if isMuted}<span title={t.isMuted}><Icon name="muted" size={13} /><span class="unseen">{t.isMuted}</span></span>{/if}
    {#if hasUnreadReplies(room)}<span title={words.unreadInThreads}>
        <Icon name="thread" size={13} /><span class="unseen">{words.unreadInThreads}</span>
      </span>{/if}
    {#if room.role && mentions > 0 && !countsAll}<Count count={mentions} sign="@" label={t.mentions} isForMe />{/if}
    {#if unread > (countsAll ? 0 : forMe)}<Count count={unread} label={t.unread} isForMe={countsAll && forMe > 0} />{/if}
  </a>
  <button
    class="icon-button small"
    type="button"
    aria-label={words.optionsFor(title)}
    aria-haspopup="menu"
    aria-expanded={hasMenu}
    onclick={(event) => onmenu(event.currentTarget)}
  >
    <Icon name="more" size={16} />
  </button>
</div>

<style>
  .row {
    position: relative;
    contain: layout;
  }
  .room {
    display: flex;
    align-items: center;
    gap: var(--s2);
    min-height: var(--row);
    padding: 0 var(--s2);
    border-radius: var(--radius);
    color: var(--soft);
    font-size: 0.875rem;
    text-decoration: none;
    -webkit-touch-callout: none;
    user-select: none;
  }
  .open .room {
    background: var(--press);
  }
  .row .room[aria-current="page"] {
    background: var(--accent-wash);
    color: var(--ink);
  }
  .unread .name {
    color: var(--ink);
    font-weight: 650;
  }
  .doing {
    color: var(--soft);
    font-size: var(--text-s);
    font-weight: 450;
  }
  .last {
    font-size: var(--text-s);
  }
  .icon-button {
    position: absolute;
    inset-block: 0;
    inset-inline-end: 2px;
    display: none;
    margin-block: auto;
  }
  .row:has(:focus-visible) .icon-button,
  .icon-button:focus,
  .open .icon-button {
    display: inline-grid;
  }
  .row:has(:focus-visible) .room,
  .open .room {
    padding-inline-end: 2rem;
  }
  @media (hover: hover) {
    :global(nav:not(.scrolling)) .row:hover .room:not([aria-current]) {
      background: var(--press);
    }
    :global(nav:not(.scrolling)) .row:hover .icon-button {
      display: inline-grid;
    }
    :global(nav:not(.scrolling)) .row:hover .room {
      padding-inline-end: 2rem;
    }
  }
  @media (min-width: 45.01em) {
    .last:not(.remark) {
      display: none;
    }
    .remark {
      margin-block: -2px 2px;
    }
  }
  @media (max-width: 45em) {
    .room {
      gap: var(--s3);
      min-height: 3.25rem;
      font-size: var(--text-l);
    }
    .last {
      font-size: var(--text-m);
    }
  }
</style>
