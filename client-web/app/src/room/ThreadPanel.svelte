<script lang="ts">
  import type { ListedRoom, PendingMessage, Seq, Timeline } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import ScheduledNote from "../later/ScheduledNote.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isReadOnly } from "../lib/rooms/conversations.js";
  import { isolated } from "../lib/markup/direction.js";
  import { dropZone } from "../lib/files/drop.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { Intent } from "../lib/timeline/lines.js";
  import { ThreadSource } from "../lib/threads/threadsource.svelte.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import DropNote from "../parts/DropNote.svelte";
  import Icon from "../parts/Icon.svelte";
  import NewsCount from "../parts/NewsCount.svelte";
  import { words } from "../texts/attention.js";
  import Composer from "./Composer.svelte";
  import MessageList from "./MessageList.svelte";

  /** `root`: the first message of the thread. Another thread needs another component. `target`: the reply that the URL names. */
  let {
    room,
    root,
    target,
    timeline,
    pending,
    coversRoom,
    onclose,
  }: {
    room: ListedRoom;
    root: Seq;
    target: Seq | undefined;
    timeline: Timeline;
    pending: PendingMessage[];
    coversRoom: boolean;
    onclose: () => void;
  } = $props();

  const thread = untrack(() => new ThreadSource(room.id, root, () => timeline));
  let dropping = $state(false);
  let messages: MessageList;
  let composer = $state<Composer>();

  onMount(() => {
    const { threads } = chat.log(room.id);
    threads.add(thread.pages);
    return () => void threads.delete(thread.pages);
  });

  const isLive = $derived(timeline.live);
  $effect(() => {
    const isConnected = isLive;
    untrack(() => void thread.connected(isConnected));
  });

  // Whoever writes in a thread follows it.
  $effect(() => {
    const following = chat.threads.isFollowing(room.id, root);
    if (following !== undefined) thread.following = following;
  });

  function follow() {
    chat.threads.follow(room.id, root, !thread.following);
  }

  /** Everything that is written here answers the first message. */
  const begin = (intent: Intent) => composer?.begin(intent.type === "edit" ? intent : { ...intent, type: "new" });
</script>

<aside
  class:covers={coversRoom}
  aria-label={t.thread}
  data-pane
  {@attach dropZone(
    (files) => composer?.attach(files),
    (isOver) => (dropping = isOver),
  )}
>
  {#if dropping && !isReadOnly(room)}<DropNote />{/if}
  <header>
    <div class="grow">
      <h2 aria-level={coversRoom ? 1 : undefined}>{t.thread}</h2>
      <p class="soft cut">
        {#if coversRoom}<a href={roomHref(room.id, root)} title={words.showInRoom}>
            {words.inRoom(isolated(chat.title(room)))}
          </a>{:else}<bdi>{chat.title(room)}</bdi>{/if}
      </p>
    </div>
    {#if thread.following !== null || !thread.failed}
      <button class="button small" type="button" title={t.followHelp} disabled={thread.following === null} onclick={follow}>
        <span class="cut">{thread.following ? t.unfollow : t.follow}</span>
      </button>
    {/if}
    <button class="icon-button" type="button" aria-label={t.closeThread} title={t.close} onclick={onclose}><Icon name="close" /></button>
    <NewsCount />
  </header>
  <div class="phone-note"><ConnectionNote /></div>
  <MessageList bind:this={messages} {room} {thread} {timeline} {pending} {target} onbegin={begin} onwrite={() => composer?.focus()} />
  <ScheduledNote room={room.id} thread={root} />
  <Composer bind:this={composer} {room} thread={root} oneditlast={() => messages.editLast()} />
</aside>

<style>
  aside {
    position: relative;
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    padding-bottom: max(var(--s3), env(safe-area-inset-bottom));
    border-inline-start: 1px solid var(--line);
    background: var(--page);
  }
  header {
    display: flex;
    align-items: center;
    gap: var(--s1);
    min-height: var(--head);
    flex: none;
    padding: 0 var(--s2) 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  header > div {
    min-width: 4em;
  }
  header .button {
    flex: 0 1 auto;
    min-width: 0;
  }
  header p {
    font-size: var(--text-m);
    line-height: 1.3;
  }
  .phone-note {
    display: none;
  }
  @media (max-width: 62.5em) {
    aside {
      position: fixed;
      inset: 0 0 0 auto;
      z-index: 5;
      width: min(26.25rem, 100vw);
      box-shadow: var(--shadow);
    }
  }
  .covers {
    position: absolute;
    inset: 0;
    z-index: 5;
    width: auto;
    border: 0;
    box-shadow: none;
  }
  @media (max-width: 45em) {
    .phone-note {
      display: block;
    }
  }
</style>
