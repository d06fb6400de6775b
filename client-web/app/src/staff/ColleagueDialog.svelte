<script lang="ts">
  import type { Id, Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { watchUsers } from "../lib/people/watch.svelte.js";
  import { byName } from "../lib/rooms/sections.js";
  import { fold } from "../lib/search/fold.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/staff.js";
  import PersonRow from "./PersonRow.svelte";

  let { room, colleagues, onclose }: { room: Id; colleagues: Profile[]; onclose: () => void } = $props();
  /** Each shown colleague's presence is watched. */
  const MAX_SHOWN = 50;
  // The list stands still while the user chooses.
  const all = untrack(() => byName(colleagues, (one) => one.display_name, language.locale));
  const attempt = new Attempt(() => onclose());
  let text = $state("");
  const found = $derived(all.filter(({ name, display_name }) => fold(`${display_name}\n@${name}`).includes(fold(text.trim()))));
  const shown = $derived(found.slice(0, MAX_SHOWN));
  watchUsers(() => shown.map(({ id }) => id));

  function add({ id }: Profile) {
    if (!attempt.busy) void attempt.run(() => chat.rookery.rest.addStaff(room, id));
  }
</script>

<Dialog title={words.bringIn} {onclose}>
  <p class="soft">{all.length ? words.bringInEffect : words.allHere}</p>
  {#if all.length}
    <!-- svelte-ignore a11y_autofocus -->
    <input
      class="input"
      type="search"
      aria-label={t.searchByName}
      placeholder={t.searchByName}
      bind:value={text}
      autocomplete="off"
      spellcheck="false"
      autofocus
      onkeydown={(event) => {
        if (event.key === "Enter" && !event.isComposing && found.length === 1) add(found[0]!);
      }}
    />
    <div class="found">
      {#each shown as user (user.id)}<PersonRow {user} onchoose={() => add(user)} />{:else}<p class="soft">{t.nobodyFound}</p>{/each}
      {#if found.length > shown.length}<p class="soft tiny">{words.typeForMore}</p>{/if}
    </div>
    <Failure error={attempt.failure} />
  {/if}
</Dialog>

<style>
  .found {
    height: min(14rem, 40dvh);
    overflow-y: auto;
  }
</style>
