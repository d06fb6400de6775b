<script lang="ts">
  import { listedDrafts } from "../drafts/listed.js";
  import { placeOf } from "../drafts/place.js";
  import { later } from "../later/later.svelte.js";
  import { needsAttention } from "../later/rows.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import { router, type View } from "../lib/navigation/route.svelte.js";
  import { threadDrafts } from "../drafts/threads.svelte.js";
  import DraftMark from "../drafts/DraftMark.svelte";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import { words as attention } from "../texts/attention.js";
  import { draftTexts } from "../texts/drafts.js";
  import { words as laterTexts } from "../texts/later.js";
  import { views } from "../views/views.svelte.js";
  import Count from "./Count.svelte";

  // The entries above the rooms, which open the inbox and the other views.
  const hasDrafts = $derived(threadDrafts.hidden.some(({ room }) => chat.room(room)?.role));
  const listed = $derived(listedDrafts());
  /** The entry appears with the first draft that is not in sight, and then stays, so that it does not move the rooms again and again. */
  let offersDrafts = $state(false);
  $effect(() => {
    const route = router.current;
    offersDrafts ||=
      views.current === "drafts" || listed.some(({ key }) => route.page !== "room" || (key !== route.room && key !== placeOf(route)));
  });
</script>

{#snippet entry(view: View, icon: IconName, name: string, count: number)}
  <button
    class="entry"
    class:unread={count > 0}
    type="button"
    aria-current={views.current === view ? "page" : undefined}
    onclick={() => views.open(view)}
  >
    <span class="sign"><Icon name={icon} size={16} /></span><span class="grow cut">{name}</span>
    {#if view === "threads" && hasDrafts}<DraftMark />{/if}
    {#if view === "drafts" && listed.length}<span class="tiny">{listed.length}</span>{/if}
    {#if count}<Count {count} label={view === "later" ? laterTexts.needAttention : t.unread} isForMe />{/if}
  </button>
{/snippet}

<div class="tools">{@render entry("inbox", "inbox", attention.inbox, chat.badge)}</div>
{#if chat.threads.hasAny || hasDrafts}<div class="tools">
    {@render entry("threads", "thread", t.threads, chat.unreadThreads.length)}
  </div>{/if}
{#if later.hasItems || settings.saved.length || views.current === "later"}<div class="tools">
    {@render entry("later", "clock", laterTexts.later, later.items?.filter(needsAttention).length ?? 0)}
  </div>{/if}
{#if offersDrafts}<div class="tools">{@render entry("drafts", "edit", draftTexts.drafts, 0)}</div>{/if}

<style>
  .tools {
    display: flex;
    align-items: center;
    flex: none;
    margin: 0 var(--s2);
  }
  .entry {
    display: flex;
    align-items: center;
    gap: var(--s2);
    flex: 1;
    min-width: 0;
    min-height: var(--row);
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--radius);
    background: none;
    color: var(--soft);
    font-size: 0.875rem;
    text-align: start;
  }
  .entry:hover {
    background: var(--press);
  }
  .entry[aria-current] {
    background: var(--accent-wash);
    color: var(--ink);
  }
  .unread .cut {
    color: var(--ink);
    font-weight: 650;
  }
  .sign {
    display: grid;
    place-items: center;
    width: 22px;
    flex: none;
  }
  @media (max-width: 45em) {
    .entry {
      gap: var(--s3);
      font-size: var(--text-l);
    }
  }
</style>
