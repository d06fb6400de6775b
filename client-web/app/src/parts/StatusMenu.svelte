<script lang="ts">
  import type { PresenceStatus } from "@rookery/sdk";
  import StatusDialog from "../dialogs/StatusDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { presence } from "../lib/people/presence.js";
  import { settingsTexts as words } from "../texts/settings.js";
  import Icon from "./Icon.svelte";
  import Popover from "./Popover.svelte";

  /** The menu behind the user's own name. It is open while there is an `anchor`. */
  let { anchor = $bindable(), onsettings }: { anchor: HTMLElement | null; onsettings: () => void } = $props();
  const doing = $derived(chat.statusText(chat.me?.id ?? ""));
  let isWriting = $state(false);

  /** The dialog that follows returns the focus to where it was. */
  function choose(action: () => unknown) {
    anchor?.focus();
    anchor = null;
    action();
  }
</script>

{#if anchor}
  <Popover {anchor} label={t.statusLabel} onclose={() => (anchor = null)}>
    <button class="item" role="menuitem" type="button" onclick={() => choose(() => (isWriting = true))}><Icon name="smile" /><span class="doing cut" dir="auto">{doing?.text ?? words.setStatus}</span></button>
    {#if doing}<button class="item" role="menuitem" type="button" onclick={() => choose(() => chat.rookery.setStatusText("").catch(chat.tellError))}><Icon name="close" />{t.removeStatus}</button>{/if}
    <hr />
    {#each Object.entries(t.statusChoices) as [status, label] (status)}
      <button class="item" role="menuitemradio" type="button" aria-checked={status === chat.status} onclick={() => choose(() => presence.choose(status as PresenceStatus))}>
        <span class="dot {status}"></span><span class="grow">{label}</span>{#if status === chat.status}<Icon name="check" size={16} />{/if}
      </button>
    {/each}
    <hr />
    <button class="item" role="menuitem" type="button" onclick={() => choose(onsettings)}><Icon name="settings" />{t.settings}</button>
    <button class="item" role="menuitem" type="button" onclick={() => choose(() => chat.signOut().catch(chat.tellError))}><Icon name="leave" />{t.signOut}</button>
  </Popover>
{/if}
{#if isWriting}<StatusDialog onclose={() => (isWriting = false)} />{/if}

<style>
  .doing { max-width: 12rem; }
  .dot { flex: none; width: 0.625rem; height: 0.625rem; margin: var(--s1); border-radius: 50%; background: var(--online); forced-color-adjust: none; }
  .away { background: var(--away); }
  .dnd { background: var(--danger); }
  .invisible { border: 2px solid var(--line-strong); background: none; }
</style>
