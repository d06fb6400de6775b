<script lang="ts">
  /** Reminds the user to save the recovery code. It is part of the room list, so that it covers nothing. */
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";

  let isPostponed = $state(false);
  /** An encrypted room has a reminder of its own. */
  const isInEncryptedRoom = $derived(router.current.page === "room" && !!chat.room(router.current.room)?.encrypted);
  const isDue = $derived(keys.isReady && !isPostponed && !keys.dialog && (keys.recoveryCode ? !isInEncryptedRoom : keys.isCodeElsewhere));
</script>

{#if isDue}
  <aside class="note line" aria-label={words.recoveryCode}>
    <p>{keys.recoveryCode ? words.codeUnsaved : words.codeElsewhere}</p>
    {#if keys.recoveryCode}<button class="button small primary" type="button" onclick={() => (keys.dialog = "code")}>
        {words.showCode}
      </button>
    {:else}
      <button class="button small" type="button" onclick={() => keys.reset(words.askReset).catch(chat.tellError)}>
        {words.askReset.act}
      </button>
      <button class="button small" type="button" onclick={() => keys.codeSaved().catch(chat.tellError)}>{words.codeSaved}</button>
    {/if}
    <button class="button small" type="button" onclick={() => (isPostponed = true)}>{t.notNow}</button>
  </aside>
{/if}

<style>
  aside {
    flex: none;
    flex-wrap: wrap;
    margin: 0 var(--s2) var(--s2);
    border: 1px solid var(--accent);
  }
  p {
    flex-basis: 100%;
  }
  button {
    max-width: 100%;
    white-space: normal;
  }
</style>
