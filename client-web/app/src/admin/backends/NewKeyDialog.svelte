<script lang="ts">
  import { untrack } from "svelte";
  import { withChoice } from "../../lib/input/choices.js";
  import Field from "../../integrations/Field.svelte";
  import { isolated } from "../../lib/markup/direction.js";
  import type { Password } from "../../signin/proof.svelte.js";
  import { api } from "../api.js";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import { KEY_SCOPES, type ApiKey, type Backend, type KeyScope } from "../resources.js";
  import { words } from "../texts/backends.js";

  /** Creates a key; without `backend`, also its backend. `taken`: the names of all backends. */
  let {
    backend,
    replaced,
    taken,
    oncreate,
    onclose,
  }: {
    backend?: Backend;
    replaced?: ApiKey | undefined;
    taken: string[];
    oncreate: (backend: string, key: string) => void;
    onclose: () => void;
  } = $props();
  let name = $state("");
  let displayName = $state("");
  let scopes = $state<KeyScope[]>(untrack(() => [...(replaced?.scopes ?? KEY_SCOPES)]));
  const wanted = $derived(backend?.name ?? name.trim().toLowerCase());
  /** The server would add a key to that backend, and so give another product its users. */
  const nameError = $derived(!backend && taken.includes(wanted) ? words.nameTaken : "");
  const title = $derived(backend ? (replaced ? words.replaceKeyOf : words.addKeyTo)(isolated(backend.display_name)) : words.newBackend);

  const invalid = (why: string) => (input: HTMLInputElement) => input.setCustomValidity(why);

  async function run(password: Password) {
    // The dialog may close before the response, which has the only copy of the key.
    const [named, created] = [wanted, oncreate];
    const request = { scopes, ...(displayName.trim() && { display_name: displayName.trim() }), ...(replaced && { replaces: replaced.id }) };
    created(named, (await api.createKey(named, request, password)).key);
  }
</script>

<ActionDialog {title} effects={replaced ? [words.replaceEffect] : []} act={words.createKey} needsPassword {run} {onclose}>
  {#if !backend}
    <Field
      label={words.name}
      help={words.nameHelp}
      error={nameError}
      required
      maxlength={32}
      autocapitalize="none"
      spellcheck="false"
      autofocus
      bind:value={name}
      {@attach invalid(nameError)}
    />
    <Field label={words.displayName} help={words.displayNameHelp} maxlength={64} bind:value={displayName} />
  {/if}
  <fieldset class="choices">
    <legend>{words.scopes}</legend>
    {#each KEY_SCOPES as scope (scope)}
      <label class="choice">
        <input
          type="checkbox"
          value={scope}
          bind:checked={() => scopes.includes(scope), (isOn) => (scopes = withChoice(KEY_SCOPES, scopes, scope, isOn))}
          {@attach invalid(scopes.length ? "" : words.noScopes)}
        /><span>{words.scopeHelp[scope]} <code>{scope}</code></span>
      </label>
    {/each}
  </fieldset>
</ActionDialog>
