<script lang="ts">
  import { untrack } from "svelte";
  import { MOST_MENTIONED } from "../lib/markup/mentions.js";
  import type { GroupReach, RoomPeople } from "../lib/people/people.js";
  import { words } from "../texts/team.js";
  import { groupsIn, userGroups } from "./groups.js";
  import { listOf, tagsOf } from "./wording.js";

  /** Loads the people of the groups in a draft, and says if they are too many for one message. `showsAbsent`: also says who is not in the room. */
  let { people, text, showsAbsent = false }: { people: RoomPeople; text: string; showsAbsent?: boolean } = $props();
  const hasNames = $derived(text.includes("@"));
  const tags = $derived(tagsOf(groupsIn(text)));
  let reach = $state.raw<GroupReach | null>(null);
  const count = $derived(reach ? new Set([...people.namedIn(text).users, ...reach.present.map(({ id }) => id)]).size : 0);

  $effect(() => {
    if (hasNames) untrack(() => void userGroups.loadOrKeep());
  });
  $effect(() => {
    let isCurrent = true;
    reach = null;
    if (tags)
      untrack(() => people.resolveGroups(text)).then(
        (found) => {
          if (isCurrent) reach = found;
        },
        () => {},
      );
    return () => (isCurrent = false);
  });
</script>

{#if count > MOST_MENTIONED}<p class="note" role="alert">{words.tooMany(tags, count, MOST_MENTIONED)}</p>{/if}
{#if showsAbsent && reach?.absent.length}<p class="note" role="status">{words.absent(tags, listOf(reach.absent))}</p>{/if}

<style>
  .note {
    margin-bottom: var(--s2);
    background: var(--warn-wash);
    color: var(--warn);
    overflow-wrap: anywhere;
  }
</style>
