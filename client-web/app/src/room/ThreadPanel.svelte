<script lang="ts">
  import { threadOf, type Entry, type ListedRoom, type PendingMessage, type Seq, type Timeline } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { Attempt } from "../lib/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isReadOnly } from "../lib/conversations.js";
  import { dropZone } from "../lib/drop.js";
  import { t } from "../lib/language.svelte.js";
  import { intentOf, Lines, type Line } from "../lib/lines.js";
  import { focusTapped, messageAt, seqAt } from "../lib/pointing.js";
  import { mergeThread } from "../lib/thread.js";
  import { viewer } from "../lib/viewer.svelte.js";
  import { watchUsers } from "../lib/watch.svelte.js";
  import DropNote from "../parts/DropNote.svelte";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import Composer from "./Composer.svelte";
  import Message, { type MessageActions } from "./Message.svelte";
  import MessageOptions, { type Opened } from "./MessageOptions.svelte";
  import Pending from "./Pending.svelte";
  import ReadOnlyNote from "./ReadOnlyNote.svelte";

  /** `root`: the first message of the thread. */
  let { room, root, timeline, pending, onclose }: { room: ListedRoom; root: Seq; timeline: Timeline; pending: PendingMessage[]; onclose: () => void } = $props();

  /** Replies that are loaded at once; a longer thread has a button for the next ones. */
  const AT_ONCE = 500;
  /** Pixels from the end within which the newest reply stays in sight. */
  const NEAR_END = 60;
  /** Authors whose names and pictures stay current. */
  const MOST_WATCHED = 50;
  const { rest } = chat.rookery;

  let loaded = $state.raw<readonly Entry[]>([]);
  /** All replies are loaded, so that the room's log continues them. */
  let complete = $state(false);
  let following = $state(false);
  let read = $state(0);
  const loading = new Attempt();
  let opened = $state.raw<Opened | null>(null);
  let pointed = $state<Seq | null>(null);
  let focused = $state(document.hasFocus());
  let dropping = $state(false);
  let box: HTMLElement;
  let composer = $state<Composer>();
  let menus: MessageOptions;

  const me = $derived(chat.me?.id ?? "");
  const log = untrack(() => chat.log(room.id));
  /** What the room shows has the edits and reactions that the loaded replies lack. */
  const live = $derived.by(() => {
    const { entries, hasNewer } = log.shown(timeline);
    return hasNewer ? [...entries, ...timeline.entries] : entries;
  });
  const entries = $derived(mergeThread(root, loaded, complete ? live : []));
  const lines = $derived.by(() => {
    const all = new Lines({ me, unread: null, direct: false, thread: true });
    all.update({ base: 0, entries, hole: null, ahead: [], hasOlder: false, hasNewer: false, blank: false });
    return all;
  });
  const shown = $derived<Line[]>([...lines.list, ...lines.pending(pending.filter((item) => threadOf(item) === root))]);
  const last = $derived(entries.findLast((entry) => entry.seq !== root && entry.kind === "reply")?.seq ?? 0);
  const active = $derived(opened?.line.seq ?? pointed);

  watchUsers(() => [...new Set(entries.map(({ from }) => from))].slice(0, MOST_WATCHED));

  // After a lost connection, the room may not have all that was missed.
  const isOpen = $derived(timeline.live);
  $effect(() => {
    if (isOpen) untrack(() => void load());
  });

  /** Loads the replies behind those that are loaded. */
  const load = () => loading.run(async () => {
    let after = loaded.at(-1)?.seq;
    for (let count = 0; count < AT_ONCE; ) {
      const page = await rest.thread(room.id, root, after);
      [following, read] = [page.following, Math.max(read, page.read_seq)];
      loaded = [...(loaded.length ? loaded : [page.root]), ...page.entries];
      count += page.entries.length;
      complete = !page.next;
      if (!page.next) break;
      after = page.next;
    }
  });

  // The end stays in sight, if it is.
  let atEnd = true;
  $effect(() => {
    void [shown, log.unfurler.round];
    if (atEnd) box.scrollTo({ top: box.scrollHeight });
  });

  $effect(() => {
    if (!focused || !complete || last <= read) return;
    read = last;
    chat.threads.markRead(room.id, root, last).catch(() => {});
  });

  // Whoever writes in a thread follows it.
  $effect(() => {
    if (chat.threads.find(room.id, root)) following = true;
  });

  function follow() {
    const wanted = !following;
    chat.threads.follow(room.id, root, wanted).then(() => (following = wanted), chat.tellError);
  }

  const actions: MessageActions = {
    react: (line, emoji) => menus.react(line, emoji),
    open: (what, line, anchor) => menus.open(what, line, anchor),
    edit: (line) => composer?.begin({ type: "edit", line }),
    view: (line, file) => viewer.open(room.id, lines.messages(), line.seq, file.id),
  };

  function editLast(): boolean {
    const line = lines.messages().findLast((one) => one.from === me && !one.masked && one.seq !== root);
    if (line) composer?.begin({ type: "edit", line });
    return !!line;
  }

  const point = ({ target }: Event) => (pointed = seqAt(target));
  const hover = (event: PointerEvent) => void (event.pointerType !== "touch" && point(event));

  /** The arrows go from message to message, and Enter to the buttons of one. */
  function onkeydown(event: KeyboardEvent) {
    const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const at = messageAt(event.target);
    if ((event.target as Element).closest("button, a")) return;
    if (by) {
      const all = [...box.querySelectorAll<HTMLElement>("[data-seq]")];
      (at ? all[all.indexOf(at) + by] : all.at(-1))?.focus();
    } else if (event.key === "Enter" && at) at.querySelector<HTMLElement>(".tools button")?.focus();
    else if (event.key === "Escape") composer?.focus();
    else return;
    event.preventDefault();
  }
