<script lang="ts">
  import { onDestroy, type Snippet } from "svelte";
  import Field from "../../integrations/Field.svelte";
  import { Attempt } from "../../lib/attempt.svelte.js";
  import { chat } from "../../lib/chat.svelte.js";
  import { t } from "../../lib/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import Failure from "../../parts/Failure.svelte";
  import type { Question } from "../admin.svelte.js";
  import { whyRefused } from "../format.js";
  import { words } from "../texts/common.js";

  /** Asks before an action, runs it, and stays open if it fails. `children`: the action's own fields. */
  let { title, effects, act, isDangerous = false, needsPassword = false, run, onclose, children }: Question & { onclose: () => void; children?: Snippet } = $props();
  let password = $state("");
  let isOpen = true;
  const attempt = new Attempt();

  async function submit() {
    try {
      const notice = await run(password);
      if (notice) chat.tell(notice);
      if (isOpen) onclose();
    } catch (error) {
      if (isOpen) throw error;
      chat.tell(whyRefused(error));
    }
  }

  onDestroy(() => {
    isOpen = false;
    // The action may have removed the button that opened this dialog.
    setTimeout(() => document.activeElement === document.body && document.querySelector<HTMLElement>(".admin h1")?.focus({ preventScroll: true }));
  });
</script>

<Dialog {title} {onclose}>
  <form class="form" onsubmit={attempt.submit(submit)}>
    {@render children?.()}
    {#if effects.length}<div class="effects soft">{#each effects as effect}<p>{effect}</p>{/each}</div>{/if}
    {#if needsPassword}
      <!-- Tells password managers whose password is asked for. -->
      <input hidden readonly autocomplete="username" value={chat.me?.name} />
      <Field label={words.yourPassword} type="password" autocomplete="current-password" required autofocus={!children} bind:value={password} />
    {/if}
    <Failure error={attempt.failure} why={whyRefused} />
    <div class="line end wrap">
      <!-- svelte-ignore a11y_autofocus -->
      <button class="button" type="button" autofocus={!needsPassword && !children} onclick={onclose}>{t.cancel}</button>
      <button class="button primary" class:danger={isDangerous} disabled={attempt.busy}>{act}</button>
    </div>
  </form>
</Dialog>

<style>
  form { grid-template-columns: minmax(0, 1fr); overflow-wrap: anywhere; }
  .effects { display: grid; gap: var(--s2); }
</style>
