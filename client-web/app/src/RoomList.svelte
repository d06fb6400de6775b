<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { MediaQuery } from "svelte/reactivity";
  import { chat } from "./lib/chat.svelte.js";
  import { isolated } from "./lib/markup/direction.js";
  import { t } from "./lib/settings/language.svelte.js";
  import { notifications } from "./lib/notifications/notifications.svelte.js";
  import { notifier } from "./lib/notifications/notifier.svelte.js";
  import { isMac } from "./lib/page/platform.js";
  import { adminHref } from "./lib/navigation/route.svelte.js";
  import ListControls from "./list/ListControls.svelte";
  import ListTools from "./list/ListTools.svelte";
  import Sections from "./list/Sections.svelte";
  import Avatar from "./parts/Avatar.svelte";
  import ConnectionNote from "./parts/ConnectionNote.svelte";
  import Icon from "./parts/Icon.svelte";
  import Logo from "./parts/Logo.svelte";
  import StatusMenu from "./parts/StatusMenu.svelte";
  import StorageNote from "./parts/StorageNote.svelte";
  import WelcomeSlot from "./parts/WelcomeSlot.svelte";
  import { directoryTexts } from "./texts/directory.js";

  let {
    current,
    onopen,
  }: {
    current: Id | null;
    onopen: (what: "find" | "browse" | "new" | "direct" | "people" | "profile" | "keys" | "invite") => void;
  } = $props();

  /** On a phone, the list is the whole page. */
  const narrow = new MediaQuery("max-width: 45em");
  let sections: Sections;
  let statusMenu = $state<HTMLElement | null>(null);
  const doing = $derived(chat.statusText(chat.me?.id ?? ""));

  /** Opens the next or previous room, or the next or previous unread one. */
  export const step = (by: 1 | -1, toUnread: boolean): void =>
    toUnread ? void sections.stepToUnread(by).catch(chat.tellError) : sections.step(by);
</script>

<div class="sidebar" role={narrow.current ? "main" : undefined}>
  <header role={narrow.current ? "none" : undefined}>
    <p class="server" role={narrow.current ? "heading" : undefined} aria-level={narrow.current ? 1 : undefined}>
      <Logo size={26} /><span class="cut" dir="auto">{chat.serverName}</span>
    </p>
    {#if chat.permissions.invite}<button
        class="icon-button"
        type="button"
        aria-label={t.inviteColleagues}
        title={t.inviteColleagues}
        onclick={() => onopen("invite")}
      >
        <Icon name="invite" />
      </button>{/if}
    {#if !chat.isRestricted}<button
        class="icon-button"
        type="button"
        aria-label={t.browseRooms}
        title={t.browseRooms}
        onclick={() => onopen("browse")}
      >
        <Icon name="browse" />
      </button>{/if}
  </header>
  <div class="finding">
    <button class="find" type="button" onclick={() => onopen("find")}>
      <Icon name="search" size={16} /><span class="grow cut">{t.find}</span><kbd>{isMac ? "⌘K" : `${t.controlKey} K`}</kbd>
    </button>
    <ListControls {onopen} />
  </div>
  <ConnectionNote />
  <div class="storage"><StorageNote /></div>
  {@render chat.encryption?.codeReminder()}
  <WelcomeSlot isInList />
  <ListTools />
  <Sections bind:this={sections} {current} {onopen} />
  <!-- Below the rooms, so that it moves none of them when it appears. -->
  {#if notifier.missed && notifications.mayAsk}
    <section class="offer" aria-label={t.notifications}>
      <p>{t.offerNotifications}</p>
      <button class="button small" type="button" onclick={() => notifications.enable(true)}>{t.turnOn}</button>
      <button class="button small" type="button" onclick={() => notifications.enable(false)}>{t.notNow}</button>
    </section>
  {/if}
  <footer role={narrow.current ? "none" : undefined}>
    <button
      class="me"
      type="button"
      aria-haspopup="menu"
      aria-expanded={!!statusMenu}
      onclick={(event) => (statusMenu = statusMenu ? null : event.currentTarget)}
    >
      <Avatar
        name={chat.me?.display_name ?? ""}
        colour={chat.me?.colour ?? ""}
        avatar={chat.me?.avatar}
        size="small"
        status={chat.looksConnected ? chat.status : "offline"}
      />
      <span class="grow cut">
        <bdi>{chat.me?.display_name}</bdi>{#if doing}<span class="doing">{` · ${isolated(doing.text)}`}</span>{/if}<span class="unseen">
          {t.profileAndSettings}
        </span>
      </span>
    </button>
    {#if !chat.isRestricted}<button
        class="icon-button"
        type="button"
        aria-label={directoryTexts.directory}
        title={directoryTexts.directory}
        onclick={() => onopen("people")}
      >
        <Icon name="people" />
      </button>{/if}
    {#if chat.permissions.administration}<a class="icon-button" href={adminHref()} aria-label={t.administration} title={t.administration}>
        <Icon name="admin" />
      </a>{/if}
    <StatusMenu bind:anchor={statusMenu} onsettings={() => onopen("profile")} />
  </footer>
</div>

<style>
  .sidebar {
    --under: var(--side);
    display: flex;
    flex-direction: column;
    min-height: 0;
    border-inline-end: 1px solid var(--line);
    background: var(--side);
  }
  header {
    display: flex;
    align-items: center;
    height: var(--head);
    flex: none;
    padding: 0 var(--s2);
  }
  .server {
    display: flex;
    align-items: center;
    gap: var(--s2);
    flex: 1;
    min-width: 0;
    padding-inline-start: 6px;
    font-weight: 650;
  }
  footer {
    display: flex;
    align-items: center;
    gap: var(--s1);
    flex: none;
    padding: var(--s2) var(--s2) max(var(--s2), env(safe-area-inset-bottom));
    border-top: 1px solid var(--line);
  }
  .me {
    display: flex;
    align-items: center;
    gap: var(--s2);
    flex: 1;
    min-width: 0;
    height: var(--tap);
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--radius);
    background: none;
    font-weight: 600;
    text-align: start;
  }
  .me:hover {
    background: var(--press);
  }
  .finding {
    display: flex;
    align-items: center;
    flex: none;
    margin: 0 var(--s2) var(--s2);
    padding-inline: var(--s1) 2px;
  }
  .find {
    display: flex;
    align-items: center;
    gap: var(--s2);
    flex: 1;
    min-width: 0;
    height: 32px;
    margin-inline-end: var(--s1);
    padding: 0 var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--raised);
    color: var(--soft);
    font-size: var(--text-m);
    text-align: start;
  }
  .find:hover {
    border-color: var(--line-strong);
  }
  .find kbd {
    border: 0;
    background: none;
    font-size: 0.6875rem;
  }
  @media (max-width: 45em) {
    .find kbd {
      display: none;
    }
  }
  .doing {
    color: var(--soft);
    font-size: var(--text-s);
    font-weight: 450;
  }
  .offer {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s2);
    margin: var(--s2) var(--s3);
    padding: var(--s2) var(--s3);
    border-radius: var(--radius);
    background: var(--accent-wash);
    font-size: var(--text-m);
  }
  .storage {
    margin: 0 var(--s2);
  }
</style>
