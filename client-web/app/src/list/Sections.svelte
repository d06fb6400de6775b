<script lang="ts">
  import type { Id, ListedRoom } from "@rookery/sdk";
  import { tick } from "svelte";
  import ConfirmDialog from "../dialogs/ConfirmDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { followClosed, isClosed } from "../lib/rooms/closed.svelte.js";
  import { lacksUnread, loadUnread } from "../lib/rooms/older.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import { layout } from "../lib/rooms/layout.svelte.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { arrange, byName, nextRoom, type Section } from "../lib/rooms/sections.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import { hasUnreadMessages, isUnread, mutedMentions } from "../lib/rooms/unread.js";
  import { words } from "../texts/list.js";
  import { views } from "../views/views.svelte.js";
  import MoreRooms from "./MoreRooms.svelte";
  import OffScreen from "./OffScreen.svelte";
  import OlderUnread from "./OlderUnread.svelte";
  import RoomMenu from "./RoomMenu.svelte";
  import RoomRow from "./RoomRow.svelte";
  import SectionDialog from "./SectionDialog.svelte";
  import SectionHeading from "./SectionHeading.svelte";

  let { current, onopen }: { current: Id | null; onopen: (what: "browse" | "new" | "direct") => void } = $props();

  /** After a key or a touch, the list stands still this long. */
  const HOLD_MS = 3_000;
  /** Without a scroll event for this long, scrolling has stopped. */
  const SCROLL_END_MS = 200;
  /** The filter loads older unread rooms until it shows this many. A button loads more. */
  const FIRST_UNREAD = 50;
  /** A long touch opens the menu, and must not begin to drag. */
  const canDrag = matchMedia("(pointer: fine)").matches;
  let nav = $state<HTMLElement>();
  let menu = $state.raw<{ room: Id; anchor: HTMLElement } | null>(null);
  const menuRoom = $derived(menu && chat.room(menu.room));
  let asking = $state.raw<{ what: "leave" | "section"; room: ListedRoom } | null>(null);
  let dragged = $state<Id | null>(null);
  /** The favourite or the section under the dragged room. */
  let over = $state<string | null>(null);

  /** Meanwhile no row is highlighted: another one under the pointer in each frame would make the browser paint the list again. */
  let scrolling = $state<ReturnType<typeof setTimeout>>();
  let isPointed = $state(false);
  let held = $state<ReturnType<typeof setTimeout>>();
  /** While the user chooses a room, new messages move no room, and rooms that were read don't leave the filtered list. */
  const isChoosing = $derived(isPointed || !!held || !!menuRoom);
  const order = new FixedOrder<ListedRoom>(({ id }) => id);
  const keptByFilter = new Set<Id>();

  const stillListed = new Set<Id>();
  /** Staff close many conversations. These are under "Archived rooms", unless the user has singled them out. */
  const isDone = (room: ListedRoom): boolean =>
    !!room.external_id &&
    !!room.archived &&
    room.id !== current &&
    !isUnread(room) &&
    !settings.isFavourite(room.id) &&
    !layout.sectionOf.has(room.id);
  const listed = $derived.by(() => {
    if (!isChoosing) stillListed.clear();
    for (const room of chat.rooms) if (!isDone(room)) stillListed.add(room.id);
    return chat.rooms.filter((room) => stillListed.has(room.id) && !isClosed(room));
  });
  followClosed();

  const sections = $derived.by(() => {
    if (!isChoosing) order.reset();
    return arrange(layout.isByActivity ? order.of(listed) : byName(listed, (room) => chat.title(room), language.locale), layout);
  });
  /** The open room is always shown, and folding hides nothing that is for the user. The filter shows all unread rooms. */
  const shown = $derived.by(() => {
    if (!isChoosing || !layout.isUnreadOnly) keptByFilter.clear();
    if (layout.isUnreadOnly) for (const room of chat.rooms) if (room.id === current || isUnread(room)) keptByFilter.add(room.id);
    const fits = (room: ListedRoom, section: string): boolean =>
      room.id === current ||
      (layout.isUnreadOnly
        ? keptByFilter.has(room.id)
        : !layout.isFolded(section) || chat.highlightsOf(room) + mutedMentions(room) + chat.unreadThreadsIn(room) > 0);
    return sections.map((section) => ({ section, rooms: section.rooms.filter((room) => fits(room, section.id)) }));
  });

  $effect(() => {
    if (current) nav?.querySelector('[aria-current="page"]')?.scrollIntoView({ block: "nearest" });
  });

  $effect(() => {
    // After a failure, the button is still there.
    if (layout.isUnreadOnly && lacksUnread()) loadUnread(() => chat.rooms.filter(isUnread).length >= FIRST_UNREAD).catch(() => {});
  });

  function hold() {
    clearTimeout(held);
    held = setTimeout(() => (held = undefined), HOLD_MS);
  }

  function onscroll() {
    clearTimeout(scrolling);
    scrolling = setTimeout(() => (scrolling = undefined), SCROLL_END_MS);
  }

  /** Opens the next or previous room among those that are shown. */
  export function step(by: 1 | -1) {
    hold();
    const rooms = shown.flatMap(({ rooms }) => rooms);
    const at = rooms.findIndex((room) => room.id === current);
    const next = rooms[at < 0 ? 0 : at + by];
    if (next) router.go(roomHref(next.id));
  }

  /** Opens the next or previous unread room, also in a folded section. */
  export async function stepToUnread(by: 1 | -1) {
    hold();
    const find = () =>
      nextRoom(
        sections.flatMap(({ rooms }) => rooms),
        current,
        by,
        hasUnreadMessages,
      );
    if (lacksUnread()) await loadUnread(() => !!find());
    const next = find();
    if (next) router.go(roomHref(next.id));
    else if (chat.unreadThreads.length) views.open("threads");
    else chat.tell(words.allRead);
  }

  /** Arrows move the focus. With Alt and Shift, they move a favourite. */
  function onkeydown(event: KeyboardEvent, section: string, rooms: ListedRoom[], at: number) {
    const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (by && !event.altKey) {
      const links = [...nav!.querySelectorAll("a")];
      links[links.indexOf(event.currentTarget as HTMLAnchorElement) + by]?.focus();
    } else if (by && event.shiftKey && section === "favourites") {
      // Moving down, the neighbour goes up.
      const [room, to] = by < 0 ? [rooms[at], rooms[at - 1]] : [rooms[at + 1], rooms[at]];
      if (room && to) settings.moveFavourite(room.id, to.id);
    } else return;
    event.preventDefault();
  }

  function ondragover(event: DragEvent, { id }: Section<ListedRoom>, room?: Id) {
    if (!dragged || id === "invitations") return;
    event.preventDefault();
    event.stopPropagation();
    over = (id === "favourites" && room) || id;
  }

  function ondrop(event: DragEvent, { id, name }: Section<ListedRoom>) {
    if (!dragged) return;
    event.preventDefault();
    if (id !== "favourites") layout.assign(dragged, name === undefined ? null : id);
    else if (!settings.isFavourite(dragged)) settings.toggleFavourite(dragged);
    if (id === "favourites" && over) settings.moveFavourite(dragged, over);
    dragged = over = null;
  }

  /** A room that has moved to another section has a new link, which gets the focus. */
  async function closeMenu() {
    const href = roomHref(menu!.room);
    menu = null;
    await tick();
    if (document.activeElement === document.body) nav?.querySelector<HTMLElement>(`a[href="${href}"]`)?.focus();
  }

  /** Moves the focus to the first of these rooms. If folded sections hide all of them, turns on the filter, which shows them. */
  async function reveal(rooms: Id[]) {
    const first = () => shown.flatMap((one) => one.rooms).find(({ id }) => rooms.includes(id));
    if (rooms.length && !first() && !layout.isUnreadOnly) layout.toggleFilter();
    await tick();
    const room = first();
    if (room) nav?.querySelector<HTMLElement>(`a[href="${roomHref(room.id)}"]`)?.focus();
  }

  function leave({ id }: ListedRoom) {
    asking = null;
    chat.leave(id).then(() => layout.assign(id, null), chat.tellError);
  }
