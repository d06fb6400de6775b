<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { linkedRooms } from "../lib/markup/roomtags.js";
  import { abridged } from "../lib/messages/abridged.js";
  import { gist } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { rerunOnWaking } from "../lib/state/awake.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Icon from "../parts/Icon.svelte";
  import Markup from "../parts/Markup.svelte";
  import { groupsOf } from "../team/groups.js";
  import { pollTexts as words } from "../texts/polls.js";
  import type { Poll } from "./poll.js";
  import { ballotsOf, tally, toggled, votesIn } from "./tally.js";
  import { continued, loadVotes, type AllVotes } from "./voters.js";

  /** `stop`: the `tabindex` of its buttons. `onreactions` shows who has reacted, for a poll whose voters are not loaded. */
  let {
    poll,
    line,
    room,
    stop,
    mayVote,
    onreactions,
  }: {
    poll: Poll;
    line: MessageLine;
    room: Id;
    stop: 0 | -1;
    mayVote: boolean;
    onreactions: (anchor: HTMLElement) => void;
  } = $props();

  /** Names below an option: at first, and after "Show all voters". */
  const [FEW, MANY] = [3, 100];
  const id = $props.id();
  const me = $derived(chat.me?.id ?? "");
  const seq = $derived(line.seq);
  const rooms = $derived(linkedRooms(line.sent));
  const groups = $derived(groupsOf(line.sent));
  let showsAll = $state(false);

  const counted = $derived(line.votes?.counts?.reactions);
  let all = $state.raw<AllVotes | null>(null);
  const isOnline = $derived(chat.link.state === "ready");
  $effect(() => {
    const of = counted;
    if (of) rerunOnWaking();
    if (of && isOnline) void loadVotes(chat.rookery.rest, room, seq, of).then((votes) => of === counted && (all = votes));
  });
  /** Undefined while some voters are only counted. */
  const changes = $derived(
    !counted ? line.votes?.changes : all && all.head >= line.votes!.counts!.head ? continued(all, line.votes!.changes) : undefined,
  );
  const stored = $derived(
    changes
      ? votesIn(changes).filter(({ user }) => !isBlocked(user))
      : line.reactions.flatMap(({ emoji, users }) => users.map((user) => ({ user, emoji }))),
  );
  /** They count at once, so that a second press undoes the first, also offline. */
  const unsent = $derived(
    (chat.pending.get(room) ?? []).filter(({ target, state }) => target === seq && state !== "failed" && state !== "unknown"),
  );
  const ballots = $derived(ballotsOf(poll, [...stored, ...votesIn(unsent.map(({ kind, body }) => ({ kind, body, from: me })))]));
  const results = $derived(tally(poll, ballots, changes ? [] : line.reactions));
  const total = $derived(results.reduce((sum, { count }) => sum + count, 0));
  /** What a full bar stands for. */
  const whole = $derived(Math.max(1, poll.multiple ? ballots.size : total, ...results.map(({ count }) => count)));
  const isExact = $derived(!line.entry.reactions_truncated && (!!changes || poll.multiple));

  function vote(emoji: string) {
    for (const one of toggled(poll, ballots.get(me) ?? [], emoji)) chat.rookery.react(room, seq, one.emoji, one.remove);
  }
</script>

