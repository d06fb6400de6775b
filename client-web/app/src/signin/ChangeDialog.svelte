<script lang="ts" module>
  import type { Password } from "./proof.svelte.js";

  /** A change of the user's ways to sign in. */
  export interface Change {
    title: string;
    /** What will happen, a paragraph each. */
    effects: string[];
    /** The word on the button. */
    act: string;
    isDangerous?: boolean;
    /** Returns false if the user has cancelled it elsewhere. */
    run: (password: Password) => Promise<unknown>;
    why: (error: unknown) => string;
  }
</script>

<script lang="ts">
  import { onDestroy, type Snippet } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Confirmation from "./Confirmation.svelte";
  import { own } from "./methods.svelte.js";
  import { Proof } from "./proof.svelte.js";

  /** Asks before a change, and for a confirmation if the server needs one. */
  let { change, onclose, children }: { change: Change; onclose: () => void; children?: Snippet } = $props();
  const attempt = new Attempt();
  const proof = new Proof("if refused");
  let isOpen = true;
  onDestroy(() => (isOpen = false));

  const submit = attempt.submit(() =>
    proof.run(async (password) => {
      if ((await change.run(password)) === false) return;
      if (isOpen) onclose();
      await own.reload().catch(chat.tellError);
    }),
  );
</script>

<Dialog title={change.title} {onclose}>
  <form class="form" onsubmit={submit}>
    {#each change.effects as effect}<p class="soft">{effect}</p>{/each}
    <Confirmation {proof} />
    {@render children?.()}
    <Failure error={attempt.failure} why={change.why} />
    <div class="line end">
      <!-- svelte-ignore a11y_autofocus -->
      <button class="button" type="button" autofocus onclick={onclose}>{t.cancel}</button>
      <button class="button primary" class:danger={change.isDangerous} disabled={attempt.busy}>{change.act}</button>
    </div>
  </form>
</Dialog>

<style>
  form {
    grid-template-columns: minmax(0, 1fr);
    overflow-wrap: anywhere;
  }
  .line {
    flex-wrap: wrap;
  }
</style>
