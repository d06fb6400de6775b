<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { attachments } from "./lib/attachments.svelte.js";
  import { chat } from "./lib/chat.svelte.js";
  import { isConversation } from "./lib/conversations.js";
  import { isolated } from "./lib/direction.js";
  import { drafts } from "./lib/drafts.svelte.js";
  import { gistOf } from "./lib/gist.js";
  import { t } from "./lib/language.svelte.js";
  import { notifications } from "./lib/notifications.svelte.js";
  import { notifier } from "./lib/notifier.svelte.js";
  import { FixedOrder } from "./lib/order.js";
  import { isMac } from "./lib/platform.js";
  import { adminHref, roomHref, router } from "./lib/route.svelte.js";
  import { settings } from "./lib/settings.svelte.js";
  import Avatar from "./parts/Avatar.svelte";
  import ConnectionNote from "./parts/ConnectionNote.svelte";
  import Icon from "./parts/Icon.svelte";
  import Logo from "./parts/Logo.svelte";
  import RoomSign from "./parts/RoomSign.svelte";
  import StorageNote from "./parts/StorageNote.svelte";

  let { current, onopen }: { current: Id | null; onopen: (what: "find" | "browse" | "new" | "direct" | "profile" | "threads" | "invite") => void } = $props();

  interface Section {
    name: string;
    rooms: ListedRoom[];
    add?: { label: string; what: "new" | "direct" };
    /** The user decides about the order. */
    own?: boolean;
  }

  /** After a key or a touch, the list stands still this long. */
  const HOLD_MS = 3_000;
  /** New messages move no room while the user chooses one: with the pointer, with a finger, or with keys. */
  let isPointed = $state(false);
  let held = $state<ReturnType<typeof setTimeout>>();
  const order = new FixedOrder<ListedRoom>(({ id }) => id);

  const sections = $derived.by((): Section[] => {
    if (!isPointed && !held) order.reset();
    const others = order.of(chat.rooms).filter((room) => !settings.isFavourite(room.id));
    const all: Section[] = [
      { name: t.invitations, rooms: others.filter((room) => !room.role) },
      { name: t.favourites, rooms: settings.favourites.flatMap((id) => chat.room(id) ?? []), own: true },
      { name: t.rooms, rooms: others.filter((room) => room.role && !isConversation(room)), ...(chat.permissions.create_rooms && { add: { label: t.createRoom, what: "new" } }) },
      { name: t.directMessages, rooms: others.filter((room) => room.role && isConversation(room)), add: { label: t.newMessage, what: "direct" } },
    ];
    return all.filter((section) => section.add || section.rooms.length > 0);
  });

  function hold() {
    clearTimeout(held);
    held = setTimeout(() => (held = undefined), HOLD_MS);
  }

  /** Opens the next or previous room. */
  export function step(by: number) {
    hold();
    const rooms = sections.flatMap((section) => section.rooms);
    const at = rooms.findIndex((room) => room.id === current);
    const next = rooms[at < 0 ? 0 : at + by];
    if (next) router.go(roomHref(next.id));
  }

  let dragged = $state<Id | null>(null);
  let over = $state<Id | null>(null);

  function lastLine(room: ListedRoom): string {
    if (room.archived) return t.archived;
    if (chat.typing.get(room.id)?.some((user) => user !== chat.me?.id)) return t.isTyping;
    const last = room.last;
    if (!room.role && room.invited_by) return t.invitedBy(isolated(room.invited_by.display_name));
    if (!last || last.sealed) return "";
    const text = last.masked ? t.messageDeleted : gistOf(last);
    return last.from === chat.me?.id ? `${t.you}: ${isolated(text)}` : text;
  }

  const doing = $derived(chat.statusText(chat.me?.id ?? ""));

  const count = (unread: number) => (unread > 99 ? "99+" : String(unread));

  function drop(to: Id) {
    if (dragged) settings.moveFavourite(dragged, to);
    dragged = over = null;
  }

  /** Favourites move with Alt, Shift and an arrow, too. */
  function onkeydown(event: KeyboardEvent, { own, rooms }: Section, at: number) {
    const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!own || !by || !event.altKey || !event.shiftKey) return;
    event.preventDefault();
    event.stopPropagation();
    // Moving down, the neighbour goes up.
    const [room, to] = by < 0 ? [rooms[at], rooms[at - 1]] : [rooms[at + 1], rooms[at]];
    if (room && to) settings.moveFavourite(room.id, to.id);
  }
