<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";

  /** Asks before a ban, and for its reason. */
  let { name, onclose, onconfirm }: { name: string; onclose: () => void; onconfirm: (reason: string) => void } = $props();
  let reason = $state("");
  const id = $props.id();
</script>

<Dialog title={t.askBan(name)} {onclose}>
  <form
    class="form"
    onsubmit={(event) => {
      event.preventDefault();
      onconfirm(reason.trim());
    }}
  >
    <p class="soft">{t.askBanWhy}</p>
    <div class="field">
      <label for={id}>{t.reason} <span class="soft">{t.optional}</span></label>
      <!-- svelte-ignore a11y_autofocus -->
      <input class="input" {id} bind:value={reason} maxlength="256" autocomplete="off" autofocus aria-describedby="{id}-help" />
      <small id="{id}-help">{t.reasonHelp(name)}</small>
    </div>
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button danger primary">{t.ban}</button>
    </div>
  </form>
</Dialog>
