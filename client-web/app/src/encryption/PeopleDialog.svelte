<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import type { PersonStatus, RoomStatus } from "@rookery/sdk/encryption";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import Limits from "./Limits.svelte";
  import { nameOf } from "./remarks.js";
  import AccountBadge from "../parts/AccountBadge.svelte";

  /** Who has the keys of a room, and their safety numbers. */
  let {
    status,
    invited,
    unlisted,
    onletin,
    onclose,
  }: {
    status: RoomStatus | undefined;
    invited: Id[];
    unlisted: PersonStatus[];
    onletin: (person: PersonStatus) => Promise<void>;
    onclose: () => void;
  } = $props();
  /** As it was at the tap: the number must not change while people compare it. */
  let compared = $state.raw<PersonStatus | null>(null);
  const attempt = new Attempt();
  const comparing = new Attempt(() => (compared = null));

  function offerRestart() {
    keys.restarting = status!.room;
    onclose();
  }
</script>

<Dialog title={words.title} {onclose} wide>
  <section class="field" aria-label={words.whoHasKeys}>
    <h3>{words.whoHasKeys}</h3>
    <ul>
      {#each status?.people ?? [] as person (person.user)}
        {@const { user, standing, is_verified, safety_number } = person}
        {@const isMe = user === chat.me?.id}
        <li class="line">
          <div class="grow">
            <p class="cut">
              <bdi>{chat.name(user)}</bdi>{isMe ? t.isYou : ""} <span class="soft tiny">@{chat.profile(user)?.name}</span>
              <AccountBadge profile={chat.profile(user)} withState />
            </p>
            <p class="soft tiny">
              {[words.standings[standing], invited.includes(user) && words.invited, is_verified && !isMe && words.verified]
                .filter(Boolean)
                .join(" · ")}
            </p>
            {#if unlisted.some((one) => one.user === user)}<p class="tiny warning">{words.notListed}</p>{/if}
          </div>
          {#if !isMe}
            {#if status?.access === "ready" && (standing === "waiting" || standing === "new_keys")}
              <button class="button small" type="button" onclick={() => attempt.run(() => onletin(person))}>{words.letIn}</button>
            {:else if standing === "without_history" && is_verified}
              <button
                class="button small primary"
                type="button"
                disabled={attempt.busy}
                onclick={() => attempt.run(() => keys.api.shareHistory(status!.room, user))}
              >
                {words.shareHistory}
              </button>
            {/if}
            {#if safety_number}<button
                class="button small"
                type="button"
                aria-label={words.safetyNumberWith(chat.name(user))}
                onclick={() => (compared = person)}
              >
                {words.safetyNumber}
              </button>{/if}
          {/if}
        </li>
      {:else}<li class="soft">{status || !keys.isReady ? words.peopleLater : t.moment}</li>{/each}
    </ul>
  </section>
  <Failure error={attempt.failure} />
  <Limits />
  {#if keys.isReady && status?.access === "waiting"}<div>
      <button class="link" type="button" onclick={offerRestart}>{words.nobodyCan}</button>
    </div>{/if}
</Dialog>
{#if compared}
  {@const { user, safety_number } = compared}
  <Dialog title={words.safetyNumberWith(chat.name(user))} onclose={() => (compared = null)}>
    <p>{words.compareHelp(nameOf(user))}</p>
    <code class="note">
      {#each safety_number!.match(/\d{5}/g) ?? [] as group}<span>{group}</span>{" "}{/each}
    </code>
    <p class="soft tiny">{words.ifDifferent}</p>
    <Failure error={comparing.failure} />
    <div class="line end">
      <button class="button" type="button" onclick={() => (compared = null)}>{t.cancel}</button>
      <button
        class="button primary"
        type="button"
        disabled={comparing.busy}
        onclick={() => comparing.run(() => keys.api.verify(status!.room, user, safety_number!))}
      >
        {words.numbersMatch}
      </button>
    </div>
  </Dialog>
{/if}

<style>
  li {
    flex-wrap: wrap;
    padding: var(--s1) 0;
  }
  li .grow {
    min-width: 10rem;
  }
  .warning {
    color: var(--danger);
  }
  code {
    display: grid;
    grid-template-columns: repeat(4, 1fr);
    font: 600 var(--text-xl) / 1.8 var(--mono);
    text-align: center;
  }
</style>
