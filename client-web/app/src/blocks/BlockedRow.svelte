<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { blocked } from "./blocked.svelte.js";

  /** A text about a blocked user, with the button that ends the block. */
  let { user, text }: { user: Id; text: string } = $props();
  const id = $props.id();
  const attempt = new Attempt();

  /** The button disappears with the block, so the focus moves on to the dialog or the message field. */
  async function unblock(button: HTMLElement): Promise<void> {
    const next = button.closest<HTMLElement>("dialog, [role=dialog]") ?? (button.getRootNode() as ParentNode).querySelector("textarea");
    await blocked.remove(user);
    next?.focus();
  }
</script>

<div class="line">
  <span {id} dir="auto">{text}</span>
  <button
    class="button small"
    type="button"
    aria-describedby={id}
    onclick={({ currentTarget }) => attempt.busy || attempt.run(() => unblock(currentTarget))}
  >
    {t.unblock}
  </button>
</div>
<Failure error={attempt.failure} />

<style>
  .line {
    flex-wrap: wrap;
  }
  span {
    flex: 1 1 auto;
    overflow-wrap: anywhere;
  }
  button {
    flex: none;
  }
</style>
