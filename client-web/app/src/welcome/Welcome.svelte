<script lang="ts">
  import type { Snippet } from "svelte";
  import AvatarField from "../dialogs/AvatarField.svelte";
  import NewMessageDialog from "../dialogs/NewMessageDialog.svelte";
  import { attachments } from "../lib/files/attachments.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import { welcomeTexts as words } from "../texts/welcome.js";
  import TeamLinkDialog from "./TeamLinkDialog.svelte";

  const id = $props.id();
  let dialog = $state<"write" | "invite" | null>(null);
  const hasPicture = $derived(!!chat.me?.avatar);
  const hasWritten = $derived(chat.rooms.some((room) => room.role && isConversation(room) && !room.peer?.bot));

  async function notify() {
    if (!(await notifications.enable(true))) chat.tell(t.notAllowed);
  }
</script>

{#snippet step(icon: IconName, { title, help }: { title: string; help: string }, isDone: boolean, actions: Snippet)}
  <li class:done={isDone}>
    <span class="mark"><Icon name={isDone ? "check" : icon} size={16} /></span>
    <h3>
      {title}{#if isDone}<span class="unseen">{words.isDone}</span>{/if}
    </h3>
    <p class="soft">{help}</p>
    <div class="actions">{@render actions()}</div>
  </li>
{/snippet}

{#snippet picture()}{#if !hasPicture}<AvatarField isSet={false} onsave={(chosen) => chat.rookery.setAvatar(chosen)} />{/if}{/snippet}
{#snippet colleagues()}
  <button class="button small" type="button" onclick={() => (dialog = "write")}>{words.findPeople}</button>
  {#if chat.permissions.invite}<button class="button small" type="button" onclick={() => (dialog = "invite")}>{t.invite}</button>{/if}
{/snippet}
{#snippet alerts()}{#if !notifications.on}<button class="button small" type="button" onclick={notify}>{t.turnOn}</button>{/if}{/snippet}

<section aria-labelledby={id}>
  <div class="line">
    <h2 class="grow" {id}>{words.welcome(isolated(chat.serverName), isolated(chat.me?.display_name ?? ""))}</h2>
    <button
      class="icon-button small"
      type="button"
      aria-label={words.dismiss}
      title={words.dismiss}
      onclick={() => settings.showWelcome(false)}
    >
      <Icon name="close" />
    </button>
  </div>
  <ul>
    {#if attachments.areAllowed}{@render step("camera", words.picture, hasPicture, picture)}{/if}
    {#if !chat.isRestricted}{@render step("people", words.colleagues, hasWritten, colleagues)}{/if}
    {@render step("bell", words.notifications, notifications.on, alerts)}
  </ul>
</section>
{#if dialog === "write"}<NewMessageDialog onclose={() => (dialog = null)} />{/if}
{#if dialog === "invite"}<TeamLinkDialog onclose={() => (dialog = null)} />{/if}

<style>
  section {
    display: grid;
    gap: var(--s3);
    flex: none;
    width: calc(100% - var(--s6));
    max-width: 54rem;
    margin: var(--s4) auto var(--s2);
    padding: var(--s3) var(--s4) var(--s4);
    border-radius: var(--radius-l);
    background: var(--accent-wash);
    text-align: start;
  }
  h2 {
    overflow-wrap: anywhere;
  }
  ul {
    display: grid;
    grid-auto-flow: column;
    grid-auto-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
  li {
    display: grid;
    grid-template: auto 1fr auto / auto minmax(0, 1fr);
    gap: 2px var(--s3);
    padding: var(--s3);
    border-radius: var(--radius);
    background: var(--page);
  }
  .mark {
    display: grid;
    grid-row: 1 / -1;
    place-items: center;
    width: 32px;
    height: 32px;
    border-radius: 50%;
    background: var(--accent-wash);
    color: var(--accent);
  }
  .done .mark {
    background: var(--accent);
    color: var(--accent-ink);
  }
  p {
    font-size: var(--text-s);
  }
  .actions {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: var(--s1);
    min-height: 32px;
  }
  @media (max-width: 1100px) {
    section {
      gap: var(--s2);
      width: calc(100% - var(--s4));
      margin-top: var(--s2);
      padding: var(--s2);
    }
    h2 {
      padding-inline-start: var(--s2);
      font-size: var(--text-l);
    }
    ul {
      grid-auto-flow: row;
      gap: var(--s1);
    }
    li {
      display: flex;
      align-items: center;
      gap: var(--s2);
      min-height: 44px;
      padding: var(--s1) var(--s2);
    }
    h3 {
      flex: 1;
    }
    p {
      display: none;
    }
    .mark {
      flex: none;
      width: 28px;
      height: 28px;
    }
    .actions {
      align-items: center;
      justify-content: end;
    }
    .actions > :global(.field) {
      margin: 0;
    }
  }
  /* Such as above the keyboard of a phone: the messages need the space. */
  @media (max-height: 520px) {
    section {
      display: none;
    }
  }
</style>
