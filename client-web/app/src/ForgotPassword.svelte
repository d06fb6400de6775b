<script lang="ts">
  import { untrack } from "svelte";
  import { Attempt } from "./lib/errors/attempt.svelte.js";
  import { chat } from "./lib/chat.svelte.js";
  import { t } from "./lib/settings/language.svelte.js";
  import Failure from "./parts/Failure.svelte";

  /** `typed`: what the user has entered as their name so far. `hasMail`: whether the server sends mail. */
  let { typed, hasMail, onclose }: { typed: string; hasMail: boolean; onclose: () => void } = $props();
  let name = $state(untrack(() => typed));
  let sent = $state(false);
  const attempt = new Attempt(() => (sent = true));

  const submit = attempt.submit(() => chat.rookery.auth.requestPasswordReset(name.trim()));
</script>

<form class="form" onsubmit={submit}>
  {#if !hasMail}<p class="note" role="status">{t.askForResetLink}</p>
  {:else if sent}<p class="note" role="status">{t.resetSent}</p>
  {:else}
    <div class="field">
      <label for="forgotten">{t.nameOrEmail}</label>
      <input
        class="input"
        id="forgotten"
        bind:value={name}
        required
        maxlength="254"
        autocomplete="username"
        autocapitalize="none"
        spellcheck="false"
        aria-describedby="forgotten-help"
      />
      <small id="forgotten-help">{t.resetHelp}</small>
    </div>
    <Failure error={attempt.failure} />
    <button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : t.sendLink}</button>
  {/if}
  <button class="link" type="button" onclick={onclose}>{t.backToSignIn}</button>
</form>
