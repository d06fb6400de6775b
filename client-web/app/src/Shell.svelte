<script lang="ts" module>
  import { inboxStates } from "./lib/inbox/states.svelte.js";

  // Before the shell is shown, so that its first counts have the states of the last visit.
  inboxStates.begin();

  /** From here, so that the components that both use stay in one file. Browsers repeat a failed import only after a reload. */
  export const loadEncryption = () =>
    import("./encryption/encryption.js").catch((error: unknown) => {
      update.ready = true;
      throw error;
    });
  /** From here for the same reason. */
  export const loadSetup = () => import("./setup/Setup.svelte");
  export const loadSignIn = () => import("./signin/signin.js");
  /** For the outbox, whose client is created by the first page. */
  export { expandGroups } from "./team/expansion.js";
</script>

<script lang="ts">
  import { onMount, tick, untrack } from "svelte";
  import { on } from "svelte/events";
  import BlockDialog from "./blocks/BlockDialog.svelte";
  import { blocked } from "./blocks/blocked.svelte.js";
  import BrowseDialog from "./dialogs/BrowseDialog.svelte";
  import DirectoryDialog from "./dialogs/DirectoryDialog.svelte";
  import KeysDialog from "./dialogs/KeysDialog.svelte";
  import NewMessageDialog from "./dialogs/NewMessageDialog.svelte";
  import NewRoomDialog from "./dialogs/NewRoomDialog.svelte";
  import Palette, { type Command } from "./dialogs/Palette.svelte";
  import SettingsDialog from "./dialogs/SettingsDialog.svelte";
  import { followDrafts } from "./drafts/follow.svelte.js";
  import Inbox from "./inbox/Inbox.svelte";
  import { later } from "./later/later.svelte.js";
  import LaterView from "./later/LaterView.svelte";
  import { attachments } from "./lib/files/attachments.svelte.js";
  import { chat } from "./lib/chat.svelte.js";
  import { needImportantRooms } from "./lib/rooms/older.svelte.js";
  import { recoverFocus } from "./lib/composer/fields.js";
  import { isShortcut } from "./lib/input/keys.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { resumeLastRoom } from "./lib/navigation/lastroom.svelte.js";
  import { notifier } from "./lib/notifications/notifier.svelte.js";
  import { isMac } from "./lib/page/platform.js";
  import { followChosenStatus, followPause } from "./lib/people/dnd.svelte.js";
  import { presence } from "./lib/people/presence.js";
  import { followZone } from "./lib/people/timezone.svelte.js";
  import { previews } from "./lib/files/previews.svelte.js";
  import { adminHref, roomHref, router } from "./lib/navigation/route.svelte.js";
  import { searchPanel } from "./lib/search/search.svelte.js";
  import { settings } from "./lib/settings/settings.svelte.js";
  import { markAllRead } from "./lib/rooms/unread.js";
  import { update } from "./lib/page/update.svelte.js";
  import { viewer } from "./lib/files/viewer.svelte.js";
  import { watchUsers } from "./lib/people/watch.svelte.js";
  import Announcer from "./parts/Announcer.svelte";
  import Icon from "./parts/Icon.svelte";
  import Logo from "./parts/Logo.svelte";
  import ProfileCard from "./parts/ProfileCard.svelte";
  import WelcomeSlot from "./parts/WelcomeSlot.svelte";
  import InvitePage from "./room/InvitePage.svelte";
  import RoomView from "./room/RoomView.svelte";
  import RoomList from "./RoomList.svelte";
  import SearchPanel from "./SearchPanel.svelte";
  import { words as attention } from "./texts/attention.js";
  import { directoryTexts } from "./texts/directory.js";
  import { draftTexts } from "./texts/drafts.js";
  import { words as laterTexts } from "./texts/later.js";
  import { words } from "./texts/list.js";
  import { views } from "./views/views.svelte.js";
  import { receiveNewcomer } from "./welcome/arrival.svelte.js";

  resumeLastRoom();
  receiveNewcomer();
  followChosenStatus();
  followPause();
  followZone();
  views.followRoute();
  followDrafts();
  later.follow();
  onMount(() => {
    void update.begin();
    notifier.begin();
    presence.begin();
    previews.begin(chat.rookery);
    viewer.begin();
    void attachments.begin();
  });

  type DialogName = "find" | "browse" | "new" | "direct" | "people" | "profile" | "keys" | "invite";
  let dialog = $state<DialogName | null>(null);
  const route = $derived(router.current);
  const close = () => (dialog = null);

  let sidebar = $state<RoomList>();

  const loadInvitation = () =>
    import("./welcome/TeamLinkDialog.svelte").catch(() => {
      close();
      chat.tell(t.reasons["unreachable"]!);
    });

  const loadDrafts = () =>
    import("./drafts/DraftsView.svelte").catch(() => {
      views.close();
      chat.tell(t.reasons["unreachable"]!);
    });

  const loadAdmin = () => import("./admin/AdminPage.svelte");
  const isAdministering = $derived(route.page === "admin" && !!chat.permissions.administration);
  /** Where the page for administrators returns to. */
  let lastHref = "#/";
  $effect(() => {
    if (route.page !== "admin") lastHref = route.page === "room" ? roomHref(route.room) : views.backHref;
    else if (!isAdministering && chat.started) void untrack(leaveAdministration);
  });

  /** The user may have become an administrator while the page had no connection. */
  async function leaveAdministration() {
    const me = await chat.rookery.rest.me().catch(() => null);
    if (me?.permissions.administration) return chat.rookery.auth.profileChanged(me);
    if (route.page !== "admin") return;
    chat.tell(t.onlyAdministrators);
    router.replace(lastHref);
  }

  needImportantRooms();
  chat.threads.needMarked();

  /** Users of the open and the recent conversations, who are watched before they are on screen. `RoomSign` watches any others. */
  const WATCHED_AHEAD = 100;
  watchUsers(() => {
    const open = route.page === "room" ? chat.room(route.room) : undefined;
    const inOpen = (open?.peer ? [open.peer] : (open?.people ?? [])).map(({ id }) => id);
    const peers = chat.rooms.flatMap((room) => room.peer?.id ?? []);
    return [...new Set([...inOpen, ...peers, ...chat.rooms.flatMap((room) => room.people?.map(({ id }) => id) ?? [])])].slice(
      0,
      WATCHED_AHEAD,
    );
  });

  const commands = $derived<Command[]>([
    ...(chat.permissions.create_rooms ? [{ name: t.createRoom, icon: "plus", run: () => (dialog = "new") } satisfies Command] : []),
    ...(chat.permissions.invite ? [{ name: t.inviteColleagues, icon: "invite", run: () => (dialog = "invite") } satisfies Command] : []),
    ...(chat.isRestricted
      ? []
      : ([
          { name: t.newMessage, icon: "message", run: () => (dialog = "direct") },
          { name: directoryTexts.directory, icon: "people", run: () => (dialog = "people") },
        ] satisfies Command[])),
    { name: directoryTexts.notes, icon: "edit", run: () => chat.writeTo(chat.me!).catch(chat.tellError) },
    ...(chat.isRestricted ? [] : [{ name: t.browseRooms, icon: "browse", run: () => (dialog = "browse") } satisfies Command]),
    { name: attention.inbox, icon: "inbox", run: () => views.open("inbox") },
    ...(chat.threads.followed ? [{ name: t.threads, icon: "thread", run: () => views.open("threads") } satisfies Command] : []),
    { name: t.searchMessages, icon: "search", run: () => searchPanel.open("") },
    { name: laterTexts.command, icon: "clock", run: () => views.open("later") },
    { name: draftTexts.drafts, icon: "edit", run: () => views.open("drafts") },
    { name: words.markAllRead, icon: "check", run: markAllRead },
    { name: words.keys, icon: "keys", run: () => (dialog = "keys") },
    { name: t.settings, icon: "settings", run: () => (dialog = "profile") },
    ...(chat.permissions.administration
      ? [{ name: t.administration, icon: "admin", run: () => router.go(adminHref()) } satisfies Command]
      : []),
    ...Object.entries(t.themes).map(([theme, name]): Command => ({
      name: `${t.theme}: ${name}`,
      icon: "theme",
      run: () => settings.change({ theme }),
    })),
    { name: t.signOut, icon: "leave", run: () => chat.signOut().catch(chat.tellError) },
  ]);

  const toggle = (name: DialogName) => (dialog = dialog === name ? null : name);

  function toggleInbox() {
    close();
    if (views.current === "inbox" && document.activeElement?.closest(".list-view")) views.close();
    else views.open("inbox");
  }

  function onkeydown(event: KeyboardEvent) {
    const { key, altKey, shiftKey, ctrlKey, metaKey } = event;
    const isFree = !document.querySelector("dialog[open]");
    if (isShortcut(event, "k")) toggle("find");
    else if (isShortcut(event, "j")) toggleInbox();
    // Many layouts have the slash only with Shift.
    else if (isShortcut(event, "/") || (key === "/" && (ctrlKey || metaKey) && !altKey)) toggle("keys");
    else if (isFree && !event.defaultPrevented && altKey && (key === "ArrowDown" || key === "ArrowUp"))
      (views.list ?? sidebar)?.step(key === "ArrowDown" ? 1 : -1, shiftKey);
    else if (isFree && shiftKey && key === "Escape") markAllRead();
    else return;
    event.preventDefault();
  }

  // Only while it is needed: Firefox keeps no page with this listener in its back/forward cache.
  const hasUnsaved = $derived([...chat.pending.values()].some((pending) => pending.some(({ unsaved }) => unsaved)));
  $effect(() => (hasUnsaved ? on(window, "beforeunload", askBeforeLeaving) : undefined));

  function askBeforeLeaving(event: BeforeUnloadEvent) {
    event.preventDefault();
    // For Chromium before version 119.
    event.returnValue = true;
  }

  function undo() {
    chat.undo?.();
    chat.tell("");
    void tick().then(() => recoverFocus());
  }
