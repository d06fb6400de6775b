<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Icon from "../parts/Icon.svelte";
  import { settingsTexts as words } from "../texts/settings.js";
  import AccountSettings from "./AccountSettings.svelte";
  import AppearanceSettings from "./AppearanceSettings.svelte";
  import NotificationPreferences from "./NotificationPreferences.svelte";
  import OwnBots from "./OwnBots.svelte";
  import ProfileSettings from "./ProfileSettings.svelte";

  let { onclose }: { onclose: () => void } = $props();
  const id = $props.id();
  const sections = $derived([
    { name: t.profile, icon: "smile", content: ProfileSettings },
    { name: words.appearance, icon: "theme", content: AppearanceSettings },
    { name: t.notifications, icon: "bell", content: NotificationPreferences },
    { name: words.account, icon: "lock", content: AccountSettings },
    ...(chat.isRestricted ? [] : [{ name: t.bots, icon: "settings", content: OwnBots } as const]),
  ] as const);
  let chosen = $state(0);
  const Content = $derived(sections[chosen]!.content);

  function onkeydown(event: KeyboardEvent) {
    const by = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 }[event.key];
    if (!by) return;
    event.preventDefault();
    chosen = (chosen + by + sections.length) % sections.length;
    document.getElementById(`${id}-${chosen}`)?.focus();
  }
</script>

<Dialog title={t.settings} {onclose} wide>
  <div class="settings">
    <div class="tabs" role="tablist" aria-label={t.settings}>
      {#each sections as { name, icon }, at (at)}
        <button
          class="item"
          id="{id}-{at}"
          type="button"
          role="tab"
          aria-selected={at === chosen}
          aria-controls={id}
          tabindex={at === chosen ? 0 : -1}
          onclick={() => (chosen = at)}
          {onkeydown}
        >
          <Icon name={icon} size={16} />{name}
        </button>
      {/each}
    </div>
    <div class="panel" {id} role="tabpanel" aria-labelledby="{id}-{chosen}"><Content /></div>
    <button class="item leave" type="button" onclick={() => chat.signOut().catch(chat.tellError)}>
      <Icon name="leave" size={16} />{t.signOut}
    </button>
  </div>
</Dialog>

<style>
  /* One height for all sections, so that the tabs stay in their places. */
  .settings {
    display: grid;
    grid-template: "tabs panel" minmax(0, 1fr) "leave panel" auto / auto minmax(0, 1fr);
    gap: var(--s2) var(--s4);
    height: min(28rem, calc(100dvh - 8rem));
  }
  .tabs {
    grid-area: tabs;
    overflow: auto;
  }
  .item {
    gap: var(--s2);
    outline-offset: -2px;
    white-space: nowrap;
  }
  .item[aria-selected="false"]:hover {
    background: var(--hover);
  }
  .leave {
    grid-area: leave;
  }
  .panel {
    grid-area: panel;
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    gap: var(--s4);
    padding: var(--s1);
    overflow-y: auto;
  }
  .panel > :global(.part:first-child) {
    padding-top: 0;
    border: 0;
  }
  @media (max-width: 45em) {
    .settings {
      grid-template: "tabs" auto "panel" minmax(0, 1fr) "leave" auto / minmax(0, 1fr);
      height: min(36rem, calc(100dvh - 7rem));
    }
    .tabs {
      display: flex;
      flex-wrap: wrap;
      padding-bottom: var(--s2);
      border-bottom: 1px solid var(--line);
    }
    .tabs .item {
      width: auto;
      padding-inline: var(--s2);
    }
  }
</style>
