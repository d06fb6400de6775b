<script lang="ts">
  import type { Snippet } from "svelte";
  import { focusedElement } from "../lib/page/host.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { closeOnBackdrop, modal } from "../lib/navigation/layers.js";
  import Icon from "./Icon.svelte";

  let { title, onclose, children, wide = false }: { title: string; onclose: () => void; children: Snippet; wide?: boolean } = $props();
  const id = $props.id();

  function show(dialog: HTMLDialogElement) {
    const closed = modal(dialog, onclose);
    // Without a field to begin with, the first stop would be the button that closes it.
    if (focusedElement()?.closest("header")) dialog.querySelector<HTMLElement>(".inside")!.focus();
    return closed;
  }
</script>

<!-- The keyboard closes a dialog with Escape; the click on the backdrop is for the mouse alone. -->
<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
<dialog aria-labelledby={id} class:wide {@attach show} {onclose} onclick={closeOnBackdrop}>
  <div class="inside" tabindex="-1">
    <header role="none">
      <h2 {id}>{title}</h2>
      <button type="button" class="icon-button small" aria-label={t.close} onclick={onclose}><Icon name="close" /></button>
    </header>
    {@render children()}
  </div>
</dialog>

<style>
  dialog {
    width: min(27.5rem, calc(100vw - 24px));
    max-height: min(45rem, calc(100dvh - 24px));
    padding: 0;
    border: 1px solid var(--line);
    border-radius: 14px;
    background: var(--page);
    color: var(--ink);
    box-shadow: var(--shadow);
    animation: open 140ms ease-out;
  }
  dialog.wide {
    width: min(40rem, calc(100vw - 24px));
  }
  dialog::backdrop {
    background: rgb(10 14 18 / 45%);
  }
  .inside {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s4);
    padding: var(--s4) var(--s5) var(--s5);
  }
  .inside:focus {
    outline: none;
  }
  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--s3);
    margin-right: calc(-1 * var(--s2));
  }
  h2 {
    overflow-wrap: anywhere;
  }
  @keyframes open {
    from {
      opacity: 0;
      transform: translateY(8px);
    }
  }
  @media (max-width: 45em) {
    .inside {
      padding: var(--s3) var(--s4) var(--s4);
    }
  }
</style>
