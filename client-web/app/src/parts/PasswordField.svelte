<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";

  /** `isNew`: the user chooses a password, instead of entering theirs. */
  let { value = $bindable(), isNew = false, error }: { value: string; isNew?: boolean; error: string | undefined } = $props();
  let shown = $state(false);
  const help = $derived(error ?? (isNew ? t.passwordHelp : ""));
</script>

<div class="field">
  <label for="password">{t.password}</label>
  <div class="secret">
    <input
      class="input"
      id="password"
      bind:value
      required
      type={shown ? "text" : "password"}
      minlength={isNew ? 8 : 1}
      maxlength="256"
      autocomplete={isNew ? "new-password" : "current-password"}
      aria-describedby={help ? "password-help" : undefined}
    />
    <button type="button" aria-pressed={shown} onclick={() => (shown = !shown)}>
      {shown ? t.hide : t.show}<span class="unseen">{t.thePassword}</span>
    </button>
  </div>
  {#if help}<small id="password-help" class:error>{help}</small>{/if}
</div>

<style>
  .secret {
    position: relative;
  }
  .input {
    padding-inline-end: 5.5rem;
  }
  button {
    position: absolute;
    inset-block: 3px;
    inset-inline-end: 3px;
    padding: 0 var(--s3);
    border: 0;
    border-radius: 6px;
    background: none;
    color: var(--accent);
    font-size: var(--text-m);
  }
</style>
