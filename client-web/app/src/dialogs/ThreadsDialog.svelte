<script lang="ts">
  import type { FollowedThread } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { gistOf } from "../lib/gist.js";
  import { shortMoment, t } from "../lib/language.svelte.js";
  import { FixedOrder } from "../lib/order.js";
  import { router, threadHref } from "../lib/route.svelte.js";
  import Dialog from "../parts/Dialog.svelte";

  let { onclose }: { onclose: () => void } = $props();
  /** Nothing is shown before the list is loaded, which may change its order. */
  let isLoaded = $state(false);
  const order = new FixedOrder<FollowedThread>(({ room, root }) => `${room} ${root.seq}`);
  const threads = $derived(order.of((isLoaded && chat.threads.followed) || []).flatMap((thread) => {
    const room = chat.room(thread.room);
    return room ? [{ ...thread, title: chat.title(room) }] : [];
  }));

  onMount(() => void chat.threads.load().catch(chat.tellError).then(() => (isLoaded = true)));

  function open({ room, root }: FollowedThread) {
    onclose();
    router.go(threadHref(room, root.seq));
  }
</script>

<Dialog title={t.threads} {onclose} wide>
  <ul>
    {#each threads as thread (`${thread.room} ${thread.root.seq}`)}
      {@const { root, last, replies, unread, title } = thread}
      <li>
        <button class="item" type="button" onclick={() => open(thread)}>
          <span class="grow">
            <span class="soft tiny cut"><bdi>{title}</bdi> · {t.replies(replies)}</span>
            <span class="cut" class:unread={unread > 0}><bdi>{chat.author(root.from)}</bdi>: <bdi>{root.masked ? t.messageDeleted : gistOf(root)}</bdi></span>
            <span class="soft tiny cut">{shortMoment(last.at)} · <bdi>{chat.author(last.from)}</bdi>: <bdi>{last.masked ? t.messageDeleted : gistOf(last)}</bdi></span>
          </span>
          {#if unread}<span class="number">{unread}<span class="unseen">{t.unread}</span></span>{/if}
        </button>
      </li>
    {:else}<li class="soft">{isLoaded ? t.noThreads : t.moment}</li>{/each}
  </ul>
</Dialog>

<style>
  .unread { font-weight: 650; }
  .number { min-width: 20px; padding: 0 6px; border-radius: 10px; background: var(--accent); color: var(--accent-ink); font-size: 0.6875rem; font-weight: 650; line-height: 20px; text-align: center; }
</style>
