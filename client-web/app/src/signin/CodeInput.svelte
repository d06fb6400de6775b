<script lang="ts">
  import { words } from "../texts/signin.js";

  /** The field for a code of an authenticator app, or with `isRecovery` for a recovery code. */
  let {
    value = $bindable(),
    isRecovery = false,
    takesFocus = true,
  }: { value: string; isRecovery?: boolean; takesFocus?: boolean } = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>{isRecovery ? words.recoveryCode : words.appCode}</label>
  <input
    class="input"
    {id}
    bind:value
    required
    maxlength="64"
    dir="ltr"
    inputmode={isRecovery ? "text" : "numeric"}
    autocomplete={isRecovery ? "off" : "one-time-code"}
    autocapitalize="none"
    spellcheck="false"
    aria-describedby="{id}-help"
    {@attach (field) => void (takesFocus && field.focus())}
  />
  <small id="{id}-help">{isRecovery ? words.recoveryCodeHelp : words.appCodeHelp}</small>
</div>
