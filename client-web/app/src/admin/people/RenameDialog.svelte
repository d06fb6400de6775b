<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import Field from "../../integrations/Field.svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf } from "../format.js";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import { words } from "../texts/people.js";

  let { user, reload, onclose }: { user: Profile; reload: () => Promise<void>; onclose: () => void } = $props();
  let name = $state(untrack(() => user.name));
  let display_name = $state(untrack(() => user.display_name));

  async function run() {
    const change = { ...(name !== user.name && { name }), ...(display_name !== user.display_name && { display_name }) };
    if (!Object.keys(change).length) return;
    await api.rename(user.id, change);
    await reload();
    return t.saved;
  }
</script>

<ActionDialog title={words.renameNamed(fullNameOf(user))} effects={[]} act={t.save} {run} {onclose}>
  <Field label={t.displayName} required autofocus dir="auto" bind:value={display_name} />
  <Field label={words.userName} help={words.userNameHelp} required autocapitalize="none" spellcheck="false" bind:value={name} />
</ActionDialog>
