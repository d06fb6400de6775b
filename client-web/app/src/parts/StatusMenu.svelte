<script lang="ts">
  import type { PresenceStatus } from "@rookery/sdk";
  import StatusDialog from "../dialogs/StatusDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { chooseStatus } from "../lib/people/dnd.svelte.js";
  import { settingsTexts as words } from "../texts/settings.js";
  import Icon from "./Icon.svelte";
  import PauseMenu from "./PauseMenu.svelte";
  import Popover from "./Popover.svelte";

  /** The menu behind the user's own name. It is open while there is an `anchor`. */
  let { anchor = $bindable(), onsettings }: { anchor: HTMLElement | null; onsettings: () => void } = $props();
  const doing = $derived(chat.statusText(chat.me?.id ?? ""));
  let isWriting = $state(false);
  let pauseAnchor = $state<HTMLElement | null>(null);

  /** The dialog that follows returns the focus to where it was. */
  function choose(action: () => unknown) {
    anchor?.focus();
    anchor = null;
    action();
  }

  function chooseOne(status: PresenceStatus) {
    const button = anchor;
    choose(() => (status === "dnd" ? (pauseAnchor = button) : chooseStatus(status).catch(chat.tellError)));
  }
</script>

{#if anchor}
  <Popover {anchor} label={t.statusLabel} onclose={() => (anchor = null)}>
    <button class="item" role="menuitem" type="button" onclick={() => choose(() => (isWriting = true))}>
      <Icon name="smile" /><span class="doing cut" dir="auto">{doing?.text ?? words.setStatus}</span>
    </button>
    {#if doing}<button
        class="item"
        role="menuitem"
        type="button"
        onclick={() => choose(() => chat.rookery.setStatusText("").catch(chat.tellError))}
      >
        <Icon name="close" />{t.removeStatus}
      </button>{/if}
    <hr />
    {#each Object.entries(t.statusChoices) as [status, label] (status)}
      <button
        class="item"
        role="menuitemradio"
        type="button"
        aria-checked={status === chat.status}
        onclick={() => chooseOne(status as PresenceStatus)}
      >
        <span class="dot {status}"></span><span class="grow">
          {label}{#if status === "dnd" && notifications.pausedUntil}<span class="end soft tiny">
              {t.untilWhen(moment(notifications.pausedUntil))}
            </span>{/if}
        </span>
        {#if status === chat.status}<Icon name="check" size={16} />{/if}
      </button>
    {/each}
    <hr />
    <button class="item" role="menuitem" type="button" onclick={() => choose(onsettings)}><Icon name="settings" />{t.settings}</button>
    <button class="item" role="menuitem" type="button" onclick={() => choose(() => chat.signOut().catch(chat.tellError))}>
      <Icon name="leave" />{t.signOut}
    </button>
  </Popover>
{/if}
{#if pauseAnchor}<PauseMenu anchor={pauseAnchor} onclose={() => (pauseAnchor = null)} />{/if}
{#if isWriting}<StatusDialog onclose={() => (isWriting = false)} />{/if}

<style>
  .doing {
    max-width: 12rem;
  }
  .end {
    display: block;
  }
  .dot {
    flex: none;
    width: 0.625rem;
    height: 0.625rem;
    margin: var(--s1);
    border-radius: 50%;
    background: var(--online);
    forced-color-adjust: none;
  }
  .away {
    background: var(--away);
  }
  .dnd {
    background: var(--danger);
  }
  .invisible {
    border: 2px solid var(--line-strong);
    background: none;
  }
</style>