</script>

<div class="sidebar">
  <header>
    <p class="server"><Logo size={26} /><span class="cut" dir="auto">{chat.serverName}</span></p>
    {#if chat.permissions.invite}<button class="icon-button" type="button" aria-label={t.inviteColleagues} title={t.inviteColleagues} onclick={() => onopen("invite")}><Icon name="invite" /></button>{/if}
    <button class="icon-button" type="button" aria-label={t.browseRooms} title={t.browseRooms} onclick={() => onopen("browse")}><Icon name="browse" /></button>
  </header>
  <button class="find" type="button" onclick={() => onopen("find")}><Icon name="search" size={16} /><span class="grow cut">{t.find}</span><kbd>{isMac ? "⌘K" : `${t.controlKey} K`}</kbd></button>
  <ConnectionNote />
  <div class="storage"><StorageNote /></div>
  {@render chat.encryption?.codeReminder()}
  {#if notifier.missed && notifications.mayAsk}
    <section class="offer" aria-label={t.notifications}>
      <p>{t.offerNotifications}</p>
      <button class="button small" type="button" onclick={() => notifications.enable(true)}>{t.turnOn}</button>
      <button class="button small" type="button" onclick={() => notifications.enable(false)}>{t.notNow}</button>
    </section>
  {/if}
  {#if chat.threads.followed?.length}
    <button class="room threads" class:unread={chat.threads.unread > 0} type="button" onclick={() => onopen("threads")}>
      <span class="sign"><Icon name="thread" size={16} /></span><span class="name">{t.threads}</span>
      {#if chat.threads.unread}<span class="count for-me">{count(chat.threads.unread)}<span class="unseen">{t.unread}</span></span>{/if}
    </button>
  {/if}
  <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
  <nav aria-label={t.rooms} onpointermove={() => (isPointed = true)} onpointerleave={() => (isPointed = false)} ontouchstart={hold} onkeyup={hold}>
    {#each sections as section (section.name)}
      <div class="section">
        <h2 class="grow">{section.name}</h2>
        {#if section.add}{@const { label, what } = section.add}<button class="icon-button small" type="button" aria-label={label} title={label} onclick={() => onopen(what)}><Icon name="plus" size={16} /></button>{/if}
      </div>
      <ul>
        {#each section.rooms as room, at (room.id)}
          {@const unread = chat.unreadOf(room)}
          {@const highlights = chat.highlightsOf(room)}
          {@const muted = notifications.isMuted(room.id)}
          {@const title = chat.title(room)}
          <li class:over={over === room.id && dragged !== room.id} draggable={!!section.own} ondragstart={() => (dragged = room.id)} ondragend={() => (dragged = over = null)}
            ondragover={(event) => { if (section.own && dragged) { event.preventDefault(); over = room.id; } }} ondrop={(event) => { event.preventDefault(); drop(room.id); }}>
            <a href={roomHref(room.id)} class="room" class:unread={(unread > 0 && !muted) || !room.role} aria-current={room.id === current ? "page" : undefined} draggable="false"
              onkeydown={(event) => onkeydown(event, section, at)}>
              <RoomSign {room} />
              <span class="name cut" dir="auto">{title}{#if room.peer}{@const doing = chat.statusText(room.peer.id)}{#if doing}<span class="doing">{` · ${doing.text}`}</span>{/if}{/if}</span>
              <span class="last cut" dir="auto">{lastLine(room)}</span>
              {#if room.id !== current && (drafts.has(room.id) || attachments.of(room.id).length)}<span class="draft" title={t.hasDraft}><Icon name="edit" size={13} /><span class="unseen">{t.hasDraft}</span></span>{/if}
              {@render chat.encryption?.listMark(room)}
              {#if muted}<span title={t.isMuted}><Icon name="muted" size={13} /><span class="unseen">{t.isMuted}</span></span>{/if}
              {#if highlights > 0 && !isConversation(room)}<span class="count for-me">@{count(highlights)}<span class="unseen">{t.mentions}</span></span>{/if}
              {#if unread > 0}<span class="count" class:for-me={isConversation(room) && !muted}>{count(unread)}<span class="unseen">{t.unread}</span></span>{/if}
            </a>
          </li>
        {/each}
      </ul>
    {/each}
    {#if chat.rooms.length === 0}<p class="empty soft">{t.noRooms} <button type="button" class="link" onclick={() => onopen("browse")}>{t.findOne}</button></p>{/if}
  </nav>
  <footer>
    <button class="me" type="button" onclick={() => onopen("profile")}>
      <Avatar name={chat.me?.display_name ?? ""} colour={chat.me?.colour ?? ""} avatar={chat.me?.avatar} size="small" status={chat.link.state === "ready" ? chat.status : "offline"} />
      <span class="grow cut"><bdi>{chat.me?.display_name}</bdi>{#if doing}<span class="doing">{` · ${isolated(doing.text)}`}</span>{/if}<span class="unseen">{t.profileAndSettings}</span></span>
    </button>
    {#if chat.permissions.administration}<a class="icon-button" href={adminHref()} aria-label={t.administration} title={t.administration}><Icon name="admin" /></a>{/if}
  </footer>
</div>

<style>
  .sidebar { --under: var(--side); display: flex; flex-direction: column; min-height: 0; border-inline-end: 1px solid var(--line); background: var(--side); }
  header { display: flex; align-items: center; height: var(--head); flex: none; padding: 0 var(--s2); }
  .server { display: flex; align-items: center; gap: var(--s2); flex: 1; min-width: 0; padding-inline-start: 6px; font-weight: 650; }
  footer { display: flex; align-items: center; gap: var(--s1); flex: none; padding: var(--s2) var(--s2) max(var(--s2), env(safe-area-inset-bottom)); border-top: 1px solid var(--line); }
  .me { display: flex; align-items: center; gap: var(--s2); flex: 1; min-width: 0; height: var(--tap); padding: 0 var(--s2); border: 0; border-radius: var(--radius); background: none; font-weight: 600; text-align: start; }
  .me:hover { background: var(--press); }
  .find { display: flex; align-items: center; gap: var(--s2); flex: none; height: 32px; margin: 0 var(--s3) var(--s2); padding: 0 var(--s2); border: 1px solid var(--line); border-radius: var(--radius); background: var(--raised); color: var(--soft); font-size: var(--text-m); text-align: start; }
  .find:hover { border-color: var(--line-strong); }
  .find kbd { border: 0; background: none; font-size: 0.6875rem; }
  @media (max-width: 720px) { .find kbd { display: none; } }
  nav { position: relative; flex: 1; overflow-y: auto; padding: 0 var(--s2) var(--s4); overscroll-behavior: contain; }
  .section { display: flex; align-items: center; height: 30px; margin-top: var(--s2); padding-inline-start: var(--s2); color: var(--soft); }
  .section h2 { font-size: var(--text-s); font-weight: 600; }
  li.over { box-shadow: 0 -2px 0 var(--accent); }
  .room { display: flex; align-items: center; gap: var(--s2); height: var(--row); padding: 0 var(--s2); border-radius: var(--radius); color: var(--soft); font-size: 0.875rem; text-decoration: none; }
  .room:hover { background: var(--press); }
  .room[aria-current="page"] { background: var(--accent-wash); color: var(--ink); }
  .threads .count { margin-inline-start: auto; }
  .threads { flex: none; margin: 0 var(--s2); border: 0; background: none; text-align: start; }
  .sign { display: grid; place-items: center; width: 22px; flex: none; }
  .name { flex: 0 1 auto; min-width: 45%; }
  .last { flex: 1 1 0; min-width: 0; font-size: var(--text-s); }
  .unread .name { color: var(--ink); font-weight: 650; }
  .doing { color: var(--soft); font-size: var(--text-s); font-weight: 450; }
  .draft { color: var(--soft); }
  .count { min-width: 20px; font-size: 0.6875rem; font-weight: 650; line-height: 20px; text-align: center; }
  .for-me { padding: 0 6px; border-radius: 10px; background: var(--accent); color: var(--accent-ink); }
  .offer { display: flex; flex-wrap: wrap; gap: var(--s2); margin: 0 var(--s3) var(--s2); padding: var(--s2) var(--s3); border-radius: var(--radius); background: var(--accent-wash); font-size: var(--text-m); }
  .storage { margin: 0 var(--s2); }
  .empty { padding: var(--s4) var(--s2); font-size: var(--text-m); }
</style>
