<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { gistOf } from "../lib/messages/gist.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import Count from "../list/Count.svelte";
  import Icon from "../parts/Icon.svelte";
  import { blockTexts } from "../texts/blocks.js";
  import { words } from "../texts/embed.js";
  import { blocked } from "../blocks/blocked.svelte.js";
  import { mutes } from "./mutes.svelte.js";
  import { parties } from "./parties.js";
  import Party from "./Party.svelte";

  let { room, isCurrent, isTabStop, onclick }: { room: ListedRoom; isCurrent: boolean; isTabStop: boolean; onclick: () => void } = $props();
  const { last } = $derived(room);
  const unread = $derived(chat.unreadOf(room));
  const isMuted = $derived(mutes.has(room.id));
  /** It replaces the preview until the user sends it again or discards it. */
  const unsent = $derived(
    (chat.pending.get(room.id) ?? chat.rookery.pending(room.id)).findLast(({ state }) => state === "failed" || state === "unknown"),
  );
  const preview = $derived.by(() => {
    const hidden = last ? undefined : blocked.users.find(({ id }) => parties.users.get(room.id)?.includes(id));
    if (hidden) return blockTexts.youHaveBlocked(isolated(hidden.display_name));
    if (!last) return words.noMessages;
    const text = last.masked ? t.messageDeleted : gistOf(last) || words.aMessage;
    return last.from === chat.me?.id ? words.fromYou(isolated(text)) : text;
  });
</script>

<li>
  <button
    type="button"
    class:unread={unread && !isMuted}
    aria-current={isCurrent ? "page" : undefined}
    tabindex={isTabStop ? 0 : -1}
    {onclick}
  >
    <Party {room}>
      {#snippet children(title, subject)}
        <span class="grow">
          <span class="line">
            <strong class="grow cut"><bdi>{title}</bdi></strong>
            {#if isMuted}<span class="soft" role="img" aria-label={words.conversationMuted}><Icon name="muted" size={14} /></span>{/if}
            {#if last}<time class="soft tiny" datetime={new Date(last.at).toISOString()}>{shortMoment(last.at)}</time>{/if}
          </span>
          <span class="line small">
            <span class="cut" dir="auto">{subject}</span>
            {#if room.archived}<span class="closed tiny">{t.closed}</span>{/if}
          </span>
          <span class="line small">
            {#if unsent}<span class="line unsent">
                <Icon name="warn" size={14} /><span class="cut">{unsent.state === "failed" ? words.hasUnsent : words.hasUnconfirmed}</span>
              </span>
            {:else}<span class="cut preview" dir="auto">{preview}</span>{/if}
            {#if unread}<Count count={unread} label={t.unread} isForMe={!isMuted} />{/if}
          </span>
        </span>
      {/snippet}
    </Party>
  </button>
</li>

<style>
  /* One height, so that nothing moves when names arrive. */
  li {
    height: 4.75rem;
    contain: strict;
  }
  button {
    display: flex;
    align-items: center;
    gap: var(--s3);
    width: 100%;
    height: 100%;
    padding: 0 var(--s3);
    border: 0;
    border-radius: var(--radius-l);
    outline-offset: -2px;
    background: none;
    line-height: 1.35;
    text-align: start;
  }
  @media (hover: hover) {
    button:hover {
      background: var(--hover);
    }
  }
  button[aria-current] {
    background: var(--accent-wash);
  }
  strong {
    font-weight: 550;
  }
  .small {
    justify-content: space-between;
    font-size: var(--text-m);
  }
  .preview {
    color: var(--soft);
  }
  .unsent {
    min-width: 0;
    gap: var(--s1);
    color: var(--danger);
  }
  .unread strong {
    font-weight: 700;
  }
  .unread .preview {
    color: var(--ink);
    font-weight: 600;
  }
  .closed {
    flex: none;
    padding: 0 var(--s1);
    border-radius: var(--radius);
    background: var(--press);
  }
</style>
