<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";

  /** Asks before something that can't be taken back. `act`: the word on the button. */
  let { title, text, act, onclose, onconfirm }: { title: string; text: string; act: string; onclose: () => void; onconfirm: () => void } =
    $props();
</script>

<Dialog {title} {onclose}>
  <p class="soft">{text}</p>
  <div class="line end">
    <!-- svelte-ignore a11y_autofocus -->
    <button class="button" type="button" autofocus onclick={onclose}>{t.cancel}</button>
    <button class="button danger primary" type="button" onclick={onconfirm}>{act}</button>
  </div>
</Dialog>