</script>

<svelte:window onfocus={() => (focused = true)} onblur={() => (focused = false)} />

<aside aria-label={t.thread} {@attach dropZone((files) => composer?.attach(files), (isOver) => (dropping = isOver))}>
  {#if dropping && composer}<DropNote />{/if}
  <header>
    <h2 class="grow">{t.thread}</h2>
    <button class="button small" type="button" title={t.followHelp} disabled={!loaded.length} onclick={follow}>{following ? t.unfollow : t.follow}</button>
    <button class="icon-button" type="button" aria-label={t.closeThread} title={t.close} onclick={onclose}><Icon name="close" /></button>
  </header>
  <!-- The list scrolls, so the keyboard must reach it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions, a11y_click_events_have_key_events, a11y_mouse_events_have_key_events -->
  <div class="box" role="log" aria-label={t.messages} tabindex="0" bind:this={box} {onkeydown} onclick={focusTapped} onpointerover={hover} onfocusin={point} onpointerleave={(event) => { if (event.pointerType !== "touch") pointed = null; }}
    onscroll={() => (atEnd = box.scrollTop + box.clientHeight >= box.scrollHeight - NEAR_END)}>
    {#each shown as line (line.key)}
      {#if line.type === "message"}
        <Message {line} room={room.id} active={active === line.seq} {actions} />
        {#if line.seq === root && entries.length > 1}<p class="count soft tiny">{t.replies(entries.filter(({ kind, masked }) => kind === "reply" && !masked).length)}</p>{/if}
      {:else if line.type === "pending"}<Pending {line} intent={intentOf(line, (seq) => lines.message(seq))} onrewrite={(unsent) => composer?.begin(unsent.type === "edit" ? unsent : { ...unsent, type: "new" })} />{/if}
    {/each}
    <Failure error={loading.failure} />
    {#if !complete && loaded.length}<button class="button small" type="button" onclick={load}>{t.moreReplies}</button>{/if}
  </div>
  {#if isReadOnly(room)}<ReadOnlyNote {room} />{:else}<Composer bind:this={composer} {room} thread={root} oneditlast={editLast} />{/if}
</aside>
<MessageOptions bind:this={menus} bind:opened {room} />

<style>
  aside { --gutter: 44px; position: relative; display: flex; flex-direction: column; min-width: 0; min-height: 0; padding-bottom: max(var(--s3), env(safe-area-inset-bottom)); border-inline-start: 1px solid var(--line); background: var(--page); }
  header { display: flex; align-items: center; gap: var(--s1); height: var(--head); flex: none; padding: 0 var(--s2) 0 var(--s4); border-bottom: 1px solid var(--line); }
  .box { flex: 1; min-height: 0; padding: var(--s5) 0 var(--s2); overflow-y: auto; overscroll-behavior: contain; }
  .box:focus-visible { outline-offset: -2px; }
  .count { display: flex; align-items: center; gap: var(--s3); padding: var(--s2) var(--s4); }
  .count::after { content: ""; flex: 1; height: 1px; background: var(--line); }
  @media (max-width: 1000px) { aside { position: fixed; inset: 0 0 0 auto; z-index: 5; width: min(420px, 100vw); box-shadow: var(--shadow); } }
  @media (max-width: 720px) { aside { width: 100vw; border: 0; } }
</style>
