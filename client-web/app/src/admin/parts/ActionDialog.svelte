<script lang="ts">
  import { onDestroy, type Snippet } from "svelte";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { chat } from "../../lib/chat.svelte.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import Failure from "../../parts/Failure.svelte";
  import Confirmation from "../../signin/Confirmation.svelte";
  import { Proof } from "../../signin/proof.svelte.js";
  import { words } from "../../texts/signin.js";
  import type { Question } from "../admin.svelte.js";
  import { whyRefused } from "../format.js";

  /** Asks before an action, runs it, and stays open if it fails. `children`: the action's own fields. */
  let {
    title,
    effects,
    act,
    isDangerous = false,
    needsPassword = false,
    run,
    onclose,
    children,
  }: Question & { onclose: () => void; children?: Snippet } = $props();
  const proof = new Proof("at once");
  let isOpen = true;
  const attempt = new Attempt();

  async function submit() {
    try {
      const isDone = await proof.run(async (password) => {
        const notice = await run(password);
        if (notice) chat.tell(notice);
      });
      if (isOpen && isDone) onclose();
      else if (!isOpen && !isDone) chat.tell(proof.refusal === "wrong" ? words.wrongPassword : words.notConfirmed);
    } catch (error) {
      if (isOpen) throw error;
      chat.tell(whyRefused(error));
    }
  }

  onDestroy(() => {
    isOpen = false;
    // The action may have removed the button that opened this dialog.
    setTimeout(
      () => document.activeElement === document.body && document.querySelector<HTMLElement>(".admin h1")?.focus({ preventScroll: true }),
    );
  });
</script>

<Dialog {title} {onclose}>
  <form class="form" onsubmit={attempt.submit(submit)}>
    {@render children?.()}
    {#if effects.length}<div class="effects soft">
        {#each effects as effect}<p>{effect}</p>{/each}
      </div>{/if}
    {#if needsPassword}<Confirmation {proof} takesFocus={!children} />{/if}
    <Failure error={attempt.failure} why={whyRefused} />
    <div class="line end wrap">
      <!-- svelte-ignore a11y_autofocus -->
      <button class="button" type="button" autofocus={!needsPassword && !children} onclick={onclose}>{t.cancel}</button>
      <button class="button primary" class:danger={isDangerous} disabled={attempt.busy}>{act}</button>
    </div>
  </form>
</Dialog>

<style>
  form {
    grid-template-columns: minmax(0, 1fr);
    overflow-wrap: anywhere;
  }
  .effects {
    display: grid;
    gap: var(--s2);
  }
</style>
