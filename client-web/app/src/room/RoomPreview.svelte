<script lang="ts">
  import { type MyRoom, type Seq } from "@rookery/sdk";
  import { tick, untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { dayName, t } from "../lib/settings/language.svelte.js";
  import { blockedUsers, erasedUsers } from "../lib/state/people.svelte.js";
  import { clock } from "../lib/time/clock.svelte.js";
  import { Lines, type MessageLine } from "../lib/timeline/lines.js";
  import { RoomLog, type Quotation } from "../lib/timeline/log.svelte.js";
  import type { Shown } from "../lib/timeline/past.js";
  import { ThreadPages } from "../lib/threads/threadpages.js";
  import { viewer } from "../lib/files/viewer.svelte.js";
  import { directoryTexts as words } from "../texts/directory.js";
  import Events from "./Events.svelte";
  import BackLink from "./BackLink.svelte";
  import Message, { type MessageActions } from "./Message.svelte";

  /** A public room that the user has not joined, as it was when it was loaded last. `target`: the message that the URL names. */
  let {
    room,
    target,
    busy,
    onjoin,
    onreload,
  }: { room: MyRoom; target: Seq | undefined; busy: boolean; onjoin: () => void; onreload: () => void } = $props();
  // Not the log of `chat`, which is copied for the next visit.
  const log = untrack(() => new RoomLog(chat.rookery, room.id));
  const shown = $derived(log.shown(chat.rookery.timeline(room.id)));
  const lines = $derived(linesOf(shown));
  /** The thread whose replies are shown below its first message. */
  let thread = $state.raw<ThreadPages | null>(null);
  const replies = $derived(thread?.shown(chat.rookery.timeline(room.id)));
  let box: HTMLElement;

  function linesOf(entries: Shown, thread?: Seq): Lines {
    const lines = new Lines({
      me: chat.me?.id ?? "",
      unread: null,
      direct: false,
      thread,
      blocked: blockedUsers(),
      erased: erasedUsers(),
      zone: clock.zone,
    });
    lines.update(entries);
    return lines;
  }

  /** No frames arrive for this room. */
  async function reload() {
    onreload();
    await Promise.all([log.refresh(), thread?.refresh()]);
  }

  async function open(seq: Seq | undefined) {
    if (log.past) {
      [log.near, thread] = [seq, null];
      await reload();
    }
    await log.open(seq ?? "end");
    const root = seq === undefined ? null : await log.threadWith(seq);
    if (root !== null) await log.open(root);
    await openThread(root, seq);
    await tick();
    box?.querySelector(`[data-seq="${seq}"]`)?.scrollIntoView({ block: "center" });
  }

  async function openThread(root: Seq | null, reply?: Seq) {
    thread = root === null ? null : new ThreadPages(chat.rookery, room.id, root);
    await thread?.open(reply ?? thread.root);
  }

  $effect(() => {
    const seq = target;
    untrack(() => void open(seq));
  });

  // A reload replaces the pages, so a user who has scrolled would lose their place.
  $effect(() => chat.rookery.connection.on("awake", () => void (box.scrollTop ? onreload() : reload())));

  // Other views, such as the search, must not show older forms of these messages.
  $effect(() => {
    const head = Math.max(log.past?.head ?? 0, thread?.past?.head ?? 0);
    untrack(() => chat.messages.reached(room.id, head));
  });

  function quote(seq: Seq | null): Quotation | null {
    const line = seq === null ? undefined : lines.message(seq);
    return line ? { ...line, masked: !!line.masked } : null;
  }

  const askToJoin = () => chat.tell(words.joinFirst);
  const actions: MessageActions = {
    react: askToJoin,
    open: askToJoin,
    edit: askToJoin,
    thread: ({ root, seq }: MessageLine) => void openThread(thread?.root === (root ?? seq) ? null : (root ?? seq)),
    view: (line, file) => viewer.open(room.id, [line], line.seq, file.id),
  };
</script>

<section aria-label={chat.title(room)}>
  <header>
    <BackLink />
    <div class="grow">
      <h1 class="cut" dir="auto">{chat.title(room)}</h1>
      <p class="soft cut" dir="auto">{[room.member_count && t.members(room.member_count), room.topic].filter(Boolean).join(" · ")}</p>
    </div>
  </header>
  <!-- The list scrolls, so the keyboard must reach it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="box" role="log" aria-label={t.messages} aria-live="off" tabindex="0" bind:this={box}>
    <div>
      {#if shown.hasOlder}<button class="button small more" type="button" onclick={() => log.older()}>{words.olderMessages}</button>{/if}
      {#each lines.list as line (line.key)}
        {#if line.type === "message"}
          <Message
            {line}
            room={room.id}
            active={false}
            found={line.seq === target}
            quotation={quote(line.replyTo)}
            threads
            isPreview
            {actions}
          />
          {#if replies && line.seq === thread?.root}
            <div class="replies" role="group" aria-label={t.thread}>
              {#if replies.hasOlder}<button class="button small more" type="button" onclick={() => thread?.older()}>
                  {words.olderMessages}
                </button>{/if}
              {#each linesOf(replies, line.seq)
                .messages()
                .filter(({ seq }) => seq !== line.seq) as reply (reply.key)}<Message
                  line={reply}
                  room={room.id}
                  active={false}
                  isPreview
                  {actions}
                />{/each}
              {#if replies.hasNewer}<button class="button small more" type="button" onclick={() => thread?.newer()}>
                  {words.newerMessages}
                </button>{/if}
              {#if thread.failed}<p class="more soft" role="alert">{t.loadFailed}</p>{/if}
            </div>
          {/if}
        {:else if line.type === "events"}<Events {line} room={room.id} />
        {:else if line.type === "day"}<h2 class="soft">{dayName(line.at)}</h2>{/if}
      {/each}
      {#if shown.hasNewer}<button class="button small more" type="button" onclick={() => log.newer()}>{words.newerMessages}</button>{/if}
      {#if log.failed}<p class="more soft" role="alert">
          {t.loadFailed} <button class="link" type="button" onclick={() => (shown.blank ? open(target) : log.older())}>{t.tryAgain}</button>
        </p>{/if}
    </div>
  </div>
  <div class="offer">
    <p>{room.archived ? t.archivedNote : words.previewing(isolated(chat.title(room)))}</p>
    <button class="button primary" type="button" disabled={busy} onclick={onjoin}>{t.join}</button>
  </div>
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
  }
  header {
    display: flex;
    align-items: center;
    flex: none;
    min-height: var(--head);
    padding: 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  h1 {
    font-size: var(--text-xl);
    letter-spacing: 0;
  }
  header p {
    font-size: var(--text-m);
    line-height: 1.3;
  }
  /* Reversed, so that it opens at its end and keeps its place when older messages are added. */
  .box {
    display: flex;
    flex: 1;
    flex-direction: column-reverse;
    min-height: 0;
    overflow-y: auto;
    outline-offset: -2px;
  }
  h2 {
    padding: var(--s3) var(--s4) var(--s1);
    font-size: var(--text-s);
    text-align: center;
  }
  .more {
    display: block;
    width: fit-content;
    margin: var(--s3) auto;
  }
  .replies {
    margin-inline-start: calc(var(--gutter) + var(--s3));
    border-inline-start: 2px solid var(--line);
  }
  .offer {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: center;
    gap: var(--s2) var(--s4);
    margin: var(--s3) var(--s4) var(--s4);
    padding: var(--s3) var(--s4);
    border-radius: var(--radius-l);
    background: var(--side);
    text-align: center;
    overflow-wrap: anywhere;
  }
  @media (max-width: 45em) {
    header {
      padding-inline-start: var(--s1);
    }
  }
</style>