</script>

<svelte:window {onkeydown} />

{#if route.page === "admin" && isAdministering}
  {#await loadAdmin() then { default: AdminPage }}
    <AdminPage {route} onclose={() => router.go(lastHref)} />
  {:catch}
    <main class="nothing whole">
      <p role="alert">{t.reasons["unreachable"]}</p>
      <button class="button primary" type="button" onclick={() => location.reload()}>{t.tryAgain}</button>
    </main>
  {/await}
{:else}
  <div
    class="shell"
    class:inside={route.page !== "rooms"}
    class:viewing={!!views.current}
    class:listing={route.page === "view"}
    class:searching={searchPanel.text !== null}
  >
    <RoomList bind:this={sidebar} current={route.page === "room" ? route.room : null} onopen={(what) => (dialog = what)} />
    {#if views.current === "inbox"}<Inbox title={attention.inbox} />{/if}
    {#if views.current === "threads"}<Inbox title={t.threads} only="thread" />{/if}
    {#if views.current === "later"}<LaterView />{/if}
    {#if views.current === "drafts"}{#await loadDrafts() then loaded}{#if loaded}<loaded.default />{/if}{/await}{/if}
    {#if route.page === "room"}
      {#key route.room}<RoomView room={route.room} thread={route.thread ?? null} target={route.seq} />{/key}
    {:else if route.page === "invite"}
      {#key route}<InvitePage room={route.room} secret={route.secret} />{/key}
    {:else if route.page === "view"}
      <main class="nothing soft">
        <Icon name="message" size={40} />
        <p>{attention.chooseItem}</p>
        <p class="tiny"><kbd>{isMac ? "⌥" : "Alt"}</kbd> <kbd>↑</kbd> <kbd>↓</kbd> {words.does.openItem}</p>
      </main>
    {:else}
      <main class="nothing">
        <WelcomeSlot />
        <Logo size={56} />
        <h1>{chat.rooms.length ? t.chooseRoom : t.noConversations}</h1>
        <p class="soft">
          {chat.rooms.length
            ? t.conversationsLeft
            : chat.isRestricted
              ? t.beginAsGuest
              : chat.permissions.create_rooms
                ? t.beginHere
                : t.beginWithoutCreating}
        </p>
        {#if !chat.isRestricted}
          <div class="line">
            <button class="button primary" type="button" onclick={() => (dialog = "browse")}>
              <Icon name="browse" size={16} />{t.browseRooms}
            </button>
            {#if chat.permissions.create_rooms}<button class="button" type="button" onclick={() => (dialog = "new")}>
                <Icon name="plus" size={16} />{t.createRoom}
              </button>{/if}
            <button class="button" type="button" onclick={() => (dialog = "direct")}>
              <Icon name="message" size={16} />{t.newMessage}
            </button>
          </div>
        {/if}
        <p class="soft tiny keys">
          <kbd>{isMac ? "⌘" : t.controlKey}</kbd> <kbd>K</kbd>
          {t.keyFind} · <kbd>{isMac ? "⌥" : "Alt"}</kbd> <kbd>↑</kbd> <kbd>↓</kbd>
          {t.keyStep} · <kbd>{isMac ? "⌘" : t.controlKey}</kbd> <kbd>/</kbd>
          {words.keys}
        </p>
      </main>
    {/if}
    {#if searchPanel.text !== null}<SearchPanel />{/if}
  </div>
{/if}

<Announcer />
<div class="notice" role="status" aria-live="polite">
  {#if chat.notice}<p>
      {chat.notice}{#if chat.undo}{" "}<button class="link" type="button" onclick={undo}>{words.undo}</button>{/if}
    </p>{/if}
  {#if update.ready}<p class="offer">
      {t.newVersion} <button class="link" type="button" onclick={() => location.reload()}>{t.reload}</button>
      <button class="link" type="button" onclick={() => (update.ready = false)}>{t.notNow}</button>
    </p>{/if}
</div>

{#if viewer.current}{#await import("./files/Viewer.svelte") then { default: Viewer }}<Viewer item={viewer.current} />{/await}{/if}
{#if chat.card}{#key chat.card}<ProfileCard user={chat.card.user} anchor={chat.card.anchor} onclose={() => (chat.card = null)} />{/key}{/if}
{#if blocked.asked}<BlockDialog user={blocked.asked} onclose={() => (blocked.asked = null)} />{/if}
{#if dialog === "find"}<Palette {commands} onclose={close} />{/if}
{#if dialog === "browse"}<BrowseDialog onclose={close} oncreate={() => (dialog = "new")} />{/if}
{#if dialog === "new"}<NewRoomDialog onclose={close} />{/if}
{#if dialog === "direct"}<NewMessageDialog onclose={close} />{/if}
{#if dialog === "people"}<DirectoryDialog onclose={close} />{/if}
{#if dialog === "profile"}<SettingsDialog onclose={close} />{/if}
{#if dialog === "keys"}<KeysDialog onclose={close} />{/if}
{#if dialog === "invite"}{#await loadInvitation() then loaded}{#if loaded}<loaded.default onclose={close} />{/if}{/await}{/if}

<style>
  .shell {
    --lists: min(17rem, 34vw);
    display: grid;
    grid-template-columns: var(--lists) minmax(0, 1fr);
    height: 100dvh;
  }
  .viewing {
    --lists: min(17rem, 34vw) min(25rem, 30vw);
  }
  .shell.searching {
    grid-template-columns: var(--lists) minmax(0, 1fr) minmax(300px, 26%);
  }
  .nothing {
    display: flex;
    flex-direction: column;
    align-items: center;
    justify-content: center;
    gap: var(--s3);
    padding: var(--s4);
    text-align: center;
  }
  .whole {
    height: 100dvh;
  }
  .nothing .line {
    margin-top: var(--s2);
    flex-wrap: wrap;
    justify-content: center;
  }
  .keys {
    margin-top: var(--s5);
  }
  .notice {
    position: fixed;
    inset: calc(var(--head) + var(--s2)) 0 auto;
    display: grid;
    gap: var(--s2);
    justify-items: center;
    pointer-events: none;
    z-index: 10;
  }
  .notice p {
    max-width: min(480px, calc(100vw - 32px));
    padding: var(--s2) var(--s4);
    border: 1px solid transparent;
    border-radius: var(--radius-l);
    background: var(--ink);
    color: var(--page);
    box-shadow: var(--shadow);
    font-size: var(--text-m);
    overflow-wrap: anywhere;
    animation: appear 160ms ease-out;
  }
  .offer,
  .notice .link {
    pointer-events: auto;
  }
  .notice .link {
    margin-inline-start: var(--s2);
    color: inherit;
    font-weight: 600;
  }
  @keyframes appear {
    from {
      opacity: 0;
      transform: translateY(-8px);
    }
  }
  /* Where the conversation would become too narrow, a view takes the place of the sidebar. */
  @media (max-width: 100em) {
    .viewing.searching {
      --lists: min(25rem, 34vw);
    }
    .viewing.searching :global(.sidebar) {
      display: none;
    }
  }
  @media (max-width: 70em) {
    .viewing {
      --lists: min(25rem, 42vw);
    }
    .viewing :global(.sidebar) {
      display: none;
    }
  }
  @media (max-width: 62.5em) {
    .shell.searching {
      grid-template-columns: var(--lists) minmax(0, 1fr);
    }
  }
  @media (max-width: 45em) {
    .shell,
    .shell.searching {
      grid-template-columns: minmax(0, 1fr);
    }
    .shell:not(.inside) :global(main),
    .listing main {
      display: none;
    }
    /* It keeps its layout, and with that its scroll position. */
    .shell:not(.listing) :global(.list-view) {
      position: fixed;
      inset: 0;
      visibility: hidden;
    }
    .shell.inside :global(.sidebar) {
      display: none;
    }
    .keys {
      display: none;
    }
  }
</style>
