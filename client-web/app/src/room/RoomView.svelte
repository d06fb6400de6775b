<script lang="ts">
  import { Refusal, type Id, type MyRoom, type Seq } from "@rookery/sdk";
  import { tick, untrack } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import FilesDialog from "../dialogs/FilesDialog.svelte";
  import GroupDialog from "../dialogs/GroupDialog.svelte";
  import InviteDialog from "../dialogs/InviteDialog.svelte";
  import PinsDialog from "../dialogs/PinsDialog.svelte";
  import RoomDialog from "../dialogs/RoomDialog.svelte";
  import ScheduledNote from "../later/ScheduledNote.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { absenceOf } from "../lib/people/profiles.js";
  import { invitedIn, isConversation, isNotices, isReadable, isReadOnly } from "../lib/rooms/conversations.js";
  import { focusField } from "../lib/composer/fields.js";
  import { isolated } from "../lib/markup/direction.js";
  import { dropZone } from "../lib/files/drop.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { fieldsOf, reason } from "../lib/errors/reasons.js";
  import { roomHref, router, threadHref } from "../lib/navigation/route.svelte.js";
  import { typingIn } from "../lib/people/typing.js";
  import { mayPost } from "../lib/rooms/permissions.js";
  import { unjoinedNames } from "../lib/rooms/unjoined.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import DropNote from "../parts/DropNote.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import WelcomeSlot from "../parts/WelcomeSlot.svelte";
  import { views } from "../views/views.svelte.js";
  import { DetailsPanel } from "../staff/panel.svelte.js";
  import Composer from "./Composer.svelte";
  import Members from "./Members.svelte";
  import MessageList from "./MessageList.svelte";
  import ReadOnlyNote from "./ReadOnlyNote.svelte";
  import RoomHeader from "./RoomHeader.svelte";
  import RoomPreview from "./RoomPreview.svelte";
  import ThreadPanel from "./ThreadPanel.svelte";

  /** Another room needs another component. `thread` and `target` are from the route. */
  let { room, thread, target }: { room: Id; thread: Seq | null; target: Seq | undefined } = $props();
  const id = untrack(() => room);
  const listed = $derived(chat.room(id));
  let visited = $state.raw<MyRoom | null>(null);
  let failure = $state.raw<unknown>(null);
  let panel = $state(false);
  let dialog = $state<"invite" | "room" | "pins" | "files" | null>(null);
  let busy = $state(false);
  let dropping = $state(false);
  let messages = $state<MessageList>();
  let composer = $state<Composer>();

  const timeline = $derived(chat.timelines.get(id) ?? chat.rookery.timeline(id));
  const pending = $derived(chat.pending.get(id) ?? chat.rookery.pending(id));
  const conversation = $derived(!!listed && isConversation(listed));
  const isMember = $derived(!!listed?.role);
  const readOnly = $derived(isReadOnly(listed));

  const banned = $derived(failure instanceof Refusal && failure.code === "banned");
  /** The administrator's words. */
  const banReason = $derived(fieldsOf(failure).find(({ field }) => field === "reason")?.message);

  /** The reason of a ban is stored right after it. */
  const REASON_AFTER_MS = 1_000;
  let wasMember = false;

  $effect(() => {
    if (!chat.started) return;
    // A removed member is on the way to another page, and needs no preview of the room.
    if (!isMember) return untrack(() => void (wasMember || visit()));
    wasMember = true;
    chat.pins.load(id).catch(() => {});
    chat.rookery.open(id);
    return () => chat.rookery.closeRoom(id);
  });

  $effect(() =>
    chat.rookery.on("closed", async ({ room, code }) => {
      if (room !== id || code !== "banned") return;
      await visit();
      if (!banReason) setTimeout(visit, REASON_AFTER_MS);
    }),
  );

  /** Loads the preview of a room that the user is not a member of. */
  async function visit() {
    try {
      visited = await chat.rookery.rest.room(id);
      unjoinedNames.set(id, visited.name);
      if (visited.role || visited.state === "invited") chat.rookery.learnRoom(visited);
      else dropInvitation();
    } catch (error) {
      failure = error;
      if (error instanceof Refusal && ["not_a_member", "banned", "not_found"].includes(error.code)) dropInvitation();
    }
  }

  /** The server does not announce that an invitation was withdrawn, or declined on another device. */
  function dropInvitation() {
    if (chat.rookery.room(id)?.role === null) chat.rookery.forgetRoom(id);
  }

  async function join() {
    busy = true;
    await chat.rookery.rest.join(id).then((room) => chat.rookery.learnRoom(room), chat.tellError);
    busy = false;
  }

  const hasThreads = $derived(chat.threads.followed !== null && listed?.durability === "durable");
  $effect(() => {
    const root = hasThreads ? thread : null;
    if (root !== null) untrack(() => chat.threads.need(id, root));
  });
  const isLocked = $derived(!!listed && !!chat.encryption?.hidesMessages(listed));
  const narrow = new MediaQuery("max-width: 45em");
  /** On a phone and beside a view, a thread takes the place of its room. */
  const isCovered = $derived(thread !== null && !isLocked && (narrow.current || !!views.current));

  /** The entry of the history before this one is the room without a thread. */
  let isAboveRoom = false;
  let isClosing = false;
  let threadBefore = untrack(() => thread);
  $effect.pre(() => {
    void router.current;
    // An entry that has a state was reached with Back or Forward.
    isAboveRoom = threadBefore === null && thread !== null && target === undefined && history.state === null;
    if (thread === null && threadBefore !== null && isClosing) void tick().then(focusField);
    [threadBefore, isClosing] = [thread, false];
  });

  function closeThread() {
    isClosing = true;
    // The user came for the thread, and the room's messages stay unread.
    if (`${views.opened?.href}/`.startsWith(`${threadHref(id, thread!)}/`)) router.go(views.backHref);
    // On a phone, Back would otherwise open the thread again.
    else if (isCovered && isAboveRoom) router.back();
    else router.go(roomHref(id));
  }

  /** Escape leaves what is open, unless something inside has used the key, for example to cancel a reply. */
  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "Escape" || event.shiftKey || event.defaultPrevented || document.querySelector("dialog[open], [popover]")) return;
    if (event.target !== document.body && !(event.target as Element).closest("main, .sidebar")) return;
    if (thread !== null) closeThread();
    else if (panel) {
      panel = false;
      focusField();
    } else if (showsDetails && details.covers.current) closeDetails();
    else if (views.current) views.open(views.current);
    else return;
    event.preventDefault();
  }

  const details = new DetailsPanel();
  const showsDetails = $derived(isMember && !!listed?.external_id && details.isOpen && !panel && thread === null);

  function open(what: typeof dialog | "members" | "details") {
    if (what === "members") panel = !panel;
    else if (what !== "details") dialog = what;
    else {
      details.isOpen = !showsDetails;
      panel = false;
      if (thread !== null) router.go(roomHref(id));
    }
  }

  function closeDetails() {
    details.isOpen = false;
    focusField();
  }

  /** The title of a group names them, but they read only what is written after they have joined. */
  const invited = $derived(listed?.people ? invitedIn(timeline.entries).map((user) => isolated(chat.name(user))) : []);
  /** Nobody reads what is written to a disabled account. */
  const absence = $derived(listed && absenceOf(chat.peerOf(listed)));
