<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { blocked } from "../blocks/blocked.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { handleOf } from "../lib/people/profiles.js";

  const { rest } = chat.rookery;
  let listed = $state.raw<Profile[]>([]);
  const id = $props.id();

  $effect(
    () =>
      void rest.blocks().then(
        ({ items }) => (listed = items),
        () => {},
      ),
  );

  async function unblock(profile: Profile) {
    await blocked.remove(profile.id);
    listed = listed.filter((one) => one.id !== profile.id);
  }
</script>

{#if listed.length}
  <section class="form part" aria-labelledby={id}>
    <h3 {id}>{t.blockedPeople}</h3>
    <ul>
      {#each listed.map(chat.person) as profile (profile.id)}<li class="line">
          <span class="grow cut" dir="auto">{profile.display_name} <span class="soft">{handleOf(profile)}</span></span><button
            class="button small"
            type="button"
            onclick={() => unblock(profile).catch(chat.tellError)}
          >
            {t.unblock}
          </button>
        </li>{/each}
    </ul>
  </section>
{/if}
