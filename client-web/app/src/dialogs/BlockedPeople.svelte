<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { handleOf } from "../lib/people/profiles.js";

  const { rest } = chat.rookery;
  let blocked = $state.raw<Profile[]>([]);
  const id = $props.id();

  $effect(
    () =>
      void rest.blocks().then(
        ({ items }) => (blocked = items),
        () => {},
      ),
  );

  async function unblock(profile: Profile) {
    await rest.unblock(profile.id);
    blocked = blocked.filter((one) => one.id !== profile.id);
  }
</script>

{#if blocked.length}
  <section class="form part" aria-labelledby={id}>
    <h3 {id}>{t.blockedPeople}</h3>
    <ul>
      {#each blocked.map(chat.person) as profile (profile.id)}<li class="line">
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