</script>

<svelte:window {onkeydown} />

<main
  class="room"
  class:wide={showsDetails || (panel && !conversation && !isCovered)}
  class:reading={isMember && thread !== null && !isLocked && !isCovered}
>
  {#if listed && isMember}
    <section
      class="talk"
      aria-label={chat.title(listed)}
      data-pane
      inert={isCovered}
      {@attach dropZone(
        (files) => composer?.attach(files),
        (isOver) => (dropping = isOver),
      )}
    >
      {#if dropping && mayPost(listed)}<DropNote />{/if}
      <RoomHeader room={listed} showsMembers={panel} {showsDetails} onopen={open} />
      <div class="phone-note"><ConnectionNote /></div>
      {#if listed.durability === "ephemeral"}<p class="note ephemeral">{t.notStored}</p>{/if}
      {#if !conversation && thread === null}<WelcomeSlot />{/if}
      {@render chat.encryption?.roomNotices(listed)}
      {#if !isLocked}
        <!-- After a copy of the last visit, the list opens anew: there may be unread messages. -->
        {#key chat.started}
          <MessageList
            bind:this={messages}
            room={listed}
            {timeline}
            {pending}
            target={thread === null ? target : undefined}
            threads={hasThreads}
            {isCovered}
            onbegin={(intent) => composer?.begin(intent)}
            onwrite={() => composer?.focus()}
            oninvite={() => (dialog = "invite")}
            onsettings={() => (dialog = "room")}
          />
        {/key}
      {/if}
      <ScheduledNote room={id} />
      {#if !isNotices(listed) && !chat.encryption?.isLocked(listed)}
        {#if invited.length && !readOnly}<p class="note absent">{t.notJoinedYet(invited)}</p>{/if}
        {#if absence && !readOnly}<p class="note absent">{(absence === "disabled" ? t.cantRead : t.readsLater)(chat.title(listed))}</p>{/if}
        <Composer bind:this={composer} room={listed} disabled={absence === "disabled"} oneditlast={() => messages?.editLast() ?? false} />
      {:else if readOnly}<ReadOnlyNote room={listed} />{/if}
      <p class="typing soft cut" aria-live="polite">{typingIn(id)}</p>
    </section>
    {#if thread !== null && !isLocked}{#key thread}<ThreadPanel
          room={listed}
          root={thread}
          {target}
          {timeline}
          {pending}
          coversRoom={isCovered}
          onclose={closeThread}
        />{/key}
    {:else if showsDetails}
      {#await import("../staff/Details.svelte") then { default: Details }}<Details
          room={listed}
          onclose={closeDetails}
          onmembers={() => (panel = true)}
        />
      {:catch}<div><p class="note danger" role="alert">{t.reasons["unreachable"]}</p></div>{/await}
    {:else if panel && !conversation}<Members room={listed} onclose={() => (panel = false)} oninvite={() => (dialog = "invite")} />{/if}
    {#if dialog === "invite"}<InviteDialog room={listed} onclose={() => (dialog = null)} />{/if}
    {#if dialog === "files"}<FilesDialog room={listed} onclose={() => (dialog = null)} />{/if}
    {#if dialog === "pins"}<PinsDialog room={listed} onclose={() => (dialog = null)} />{/if}
    {#if dialog === "room"}{@const Details = listed.people ? GroupDialog : RoomDialog}<Details
        room={listed}
        onclose={() => (dialog = null)}
      />{/if}
  {:else if visited && !banned && visited.state !== "invited" && visited.state !== "banned" && isReadable(visited)}
    <RoomPreview room={visited} {target} {busy} onjoin={join} onreload={visit} />
  {:else if visited}
    <div class="visit">
      <RoomSign room={visited} size="large" />
      <h1 dir="auto">{visited.name ? chat.title(visited) : t.aRoom}</h1>
      {#if visited.topic}<p class="soft" dir="auto">{visited.topic}</p>{/if}
      {#if visited.archived}<p class="soft">{t.archivedNote}</p>{/if}
      {#if visited.state === "invited"}<p>
          {visited.invited_by ? t.invitedBy(isolated(chat.person(visited.invited_by).display_name)) : t.invitedHere}
        </p>{/if}
      {#if visited.member_count}<p class="soft tiny">{t.members(visited.member_count)}</p>{/if}
      <div class="line">
        {#if visited.state === "invited"}<button class="button" type="button" onclick={() => chat.leave(id).catch(chat.tellError)}>
            {t.decline}
          </button>
        {:else}<a class="button" href="#/">{t.back}</a>{/if}
        <button class="button primary" type="button" disabled={busy} onclick={join}>{t.join}</button>
      </div>
    </div>
  {:else if failure}
    <div class="visit">
      <h1>{banned ? t.bannedHere : t.cantOpen}</h1>
      {#if banReason}<p class="note danger">{t.reason}: <bdi>{banReason}</bdi></p>
      {:else if !banned}<p class="soft">
          {failure instanceof Refusal && failure.code === "not_found" ? t.cantOpenWhy : reason(failure)}
        </p>{/if}
      <button class="button" type="button" onclick={() => router.go("#/")}>{t.backToRooms}</button>
    </div>
  {/if}
</main>

<style>
  .room {
    --gutter: calc(var(--author) + var(--s4));
    position: relative;
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    min-width: 0;
    min-height: 0;
    height: 100dvh;
  }
  .room.wide {
    grid-template-columns: minmax(0, 1fr) min(18rem, 30vw);
  }
  .room.reading {
    grid-template-columns: minmax(0, 1fr) minmax(20rem, 32%);
  }
  .talk {
    position: relative;
    display: flex;
    flex-direction: column;
    min-height: 0;
    min-width: 0;
  }
  .phone-note {
    display: none;
  }
  .typing {
    height: 1.5rem;
    padding: 0 var(--s4);
    font-size: var(--text-s);
    line-height: 1.5rem;
  }
  .absent {
    width: fit-content;
    margin: var(--s2) auto 0;
  }
  .ephemeral {
    margin: var(--s2) var(--s4) 0;
  }
  .visit {
    display: grid;
    place-content: center;
    justify-items: center;
    gap: var(--s3);
    padding: var(--s4);
    text-align: center;
  }
  .visit h1 {
    overflow-wrap: anywhere;
  }
  @media (max-width: 62.5em) {
    .room.wide,
    .room.reading {
      grid-template-columns: minmax(0, 1fr);
    }
  }
  @media (max-width: 45em) {
    .phone-note {
      display: block;
    }
    .typing {
      height: max(1.25rem, env(safe-area-inset-bottom));
      padding: 0 var(--s4);
      line-height: 1.25rem;
    }
  }
</style>
