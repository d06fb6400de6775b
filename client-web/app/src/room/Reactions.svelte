<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { blockedUsers } from "../lib/state/people.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { withoutReactors } from "../lib/timeline/counts.js";
  import type { MessageLine, Reaction } from "../lib/timeline/lines.js";
  import Popover from "../parts/Popover.svelte";
  import EmojiSign from "../team/EmojiSign.svelte";

  /** Who has reacted to a message, and how. */
  let { line, room, anchor, onclose }: { line: MessageLine; room: Id; anchor: HTMLElement; onclose: () => void } = $props();
  /** Names for each emoji. */
  const MOST = 100;

  /** The names that the message's page has left out. */
  let loaded = $state.raw<{ of: MessageLine; reactions: Reaction[] }>();
  $effect(() => {
    const of = line;
    if (!of.reactions.some(({ others }) => others)) return;
    chat.rookery.rest.timeline(room, { after: of.seq - 1, limit: 1, replies: true, reactors: MOST }).then(({ items }) => {
      const all = withoutReactors(items.find(({ seq }) => seq === of.seq)?.reactions ?? [], blockedUsers()).filter(({ count }) => count);
      loaded = {
        of,
        reactions: all.map(({ emoji, count, users }) => ({ emoji, users: users.map(({ user }) => user), others: count - users.length })),
      };
    }, chat.tellError);
  });
</script>

<Popover {anchor} label={t.reactions} role="dialog" {onclose}>
  <dl>
    {#each (loaded?.of === line ? loaded : line).reactions as { emoji, users, others = 0 } (emoji)}
      {@const more = Math.max(0, users.length - MOST) + others}
      <dt><EmojiSign {emoji} /></dt>
      <dd>
        {#each users.slice(0, MOST) as user, at (user)}{at ? ", " : ""}<bdi>
            {chat.name(user)}
          </bdi>{/each}{#if more}{` ${users.length ? t.andMore(more) : more}`}{/if}
      </dd>
    {/each}
  </dl>
</Popover>

<style>
  dl {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    align-items: baseline;
    gap: var(--s2) var(--s3);
    max-width: 320px;
    margin: 0;
    padding: var(--s2) var(--s3);
  }
  dt {
    font:
      var(--text-xl) var(--emoji),
      var(--font);
  }
  dd {
    margin: 0;
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
</style>
