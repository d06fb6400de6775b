<script lang="ts">
  import type { HTMLInputAttributes } from "svelte/elements";
  import { t } from "../lib/settings/language.svelte.js";

  /** A text field with its label. Without `required`, it says that it is optional. `error` takes the place of `help`. */
  let {
    label,
    help = "",
    error = "",
    value = $bindable(),
    ...rest
  }: { label: string; help?: string; error?: string; value: string } & HTMLInputAttributes = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>
    {label}{#if !rest.required}{" "}<span class="soft">{t.optional}</span>{/if}
  </label>
  <input
    class="input"
    {id}
    autocomplete="off"
    aria-invalid={!!error}
    aria-describedby={error || help ? `${id}-help` : undefined}
    {...rest}
    bind:value
  />
  {#if error || help}<small id="{id}-help" class:error aria-live="polite">{error || help}</small>{/if}
</div>