<div class="poll" role="group" aria-labelledby="{id}-question" aria-describedby="{id}-summary">
  <div class="question" id="{id}-question" dir="auto">
    <Markup text={poll.question} mentions={line.mentions} {groups} {rooms} {stop} remark={line.isEdited ? t.edited : ""} />
  </div>
  {#if poll.original}<p class="changed tiny">{words.pollWas(isolated(gist(poll.original)))}</p>{/if}
  <ul>
    {#each results as { emoji, label, original, users, count }, at (emoji)}
      {@const isMine = users.includes(me)}
      <li class:mine={isMine}>
        <!-- The label may have links, so it is beside the button, whose area covers the row. -->
        <button
          type="button"
          class:round={!poll.multiple}
          tabindex={stop}
          disabled={!mayVote}
          aria-pressed={isMine}
          aria-labelledby="{id}-{at} {id}-{at}-count"
          aria-describedby="{id}-{at}-notes"
          onclick={() => vote(emoji)}
        >
          {#if isMine}<Icon name="check" size={13} />{/if}
        </button>
        <div class="label" id="{id}-{at}"><Markup text="{emoji} {label}" mentions={line.mentions} {groups} {rooms} {stop} /></div>
        <span class="count" aria-hidden="true">{count}</span><span hidden id="{id}-{at}-count">{words.pollVotes(count)}</span>
        <span class="bar" {@attach (bar) => bar.style.setProperty("--share", String(count / whole))}></span>
        <div class="notes tiny" id="{id}-{at}-notes">
          {#if original !== undefined}<p class="changed">
              {original === null ? words.pollAdded : words.pollWas(isolated(gist(original)))}
            </p>{/if}
          <!-- The line is there without voters, too, so that the options don't move under the pointer. -->
          <p class="soft" class:cut={!showsAll}>
            {users.length
              ? abridged(users, showsAll ? MANY : FEW, (user) => isolated(chat.name(user)), t.andMore, count - users.length)
              : words.pollVotes(count)}
          </p>
        </div>
      </li>
    {/each}
  </ul>
  {#each poll.removed ?? [] as { emoji, label } (emoji)}<p class="changed tiny">
      {words.pollRemoved(isolated(`${emoji} ${gist(label)}`))}
    </p>{/each}
  {#if poll.rest}<div dir="auto"><Markup text={poll.rest} mentions={line.mentions} {groups} {rooms} {stop} /></div>{/if}
  <p class="summary soft tiny">
    <span id="{id}-summary">
      {poll.multiple ? words.pollSeveral : words.pollOne} · {(isExact ? words.pollVotes : words.pollReactions)(total)}
    </span>
    {#if !changes}<button
        class="link"
        type="button"
        tabindex={stop}
        aria-haspopup="dialog"
        onclick={(event) => onreactions(event.currentTarget)}
      >
        {words.pollVoters}
      </button>
    {:else if results.some(({ count }) => count > 1)}<button
        class="link"
        type="button"
        tabindex={stop}
        aria-expanded={showsAll}
        onclick={() => (showsAll = !showsAll)}
      >
        {words.pollVoters}
      </button>{/if}
  </p>
</div>

<style>
  .poll {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s1);
    width: min(100%, 30rem);
    margin: var(--s1) 0;
    padding: var(--s3) var(--s2) var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    background: var(--raised);
  }
  .poll > :not(ul) {
    padding-inline: var(--s2);
  }
  .question {
    font-weight: 650;
  }
  .poll :global(p.large) {
    font-size: inherit;
    line-height: inherit;
  }
  li {
    position: relative;
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    gap: 2px var(--s2);
    padding: var(--s1) var(--s2);
    border-radius: var(--radius);
  }
  @media (hover: hover) {
    li:has(> button:enabled):hover {
      background: var(--press);
    }
  }
  li > button {
    display: grid;
    place-items: center;
    width: 1.125rem;
    height: 1.125rem;
    margin-top: 2px;
    padding: 0;
    border: 1.5px solid var(--line-strong);
    border-radius: 4px;
    background: none;
  }
  li > button.round {
    border-radius: 50%;
  }
  li > button[aria-pressed="true"] {
    border-color: var(--accent);
    background: var(--accent);
    color: var(--accent-ink);
  }
  li > button:disabled {
    opacity: 0.5;
  }
  li > button::after {
    content: "";
    position: absolute;
    inset: 0;
  }
  .label :global(a) {
    position: relative;
  }
  .count {
    font-weight: 550;
    font-variant-numeric: tabular-nums;
  }
  .bar,
  .notes {
    grid-column: 2 / -1;
  }
  .bar {
    height: 6px;
    overflow: hidden;
    border-radius: 3px;
    background: var(--line);
    forced-color-adjust: none;
  }
  .bar::before {
    content: "";
    display: block;
    width: calc(var(--share, 0) * 100%);
    height: 100%;
    border-radius: inherit;
    background: var(--line-strong);
    transition: width var(--quick);
  }
  .mine .bar::before {
    background: var(--accent);
  }
  .changed {
    color: var(--warn);
  }
  .changed,
  .notes {
    overflow-wrap: anywhere;
  }
  .summary {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    column-gap: var(--s3);
  }
  .summary > * {
    padding-block: var(--s1);
  }
</style>