</script>

<div class="frame">
  <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
  <nav
    bind:this={nav}
    aria-label={t.rooms}
    class:scrolling
    {onscroll}
    onpointermove={() => (isPointed = true)}
    onpointerleave={() => (isPointed = false)}
    ontouchstart={hold}
    onkeyup={hold}
  >
    {#each shown as { section, rooms } (section.id)}
      <!-- A room's menu moves it without dragging. -->
      <!-- svelte-ignore a11y_no_static_element_interactions -->
      <div
        class="section"
        class:over={over === section.id}
        ondragover={(event) => ondragover(event, section)}
        ondrop={(event) => ondrop(event, section)}
      >
        <SectionHeading {section} {onopen} />
        <ul>
          {#each rooms as room, at (room.id)}
            <li
              class:over={over === room.id && dragged !== room.id}
              draggable={canDrag && !!room.role}
              ondragstart={() => (dragged = room.id)}
              ondragend={() => (dragged = over = null)}
              ondragover={(event) => ondragover(event, section, room.id)}
            >
              <RoomRow
                {room}
                isCurrent={room.id === current}
                hasMenu={menu?.room === room.id}
                onkeydown={(event) => onkeydown(event, section.id, rooms, at)}
                onmenu={(anchor) => (menu = menu?.anchor === anchor && anchor.matches("button") ? null : { room: room.id, anchor })}
              />
            </li>
          {/each}
        </ul>
        {#if section.name !== undefined && !section.rooms.length && !layout.isFolded(section.id)}<p class="hint soft tiny">
            {words.emptySection}
          </p>{/if}
      </div>
    {/each}
    {#if chat.rooms.length === 0}<p class="empty soft">
        {t.noRooms}
        {#if !chat.isRestricted}<button type="button" class="link" onclick={() => onopen("browse")}>{t.findOne}</button>{/if}
      </p>
    {:else if layout.isUnreadOnly && !chat.rooms.some(isUnread) && !lacksUnread()}
      <p class="empty soft">
        {words.allRead} <button type="button" class="link" onclick={() => layout.toggleFilter()}>{words.showAll}</button>
      </p>
    {/if}
    <MoreRooms isUnreadOnly={layout.isUnreadOnly} />
  </nav>
  {#if nav}<OffScreen list={nav} />{/if}
</div>
<OlderUnread onloaded={reveal} />

{#if menu && menuRoom}
  {@const room = menuRoom}
  {#key menu}
    <RoomMenu
      {room}
      anchor={menu.anchor}
      onclose={closeMenu}
      onleave={() => (asking = { what: "leave", room })}
      onnewsection={() => (asking = { what: "section", room })}
    />
  {/key}
{/if}
{#if asking}
  {@const { what, room } = asking}
  {#if what === "section"}<SectionDialog onclose={() => (asking = null)} onsave={(name) => layout.assign(room.id, layout.create(name))} />
  {:else}
    <ConfirmDialog
      title={words.leaveNamed(isolated(chat.title(room)))}
      text={room.people ? t.askLeaveGroup : t.askLeave}
      act={t.leave}
      onclose={() => (asking = null)}
      onconfirm={() => leave(room)}
    />
  {/if}
{/if}

<style>
  .frame {
    position: relative;
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    flex: 1;
    min-height: 0;
  }
  nav {
    position: relative;
    overflow-y: auto;
    padding: 0 var(--s2) var(--s4);
    background: var(--side);
    will-change: scroll-position;
    overscroll-behavior: contain;
    scroll-padding-block: 3rem;
  }
  .section.over {
    border-radius: var(--radius);
    box-shadow: inset 0 0 0 2px var(--accent);
  }
  li.over {
    box-shadow: 0 -2px 0 var(--accent);
  }
  .hint {
    padding: 0 var(--s2) var(--s1) calc(22px + var(--s4));
  }
  .empty {
    padding: var(--s4) var(--s2);
    font-size: var(--text-m);
  }
</style>
