<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { clockTime, shortMoment, t } from "../lib/settings/language.svelte.js";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Avatar from "../parts/Avatar.svelte";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/threadlink.js";

  /** Opens the thread that a message begins, and shows who has replied and whether that is news. `stop`: the button's `tabindex`. */
  let { room, line, hasDraft, stop, onclick }: { room: Id; line: MessageLine; hasDraft: boolean; stop: number; onclick: () => void } =
    $props();
  const { thread } = $derived(line);
  const users = $derived(thread?.users.filter((user) => !isBlocked(user)) ?? []);
  const isNew = $derived.by(() => {
    const followed = chat.threads.followed?.find((one) => one.room === room && one.root.seq === line.seq);
    const isKept = chat.overrides?.keptInThreads.some((one) => one.room === room && one.root === line.seq);
    return isKept || (!!followed && (chat.overrides?.withTicks(followed) ?? followed).unread > 0);
  });
</script>

<button
  class="thread"
  type="button"
  tabindex={stop}
  title={users.length ? words.repliesBy(users.map((user) => isolated(chat.name(user)))) : undefined}
  {onclick}
>
  <span class="faces">
    {#each users as user (user)}<Avatar
        size="small"
        name={chat.name(user)}
        colour={chat.colour(user)}
        avatar={chat.profile(user)?.avatar}
      />{:else}<Icon name="thread" size={15} />{/each}
  </span>
  <strong>{[thread && t.replies(thread.replies), hasDraft && t.hasDraft].filter(Boolean).join(" · ")}</strong>
  {#if isNew}<span class="new">{words.hasNewReplies}</span>{/if}
  {#if thread?.at}<span class="soft">{t.lastAt(shortMoment(thread.at), shortMoment(thread.at) === clockTime(thread.at))}</span>{/if}
</button>

<style>
  .thread {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--s2);
    width: fit-content;
    min-height: 26px;
    margin: 2px 0;
    padding: 0 var(--s2) 0 2px;
    border: 0;
    border-radius: var(--radius);
    background: none;
    color: var(--accent);
    font-size: var(--text-m);
    -webkit-user-select: none;
    user-select: none;
    -webkit-touch-callout: none;
  }
  .thread:hover {
    background: var(--accent-wash);
  }
  .faces {
    display: flex;
    gap: 2px;
  }
  strong {
    font-weight: 600;
  }
  .new {
    padding: 0 0.375rem;
    border: 1px solid transparent;
    border-radius: 0.625rem;
    background: var(--accent);
    color: var(--accent-ink);
    font-size: 0.6875rem;
    font-weight: 650;
  }
</style>
