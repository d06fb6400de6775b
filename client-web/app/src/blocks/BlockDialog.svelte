<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { blockTexts } from "../texts/blocks.js";
  import { blocked } from "./blocked.svelte.js";

  let { user, onclose }: { user: Id; onclose: () => void } = $props();
  const attempt = new Attempt(() => onclose());
</script>

<Dialog title={blockTexts.askToBlock(isolated(chat.name(user)))} {onclose}>
  <form class="form" onsubmit={attempt.submit(() => blocked.add(user))}>
    <p class="soft">{blockTexts.whatBlockingDoes}</p>
    <Failure error={attempt.failure} />
    <div class="line end">
      <!-- svelte-ignore a11y_autofocus -->
      <button class="button" type="button" autofocus onclick={onclose}>{t.cancel}</button>
      <button class="button danger primary" disabled={attempt.busy}>{blockTexts.confirmBlock}</button>
    </div>
  </form>
</Dialog>
