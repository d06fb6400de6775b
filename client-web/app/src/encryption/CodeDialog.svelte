<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";

  /** Closing it keeps the code, and the user is reminded of it. */
  let { code, onclose }: { code: string; onclose: () => void } = $props();
  const attempt = new Attempt();

  const copy = () =>
    attempt.run(async () => {
      await navigator.clipboard.writeText(code);
      attempt.told = t.copied;
    });
</script>

<Dialog title={words.yourCode} {onclose}>
  <p>{words.codeHelp}</p>
  <code class="note" translate="no">{code}</code>
  <p class="soft tiny">{words.codeOnce}</p>
  <Failure error={attempt.failure} />
  <div class="line end">
    <p class="tiny grow" role="status">{attempt.told}</p>
    <button class="button" type="button" onclick={copy}>{t.copy}</button>
    <button class="button primary" type="button" disabled={attempt.busy} onclick={() => attempt.run(() => keys.codeSaved().then(onclose))}>
      {words.codeSaved}
    </button>
  </div>
</Dialog>

<style>
  code {
    padding: var(--s3);
    font: 600 var(--text-xl) / 1.5 var(--mono);
    text-align: center;
    text-wrap: balance;
    user-select: all;
  }
  .line {
    flex-wrap: wrap;
  }
</style>
