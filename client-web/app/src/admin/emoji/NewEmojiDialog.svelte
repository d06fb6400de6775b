<script lang="ts">
  import { Refusal } from "@rookery/sdk";
  import Field from "../../integrations/Field.svelte";
  import { emojiGroups } from "../../lib/composer/emoji.svelte.js";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import Failure from "../../parts/Failure.svelte";
  import { api } from "../api.js";
  import { whyRefused } from "../format.js";
  import { words } from "../texts/team.js";

  let { onadded, onclose }: { onadded: () => Promise<void>; onclose: () => void } = $props();
  const id = $props.id();
  const attempt = new Attempt();
  let name = $state("");
  let picture = $state.raw<File>();
  let standardName = $state<string | null>(null);
  const code = $derived(name.toLowerCase().replaceAll(":", ""));

  function choose(file: File | undefined) {
    picture = file;
    name ||=
      file?.name
        .replace(/\.\w+$/, "")
        .toLowerCase()
        .replace(/[^\w+-]+/g, "_")
        .slice(0, 64) ?? "";
  }

  /** This client knows more names of standard emoji than the server, and replaces them before it sends a message. */
  async function add() {
    if ((await emojiGroups()).flat().some(({ codes }) => codes.includes(code))) return void (standardName = code);
    await api.addEmoji(code, picture!);
    await onadded();
    onclose();
  }

  const isAboutPicture = (error: unknown): boolean =>
    error instanceof Refusal && ["too_large", "invalid"].includes(error.code) && !error.fields.length;
</script>

<Dialog title={words.addEmoji} {onclose}>
  <form class="form" onsubmit={attempt.submit(add)}>
    <div class="field">
      <label for={id}>{words.picture}</label>
      <input
        {id}
        type="file"
        required
        accept="image/jpeg,image/png,image/gif,image/webp"
        aria-describedby="{id}-help"
        onchange={(event) => choose(event.currentTarget.files?.[0])}
      />
      <small id="{id}-help">{words.pictureHelp}</small>
    </div>
    <Field
      label={words.name}
      help={words.emojiNameHelp}
      error={standardName === code ? words.standardName : ""}
      required
      autocapitalize="off"
      maxlength={66}
      pattern=":?[a-zA-Z0-9_+\-]+:?"
      bind:value={name}
    />
    <Failure error={attempt.failure} why={(error) => (isAboutPicture(error) ? words.pictureRefused : whyRefused(error))} />
    <div class="line end wrap">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" disabled={attempt.busy}>{t.save}</button>
    </div>
  </form>
</Dialog>

<style>
  form,
  .field {
    grid-template-columns: minmax(0, 1fr);
  }
  input {
    max-width: 100%;
  }
</style>
