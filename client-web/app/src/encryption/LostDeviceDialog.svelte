<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import type { SignOutProgress } from "@rookery/sdk/encryption";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import CodeField from "./CodeField.svelte";

  /** Signs out another device that has the keys. The work goes on if this is closed. */
  let { device, onclose }: { device: Id; onclose: () => void } = $props();
  const attempt = new Attempt();
  let code = $state("");
  let isSignedOut = $state(false);
  let progress = $state.raw<SignOutProgress>();

  const signOut = attempt.submit(async () => {
    await keys.api.signOutDevice(device, code.trim() || undefined);
    isSignedOut = true;
    await removeFromRooms();
  });

  async function removeFromRooms() {
    for (let before = -1; ; before = progress.done) {
      progress = await keys.api.continueSignOut();
      if (progress.done <= before || progress.done === progress.rooms) return;
    }
  }
</script>

<Dialog title={words.signOutDevice} {onclose}>
  {#if isSignedOut}
    {@const isStuck = !attempt.busy && (!progress || progress.done < progress.rooms)}
    <p role="alert">{progress ? words.signedOutIn(progress.done, progress.rooms) : t.moment}</p>
    {#if isStuck}<p class="soft">{words.restLater}</p>{/if}
    {#if !code.trim()}<p class="note">
        {words.ifStolen}
        <button class="link" type="button" onclick={() => attempt.run(() => keys.reset(words.askReset))}>{words.askReset.act}</button>
      </p>{/if}
    <Failure error={attempt.failure} />
    <div class="line end">
      {#if isStuck}<button class="button" type="button" onclick={() => attempt.run(removeFromRooms)}>{t.tryAgain}</button>{/if}
      <button class="button primary" type="button" onclick={onclose} {@attach (button) => button.focus()}>{words.done}</button>
    </div>
  {:else}
    <form class="form" onsubmit={signOut}>
      <p>{words.signOutHelp}</p>
      <CodeField bind:code help={words.signOutCodeHelp} />
      <Failure error={attempt.failure} />
      <div class="line end">
        <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
        <button class="button danger primary" disabled={attempt.busy}>{t.signOut}</button>
      </div>
    </form>
  {/if}
</Dialog>
