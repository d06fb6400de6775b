<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isActive } from "../lib/people/profiles.js";
  import { isNotices, MOST_OTHERS } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import PeopleSearch from "../parts/PeopleSearch.svelte";

  let { onclose }: { onclose: () => void } = $props();
  let chosen = $state.raw<Profile[]>([]);
  let encrypts = $state(false);
  const attempt = new Attempt(() => onclose());
  let search: PeopleSearch;
  /** The user, for notes, and those with whom they have talked last. */
  const MOST_RECENT = 5;
  const recent = chat.rooms
    .filter((room) => room.peer && !isNotices(room) && isActive(chat.peerOf(room)))
    .sort((a, b) => (b.last?.at ?? 0) - (a.last?.at ?? 0))
    .slice(0, MOST_RECENT);
  const first = [...recent.map(({ peer }) => peer!), ...(chat.me ? [chat.me] : [])];

  function add(profile: Profile) {
    // The user is in each of their conversations, and is chosen only alone.
    chosen = [...chosen.filter(({ id }) => id !== chat.me?.id), profile];
    search.clear();
  }

  async function open() {
    if (attempt.busy || !chosen.length) return;
    await attempt.run(async () => {
      if (encrypts) await chat.rookery.encryption();
      const room = await (chosen.length === 1 ? chat.writeTo(chosen[0]!) : chat.writeToGroup(chosen.map(({ id }) => id)));
      if (encrypts) chat.encryption?.offer(room);
    });
  }
</script>

<Dialog title={t.newMessage} {onclose}>
  {#if chosen.length}
    <ul class="chosen" aria-label={t.people}>
      {#each chosen as { id, display_name } (id)}
        <li>
          <button
            class="button small"
            type="button"
            aria-label={t.removeNamed(display_name)}
            onclick={() => (chosen = chosen.filter((one) => one.id !== id))}
          >
            <span class="cut" dir="auto">{display_name}</span><Icon name="close" size={14} />
          </button>
        </li>
      {/each}
    </ul>
  {/if}
  <PeopleSearch
    bind:this={search}
    act={t.choose}
    everybody
    {first}
    without={chosen.length ? [chat.rookery.me, ...chosen.map(({ id }) => id)] : []}
    onchoose={add}
    ondone={open}
    full={chosen.length >= MOST_OTHERS}
  />
  <label class="line"><input type="checkbox" bind:checked={encrypts} />{t.encrypt}</label>
  <Failure error={attempt.failure} />
  <div class="line end">
    <span class="grow soft tiny">{t.oneOrSeveral(MOST_OTHERS)}</span>
    <button class="button primary" type="button" disabled={attempt.busy || !chosen.length} onclick={open}>{t.writeMessage}</button>
  </div>
</Dialog>

<style>
  .chosen {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
  }
  .chosen li {
    max-width: 100%;
  }
  .chosen .button {
    max-width: 100%;
    background: var(--accent-wash);
  }
</style>
