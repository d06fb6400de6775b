<script lang="ts" module>
  import { chat } from "../lib/chat.svelte.js";
  import { ThreadMarks } from "./threadmarks.js";

  const threadMarks = new ThreadMarks(chat.rookery);
</script>

<script lang="ts">
  import { isImported, isMessage, type Entry, type ListedRoom } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import Viewer from "../files/Viewer.svelte";
  import { dropZone } from "../lib/files/drop.js";
  import { whileOnScreen } from "../lib/timeline/onscreen.js";
  import { isInbox } from "../lib/page/host.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import { typingIn } from "../lib/people/typing.js";
  import { viewer } from "../lib/files/viewer.svelte.js";
  import { mayPost } from "../lib/rooms/permissions.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import DropNote from "../parts/DropNote.svelte";
  import Composer from "../room/Composer.svelte";
  import MessageList from "../room/MessageList.svelte";
  import { words } from "../texts/embed.js";
  import BlockedNote from "./BlockedNote.svelte";
  import type { Owner } from "./contract.js";
  import { messageDetail, roomDetail } from "./details.js";
  import { emitChanges } from "./events.svelte.js";
  import { mutes } from "./mutes.svelte.js";
  import { session } from "./session.svelte.js";

  /** Another room needs another component. */
  let { room, owner, isHidden }: { room: ListedRoom; owner: Owner; isHidden: boolean } = $props();
  const opened = untrack(() => room);
  const { id } = opened;
  let messages = $state<MessageList>();
  let composer = $state<Composer>();
  let isDropping = $state(false);
  /** The lower edge, where new messages appear. */
  let isOnScreen = $state(false);

  const timeline = $derived(chat.timelines.get(id) ?? chat.rookery.timeline(id));
  const pending = $derived(chat.pending.get(id) ?? chat.rookery.pending(id));
  const target = $derived(router.current.page === "room" ? router.current.seq : undefined);
  router.go("#/");

  onMount(() => {
    let newest = room.head;
    let isMounted = true;
    const { blocked } = chat.rookery.people;
    const report = (entries: readonly Entry[]) => {
      for (const entry of entries) {
        if (entry.seq <= newest || entry.masked || isImported(entry)) continue;
        newest = entry.seq;
        if (blocked.has(entry.from)) continue;
        if (isMessage(entry)) owner.emit("rookery-message", { ...messageDetail(opened, entry), muted: mutes.has(id) });
        else if (entry.kind === "edit") owner.emit("rookery-edit", messageDetail(opened, { ...entry, seq: entry.target! }));
      }
    };
    const stop = chat.rookery.timelines.on("entries", (heard) => {
      if (heard.room === id) blocked.whenCurrent(() => isMounted && report(heard.entries));
    });
    chat.rookery.open(id);
    return () => {
      isMounted = false;
      stop();
      viewer.close();
      chat.rookery.closeRoom(id);
    };
  });

  untrack(() => {
    emitChanges(owner, "rookery-room", () => roomDetail(room));
    if (!isInbox) emitChanges(owner, "rookery-unread", () => ({ room: opened.external_id!, count: chat.unreadOf(room) }));
  });

  const seen = whileOnScreen(() => {
    isOnScreen = true;
    return () => (isOnScreen = false);
  });
</script>

<div
  class="room"
  {@attach dropZone(
    (files) => composer?.attach(files),
    (isOver) => (isDropping = isOver),
  )}
>
  {#if isDropping && mayPost(room)}<DropNote />{/if}
  <MessageList
    bind:this={messages}
    {room}
    {timeline}
    {pending}
    {target}
    isCovered={isHidden || !isOnScreen}
    onbegin={(intent) => composer?.begin(intent)}
    onwrite={() => composer?.focus()}
    onseen={(entries, upto) => threadMarks.seen(id, entries, upto)}
  />
  <p class="typing soft tiny cut" aria-live="polite" {@attach seen}>{typingIn(id)}</p>
  {#if session.problem && session.problem.code !== "unreachable" && !chat.looksConnected}<p class="note danger" role="alert">
      {words.problems[session.problem.code]}
    </p>{/if}
  <ConnectionNote />
  <BlockedNote room={id} {timeline} />
  {#if room.archived}<p class="note closed" role="status">{words.conversationClosed}</p>
  {:else}<Composer bind:this={composer} {room} oneditlast={() => messages?.editLast() ?? false} />{/if}
  <div class="notice" role="status">
    {#if chat.notice}<p>{chat.notice}</p>{/if}
  </div>
</div>
{#if viewer.current}<Viewer item={viewer.current} />{/if}

<style>
  .room {
    --gutter: var(--author);
    position: relative;
    display: flex;
    flex: 1;
    flex-direction: column;
    min-height: 0;
    padding-bottom: var(--s3);
  }
  .room > * {
    flex: none;
  }
  .typing {
    height: 1.375rem;
    padding: 0 var(--s4);
    line-height: 1.375rem;
  }
  .note {
    margin: 0 var(--s3);
  }
  .danger {
    margin-bottom: var(--s2);
  }
  .closed {
    padding: var(--s3);
    background: var(--side);
    color: var(--soft);
    text-align: center;
  }
  .notice {
    position: absolute;
    z-index: 3;
    inset: var(--s3) var(--s4) auto;
    display: grid;
    justify-items: center;
    pointer-events: none;
  }
  .notice p {
    padding: var(--s2) var(--s4);
    border-radius: var(--radius-l);
    background: var(--ink);
    color: var(--page);
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
</style>
