<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import Limits from "./Limits.svelte";
  import { loadMembers, MOST_PEOPLE, type Members } from "./members.js";

  /** Switches encryption on, or restarts it. Only the people whom it has shown get the keys. */
  let { room, restarts = false, onclose }: { room: ListedRoom; restarts?: boolean; onclose: () => void } = $props();
  let members = $state.raw<Members>();
  const loading = new Attempt();
  const attempt = new Attempt();
  const isLocked = $derived(!!keys.account && !keys.isReady && keys.account.state !== "no_keys");

  const load = () =>
    loading.run(async () => {
      const [all] = await Promise.all([loadMembers(room), keys.api.loadAccount()]);
      const unconfirmed = keys.rooms.get(room.id)?.people.filter(({ standing }) => standing === "unconfirmed") ?? [];
      members = { ...all, others: all.others.filter(({ id }) => !unconfirmed.some(({ user }) => user === id)) };
    });
  onMount(() => void load());

  const switchOn = () =>
    attempt.run(async () => {
      if (keys.account?.state === "no_keys") await keys.api.createKeys();
      await keys.api[restarts ? "restart" : "encrypt"](
        room.id,
        members!.others.map(({ id }) => id),
      );
      onclose();
      if (keys.recoveryCode) keys.dialog = "code";
    });

  function cancel() {
    if (!room.encrypted && !attempt.busy) chat.tell(words.notEncrypted);
    onclose();
  }
</script>

<Dialog title={restarts ? words.restart : t.encrypt} onclose={cancel} wide>
  <p>{restarts ? words.restartHelp : words.encryptHelp}</p>
  <section class="field" aria-label={words.whoGetsKeys}>
    <h3>{words.whoGetsKeys}</h3>
    {#if members?.isTooMany}<p class="note danger">{words.tooMany(MOST_PEOPLE)}</p>
    {:else if members}<p>
        {t.you}{#each members.others as { id, name, display_name } (id)}, <bdi>{display_name}</bdi>
          <span class="soft tiny">@{name}</span>{/each}
      </p>
    {:else if loading.busy}<p class="soft">{t.moment}</p>{/if}
  </section>
  {#if !restarts}<Limits />{/if}
  <Failure error={loading.failure ?? attempt.failure} />
  <div class="line end">
    <button class="button" type="button" onclick={cancel}>{t.cancel}</button>
    {#if loading.failure}<button class="button primary" type="button" onclick={load}>{t.tryAgain}</button>
    {:else if isLocked}<button class="button primary" type="button" onclick={() => (keys.dialog = "unlock")}>{words.unlock}</button>
    {:else}<button
        class="button primary"
        class:danger={restarts}
        type="button"
        disabled={!members || members.isTooMany || attempt.busy}
        onclick={switchOn}
      >
        {restarts ? words.restart : words.switchOn}
      </button>{/if}
  </div>
</Dialog>
