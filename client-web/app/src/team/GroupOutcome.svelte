<script lang="ts" module>
  import type { Id } from "@rookery/sdk";
  import type { GroupReach, RoomPeople } from "../lib/people/people.js";

  /** A text that was sent, scheduled or edited. */
  export interface Written {
    text: string;
    /** Whom it notifies. Missing for an edit, which has a note of its own, and if it notifies everybody. */
    notified?: readonly Id[];
    /** Whom its groups stand for, if that was looked up for the message. */
    reach?: GroupReach;
    /** Sends a further message to the same place. Missing for a scheduled message, which that one would precede. */
    followUp?: (text: string, users: Id[]) => void;
  }
</script>

<script lang="ts">
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { MOST_MENTIONED } from "../lib/markup/mentions.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { rerunOnWaking } from "../lib/state/awake.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/team.js";
  import { tagsOf, unreachedNotes } from "./wording.js";

  /** Says whom the groups of the last message have not reached: those outside the room, and those beyond the limit. */
  let { people, written, onchange }: { people: RoomPeople; written: Written; onchange: (written: Written | null) => void } = $props();
  let reach = $state.raw<GroupReach | null>(null);
  /** Whose `reach` that is. A reconnect causes no further requests for it. */
  let resolved: Written | null = null;
  const isOnline = $derived(chat.link.state === "ready");
  const missed = $derived(reach?.present.filter(({ id }) => written.notified && !written.notified.includes(id)) ?? []);
  const notes = $derived(reach ? unreachedNotes(reach, missed) : []);

  $effect(() => {
    let isCurrent = true;
    const sent = written;
    if (sent === resolved) return;
    rerunOnWaking();
    reach = sent.reach ?? null;
    if (!sent.reach && isOnline)
      untrack(() => people.resolveGroups(sent.text)).then(
        (found) => {
          if (isCurrent) [reach, resolved] = [found, sent];
        },
        () => {},
      );
    return () => (isCurrent = false);
  });

  function notify() {
    const next = missed.slice(0, MOST_MENTIONED);
    const users = next.map(({ id }) => id);
    written.followUp!(tagsOf(next), users);
    onchange(next.length < missed.length ? { ...written, notified: [...written.notified!, ...users] } : null);
  }
</script>

<div role="status">
  {#if notes.length}
    <div class="note line">
      <div class="grow">
        {#each notes as note}<p>{note}</p>{/each}
      </div>
      {#if missed.length && written.followUp}<button class="button small" type="button" onclick={notify}>{words.notify}</button>{/if}
      <button class="icon-button small" type="button" aria-label={t.close} title={t.close} onclick={() => onchange(null)}>
        <Icon name="close" size={16} />
      </button>
    </div>
  {/if}
</div>

<style>
  .note {
    flex-wrap: wrap;
    margin-bottom: var(--s2);
    padding-block: var(--s1);
    padding-inline-end: var(--s1);
    background: var(--warn-wash);
    color: var(--warn);
    overflow-wrap: anywhere;
  }
  .grow {
    min-width: min(12rem, 100%);
  }
</style>
